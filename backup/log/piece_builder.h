// PieceBuilder: turns the events of a watch into pieces of the log.
#pragma once

#include "backup/repository/log_store.h"
#include "backup/snapshot/create.h"
#include "client/watcher.h"

namespace tikv::client {

// After an error it must be destroyed.  Calls block.  Not thread-safe.
class PieceBuilder {
 public:
  // All must outlive it.  The watch begins at `from_ts`, where the caller holds GC.
  PieceBuilder(ClusterLink* cluster, Repository* repository, const BackupOptions* options,
               Progress* progress, uint64_t from_ts)
      : cluster_(*cluster),
        repository_(*repository),
        options_(*options),
        progress_(*progress),
        piece_{.from_ts = from_ts} {}

  // Any event of an ordered watch but kProgress.
  absl::Status Add(const WatchEvent& event);
  bool IsLarge() const {
    return !piece_.overflow.empty() || piece_.rows.size() >= PieceId::kLargeBytes;
  }
  // Ends the piece at a position of the watch, and begins the next.  Has the stores copy the ranges
  // that have changed without versions.
  absl::StatusOr<LogPiece> Finish(uint64_t ts);

 private:
  absl::Status NoteRanges();
  absl::Status NoteSettings();

  ClusterLink& cluster_;
  Repository& repository_;
  const BackupOptions& options_;
  Progress& progress_;
  LogPiece piece_;
  BackupDetails ranges_;   // For its RangeNote.
  SettingsNote settings_;  // The last that were noted.
  MonotonicTime read_settings_at_;
  uint64_t access_version_ = 0;
};

}  // namespace tikv::client
