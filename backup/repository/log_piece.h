// LogPiece: what a continuous backup has recorded of one stretch of time.  Pure.  README.md has the
// format.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "backup/repository/details.h"
#include "backup/repository/manifest.h"

namespace tikv::client {

// One version of a key.  The views point into encoded rows.
struct LogRow {
  // Reads one from the front, and shortens `rows`.  DataLoss if it is malformed.
  static absl::StatusOr<LogRow> Take(std::string_view* rows);
  void AppendTo(std::string* rows) const;
  bool operator==(const LogRow&) const = default;

  std::string_view key;
  std::optional<std::string_view> value;  // nullopt: the key was deleted.
  uint64_t start_ts = 0;
  uint64_t commit_ts = 0;
};

// What the rows of (copy.parent_ts, copy.ts] do not tell: range deletions, imports and partial
// restores.
struct RangeNote {
  Manifest copy;          // An increment of details.copied alone; without parts if that is empty.
  BackupDetails details;  // Without checksums and settings.
};

// A member of SettingsNote::settings, once the cluster has raw keys.
inline constexpr char kRawKeysSetting[] = "raw_keys";

// PD's keyspaces and settings (settings.h), as they were read just before `ts`.
struct SettingsNote {
  uint64_t ts = 0;
  nlohmann::json keyspaces;
  nlohmann::json settings;
};

// A plain value.
struct LogPiece {
  // DataLoss if the bytes are malformed.
  static absl::StatusOr<LogPiece> Decode(std::string_view bytes);
  std::string Encode() const;
  // Takes on the notes and the end of a later piece, but not its rows.
  void AppendNotes(const LogPiece& next);
  // Makes it end earlier.  The later rows stay, and readers must skip them.
  void CutAt(uint64_t ts);

  // It has the commits of (from_ts, to_ts].
  uint64_t from_ts = 0;
  uint64_t to_ts = 0;
  std::vector<RangeNote> ranges;       // Oldest first.
  std::vector<SettingsNote> settings;  // Likewise.  Their timestamps may be above to_ts.
  // Files with the first rows of a piece that was too large to keep in memory.
  std::vector<std::string> overflow;
  std::string rows;         // By commit_ts.
  uint64_t generation = 0;  // See Succession.  It is stored in the name.
  std::string epoch;        // An encoded protocol::HistoryEpoch; "" if 0.2.0 has written the piece.
};

}  // namespace tikv::client
