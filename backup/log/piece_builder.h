// PieceBuilder: turns the events of a watch into pieces of the log.
#pragma once

#include <deque>

#include "backup/repository/log_store.h"
#include "backup/snapshot/create.h"
#include "client/watcher.h"

namespace tikv::client {

// A piece whose overflow files may still be on their way.
struct BuiltPiece {
  absl::Status AwaitUploads();

  LogPiece piece;
  std::deque<std::unique_ptr<BackgroundJob>> uploads;
};

// After an error it must be destroyed.  Calls block.  Not thread-safe.
class PieceBuilder {
 public:
  // All must outlive it.  The watch begins at the start of `first`, where the caller holds GC.
  PieceBuilder(ClusterLink* cluster, Repository* repository, const BackupOptions* options,
               Progress* progress, uint64_t folder, LogPiece first)
      : cluster_(*cluster),
        repository_(*repository),
        options_(*options),
        progress_(*progress),
        folder_(folder),
        piece_(std::move(first)) {}

  // Any event of an ordered watch but kProgress.
  absl::Status Add(const WatchEvent& event);
  uint64_t from_ts() const { return piece_.from_ts; }
  bool IsLarge() const {
    return !piece_.overflow.empty() || piece_.rows.size() >= PieceId::kLargeBytes;
  }
  // Ends the piece at a position of the watch, and begins the next.  Has the stores copy the ranges
  // that have changed without versions.
  absl::StatusOr<BuiltPiece> Finish(uint64_t ts);

 private:
  absl::Status UploadRows();
  absl::Status NoteRanges();
  absl::Status NoteSettings();

  ClusterLink& cluster_;
  Repository& repository_;
  const BackupOptions& options_;
  Progress& progress_;
  const uint64_t folder_;
  LogPiece piece_;
  std::deque<std::unique_ptr<BackgroundJob>> uploads_;
  BackupDetails ranges_;           // For its RangeNote.
  SettingsNote settings_;          // The last that were noted.
  uint64_t settings_read_ts_ = 0;  // They were last read after this timestamp.
};

}  // namespace tikv::client
