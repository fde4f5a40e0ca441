#include "backup/repository/log_piece.h"

#include <zstd.h>

#include "lib/base/bytes.h"
#include "lib/base/check.h"
#include "lib/base/status.h"

namespace tikv::client {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(SettingsNote, ts, keyspaces, settings)

namespace {

constexpr size_t kMaxPieceBytes = size_t{1} << 30;

absl::Status MalformedPiece() { return DataLoss("a piece of the log is malformed"); }

std::string_view TakeBytes(std::string_view* bytes, size_t count) {
  return std::exchange(*bytes, bytes->substr(count)).substr(0, count);
}

absl::Status DecodeHeader(std::string_view text, LogPiece* piece) {
  try {
    const nlohmann::json header = ParseShallow(std::string(text));
    if (header.at("format") < 2 || header.at("format") > kBackupFormat)
      return Unimplemented("the log has a format that this version does not know");
    piece->epoch = header.value("epoch", "");
    header.at("from_ts").get_to(piece->from_ts);
    header.at("to_ts").get_to(piece->to_ts);
    header.at("settings").get_to(piece->settings);
    header.at("overflow").get_to(piece->overflow);
    for (const nlohmann::json& item : header.at("ranges")) {
      RangeNote& note = piece->ranges.emplace_back();
      ASSIGN_OR_RETURN(note.copy, Manifest::Decode(item.at("copy")));
      ASSIGN_OR_RETURN(note.details, BackupDetails::Decode(item.at("details")));
      const auto& parts = note.copy.parts;
      if (!note.details.copied.empty() &&
          !(parts.contains(kChangedPart) && parts.contains(kTxnPart)))
        return MalformedPiece();
    }
    return absl::OkStatus();
  } catch (const nlohmann::json::exception&) {
    return MalformedPiece();
  }
}

}  // namespace

void LogRow::AppendTo(std::string* rows) const {
  for (const uint64_t number :
       {commit_ts, commit_ts - start_ts, key.size(), value ? value->size() + 1 : 0})
    PutVarint(rows, number);
  rows->append(key).append(value.value_or(""));
}

absl::StatusOr<LogRow> LogRow::Take(std::string_view* rows) {
  const auto commit_ts = GetVarint(rows), age = GetVarint(rows);
  const auto key_size = GetVarint(rows), value_tag = GetVarint(rows);
  if (!commit_ts || !age || !key_size || !value_tag || *key_size > rows->size() ||
      *value_tag > rows->size() - *key_size + 1)
    return MalformedPiece();
  LogRow row{TakeBytes(rows, *key_size), std::nullopt, *commit_ts - *age, *commit_ts};
  if (*value_tag != 0) row.value = TakeBytes(rows, *value_tag - 1);
  return row;
}

std::string LogPiece::Encode() const {
  nlohmann::json header = {{"format", FormatOfGeneration(generation)},
                           {"epoch", epoch},
                           {"from_ts", from_ts},
                           {"to_ts", to_ts},
                           {"settings", settings},
                           {"overflow", overflow},
                           {"ranges", nlohmann::json::array()}};
  for (const RangeNote& note : ranges)
    header["ranges"].push_back({{"copy", note.copy.Encode()}, {"details", note.details.Encode()}});
  const std::string plain = JsonText(header) + '\n' + rows;
  std::string bytes(ZSTD_compressBound(plain.size()), '\0');
  const size_t size = ZSTD_compress(bytes.data(), bytes.size(), plain.data(), plain.size(), 1);
  CHECK(!ZSTD_isError(size)) << ZSTD_getErrorName(size);
  bytes.resize(size);
  return bytes;
}

absl::StatusOr<LogPiece> LogPiece::Decode(std::string_view bytes) {
  const uint64_t size = ZSTD_getFrameContentSize(bytes.data(), bytes.size());
  if (size > kMaxPieceBytes) return MalformedPiece();  // So are the library's error codes.
  LogPiece piece{.rows = std::string(size, '\0')};
  if (ZSTD_decompress(piece.rows.data(), size, bytes.data(), bytes.size()) != size)
    return MalformedPiece();
  const size_t header_size = piece.rows.find('\n');
  if (header_size == std::string::npos) return MalformedPiece();
  RETURN_IF_ERROR(DecodeHeader(std::string_view(piece.rows).substr(0, header_size), &piece));
  piece.rows.erase(0, header_size + 1);
  return piece;
}

// A SettingsNote is repeated in every piece up to its timestamp.
void LogPiece::AppendNotes(const LogPiece& next) {
  for (const RangeNote& note : next.ranges) {
    if (note.copy.ts > to_ts) ranges.push_back(note);
  }
  for (const SettingsNote& note : next.settings) {
    if (note.ts > (settings.empty() ? from_ts : settings.back().ts)) settings.push_back(note);
  }
  to_ts = next.to_ts;
  generation = next.generation;
  epoch = next.epoch;
}

void LogPiece::CutAt(uint64_t ts) {
  CHECK(from_ts < ts && ts <= to_ts);
  to_ts = ts;
  std::erase_if(ranges, [ts](const RangeNote& note) { return note.copy.parent_ts >= ts; });
  for (RangeNote& note : ranges) {
    if (note.copy.ts <= ts) continue;
    note.details.copied = note.details.ReplacedAt(ts).Without(note.details.DeletedAfter(ts));
    note.copy.ts = ts;
  }
}

}  // namespace tikv::client
