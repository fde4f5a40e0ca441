#include "server/raftstore/apply/entry_data.h"

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "proto/raft_cmdpb.pb.h"

namespace tikv::server {
namespace {
constexpr char kWriteTag = 'w';
constexpr char kWriteOfKindTag = 'k';
constexpr char kIngestTag = 'i';
constexpr char kAdminTag = 'a';
}  // namespace

absl::StatusOr<EntryKind> KindOfEntry(std::string_view data) {
  if (data.empty()) return EntryKind::kEmpty;
  switch (data.front()) {
    case kWriteTag:
    case kWriteOfKindTag:
      return EntryKind::kWrite;
    case kIngestTag:
      return EntryKind::kIngest;
    case kAdminTag:
      return EntryKind::kAdmin;
    default:
      return InvalidArgument("entry of unknown kind {}", static_cast<int>(data.front()));
  }
}

std::string WriteEntryHead(uint64_t version, CommandKind kind, bool tables) {
  std::string data(1, tables ? kIngestTag : kWriteTag);
  if (!tables && kind != CommandKind::kUnknown) data = {kWriteOfKindTag, static_cast<char>(kind)};
  PutVarint(&data, version);
  return data;
}

absl::StatusOr<WriteEntry> DecodeWriteEntry(std::string_view data) {
  const bool tables = data.starts_with(kIngestTag);
  CommandKind kind = tables ? CommandKind::kImport : CommandKind::kUnknown;
  if (data.size() > 1 && data.front() == kWriteOfKindTag) {
    data.remove_prefix(1);
    kind = static_cast<CommandKind>(data.front());
    if (kind > CommandKind::kLast) return InvalidArgument("commands of an unknown kind");
  } else if (!tables && !data.starts_with(kWriteTag)) {
    return InvalidArgument("not a write entry");
  }
  data.remove_prefix(1);
  const auto version = GetVarint(&data);
  if (!version.has_value()) return InvalidArgument("write entry without version");
  return WriteEntry{*version, data, tables, kind};
}

std::string EncodeAdminEntry(uint64_t version, uint64_t conf_ver,
                             const raft_cmdpb::AdminRequest& request) {
  std::string data(1, kAdminTag);
  PutVarint(&data, version);
  PutVarint(&data, conf_ver);
  request.AppendToString(&data);
  return data;
}

absl::StatusOr<AdminEntry> DecodeAdminEntry(std::string_view data,
                                            raft_cmdpb::AdminRequest* request) {
  if (data.empty() || data.front() != kAdminTag) return InvalidArgument("not an admin entry");
  data.remove_prefix(1);
  const auto version = GetVarint(&data);
  const auto conf_ver = version.has_value() ? GetVarint(&data) : std::nullopt;
  if (!conf_ver.has_value()) return InvalidArgument("admin entry without epoch");
  if (!request->ParseFromArray(data.data(), static_cast<int>(data.size()))) {
    return InvalidArgument("cannot parse the admin entry");
  }
  return AdminEntry{*version, *conf_ver};
}

}  // namespace tikv::server
