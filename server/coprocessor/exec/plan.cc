#include "server/coprocessor/exec/plan.h"

#include <absl/strings/ascii.h>
#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <mutex>
#include <set>

#include "lib/base/bytes.h"
#include "lib/base/status.h"

namespace tikv::copr {
namespace {

// An upper bound on the messages and strings in an encoded message, found without its schema.
size_t CountNestedFields(std::string_view bytes, int depth) {
  size_t count = 0;
  while (const std::optional<uint64_t> tag = GetVarint(&bytes)) {
    const uint64_t wire_type = *tag & 7;
    uint64_t length = wire_type == 1 ? 8 : wire_type == 5 ? 4 : 0;
    if (wire_type == 0 || wire_type == 2) {
      const std::optional<uint64_t> number = GetVarint(&bytes);
      if (!number) break;
      if (wire_type == 2) length = *number;
    }
    if (length > bytes.size()) break;
    if (wire_type >= 2 && wire_type <= 3) ++count;
    if (wire_type == 2 && depth > 0) count += CountNestedFields(bytes.substr(0, length), depth - 1);
    bytes.remove_prefix(length);
  }
  return count;
}

// Abseil remembers every name that it is asked for, so the unknown ones are limited here.
absl::StatusOr<absl::TimeZone> LoadZone(const std::string& name) {
  constexpr size_t kMaxNames = 4096;
  static std::mutex mutex;
  static auto* const tried = new std::set<std::string>;  // Guarded by `mutex`.
  const bool plain =
      name.size() <= 64 && name[0] != '/' && std::ranges::all_of(name, [](char c) {
        return absl::ascii_isalnum(c) || c == '/' || c == '_' || c == '+' || c == '-';
      });
  if (!plain) return InvalidArgument("malformed time zone name");
  {
    const std::lock_guard lock(mutex);
    if (tried->size() >= kMaxNames && !tried->contains(name)) {
      return ResourceExhausted("clients have sent more than {} time zone names", kMaxNames);
    }
    tried->insert(name);
  }
  absl::TimeZone zone;
  if (absl::LoadTimeZone(name, &zone)) return zone;
  return InvalidArgument("unknown time zone {}: is tzdata installed on the store?", name);
}

std::optional<Charset> CharsetNamed(std::string_view name) {
  static constexpr std::pair<std::string_view, Charset> kNames[] = {
      {"binary", Charset::kBinary},  {"ascii", Charset::kAscii},     {"latin1", Charset::kLatin1},
      {"utf8", Charset::kUtf8},      {"utf8mb4", Charset::kUtf8mb4}, {"gbk", Charset::kGbk},
      {"gb18030", Charset::kGb18030}};
  for (const auto& [known, charset] : kNames) {
    if (known == name) return charset;
  }
  return std::nullopt;
}

absl::StatusOr<FieldType> MakeFieldType(int code, uint32_t flags, int length, int scale,
                                        int32_t collation_id,
                                        const Repeated<std::string>& members) {
  const bool known = (code >= 0 && code <= 16) || code == 225 || (code >= 245 && code <= 255);
  if (!known) return InvalidArgument("unknown field type {}", code);
  const Collation* collation = Collation::Find(collation_id);
  if (collation == nullptr) return Unimplemented("collation {} is not supported", collation_id);
  return FieldType{
      static_cast<SqlType>(code),      flags, length, scale, collation->charset(), collation,
      {members.begin(), members.end()}};
}

// Corrects the assumed mode where the flags of an UPDATE or DELETE contradict it.  TiDB leaves
// kIgnoreZeroInDate out only under a strict mode that forbids all zero and invalid dates.  If
// truncation is a warning too, the cause may be IGNORE, which says nothing about the mode.
uint64_t ModeByFlags(const Session& assumed) {
  constexpr uint64_t kNoZeros = Session::kNoZeroDate | Session::kNoZeroInDate;
  constexpr uint64_t kDateModes = kNoZeros | Session::kAllowInvalidDates;
  if (!assumed.has_flag(Session::kInUpdateOrDelete) ||
      assumed.has_flag(Session::kIgnoreTruncate | Session::kTruncateAsWarning)) {
    return assumed.sql_mode;
  }
  const uint64_t mode = assumed.sql_mode | Session::kStrictTransTables;
  if (!assumed.has_flag(Session::kIgnoreZeroInDate)) return (mode & ~kDateModes) | kNoZeros;
  return (mode & kDateModes) == kNoZeros ? mode & ~kNoZeros : mode;
}

}  // namespace

absl::Status ParsePlan(std::string_view bytes, size_t memory_limit,
                       google::protobuf::Message* plan) {
  constexpr size_t kBytesPerField = 128;
  if (bytes.size() * kBytesPerField > memory_limit &&
      bytes.size() * 4 + CountNestedFields(bytes, kMaxPlanDepth) * kBytesPerField > memory_limit) {
    return ResourceExhausted("a plan of {} needs more than the {} that one request may use",
                             HumanBytes(bytes.size()), HumanBytes(memory_limit));
  }
  google::protobuf::io::CodedInputStream input(reinterpret_cast<const uint8_t*>(bytes.data()),
                                               static_cast<int>(bytes.size()));
  input.SetRecursionLimit(kMaxPlanDepth);
  // The partial form, because the other one logs about missing fields.
  if (plan->ParsePartialFromCodedStream(&input) && input.ConsumedEntireMessage()) {
    return absl::OkStatus();
  }
  return InvalidArgument("the plan is malformed or nested more than {} levels deep", kMaxPlanDepth);
}

absl::Status CheckListSize(int size) {
  if (size <= kMaxColumns) return absl::OkStatus();
  return InvalidArgument("a list of {} columns or expressions; the limit is {}", size, kMaxColumns);
}

absl::StatusOr<Session> SessionOf(const tipb::DAGRequest& request, uint64_t sql_mode) {
  Session session{.flags = request.flags(), .sql_mode = sql_mode};
  session.sql_mode = request.has_sql_mode() ? request.sql_mode() : ModeByFlags(session);
  if (request.has_div_precision_increment()) {
    session.div_precision_increment = std::min(request.div_precision_increment(), 30u);
  }
  if (request.max_allowed_packet() > 0) {
    session.max_allowed_packet = std::min<uint64_t>(request.max_allowed_packet(), 1 << 30);
  }
  if (request.has_max_warning_count()) {
    session.max_warnings = std::min<uint64_t>(request.max_warning_count(), session.max_warnings);
  }
  // "System" is the zone of TiDB's machine, of which only the offset is known here.
  if (!request.time_zone_name().empty() && request.time_zone_name() != "System") {
    ASSIGN_OR_RETURN(session.zone, LoadZone(request.time_zone_name()));
  } else if (const int64_t offset = request.time_zone_offset(); offset != 0) {
    if (offset <= -86400 || offset >= 86400 || offset % 60 != 0) {
      return InvalidArgument("invalid time zone offset of {} seconds", offset);
    }
    session.zone = absl::FixedTimeZone(static_cast<int>(offset));
  }
  return session;
}

absl::StatusOr<FieldType> FieldTypeOf(const tipb::FieldType& type) {
  ASSIGN_OR_RETURN(FieldType result, MakeFieldType(type.tp(), type.flag(), type.flen(),
                                                   type.has_decimal() ? type.decimal() : -1,
                                                   type.collate(), type.elems()));
  result.charset = CharsetNamed(type.charset()).value_or(result.charset);
  return result;
}

absl::StatusOr<std::vector<ScanColumn>> ScanColumnsOf(const Repeated<tipb::ColumnInfo>& columns) {
  RETURN_IF_ERROR(CheckListSize(columns.size()));
  std::vector<ScanColumn> result;
  result.reserve(columns.size());
  for (const tipb::ColumnInfo& column : columns) {
    ASSIGN_OR_RETURN(FieldType type, MakeFieldType(column.tp(), column.flag(), column.columnlen(),
                                                   column.has_decimal() ? column.decimal() : -1,
                                                   column.collation(), column.elems()));
    result.push_back(
        {column.column_id(), std::move(type), column.pk_handle(), column.default_val()});
  }
  return result;
}

}  // namespace tikv::copr
