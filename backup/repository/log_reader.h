// LogReader: reads a continuous backup while its writer merges the pieces.
#pragma once

#include <absl/functional/function_ref.h>

#include "backup/repository/log_store.h"

namespace tikv::client {

// Keeps the first pieces that it reads, up to CacheBytes.  DataLoss means that a piece is missing
// or damaged.  Calls block.  Not thread-safe.
class LogReader {
 public:
  static uint64_t CacheBytes(const Repository& repository) {
    return repository.memory_limit() / 16;
  }

  // `repository` must outlive it.  `index` saves a listing.
  LogReader(Repository* repository, uint64_t cluster_id, uint64_t generation, LogIndex index = {})
      : store_(repository, cluster_id, generation),
        index_(std::move(index)),
        cache_bytes_(CacheBytes(*repository)) {}

  // The notes of (from_ts, to_ts], as one piece without rows.
  absl::StatusOr<LogPiece> ReadNotes(uint64_t from_ts, uint64_t to_ts, bool check_rows = true);
  // Each row of (from_ts, to_ts] once, by commit_ts.
  absl::Status ReadRows(uint64_t from_ts, uint64_t to_ts,
                        absl::FunctionRef<absl::Status(const LogRow&)> visit);
  // Roughly, of those rows.
  uint64_t BytesOf(uint64_t from_ts, uint64_t to_ts) const;

 private:
  using PiecePtr = std::shared_ptr<const LogPiece>;

  absl::Status ForEachPiece(uint64_t from_ts, uint64_t to_ts,
                            absl::FunctionRef<absl::Status(const PieceId&, const LogPiece&)> visit);
  // The first few pieces of (from_ts, to_ts].  NotFound if the index is out of date.
  absl::StatusOr<std::vector<std::pair<PieceId, PiecePtr>>> Fetch(uint64_t from_ts, uint64_t to_ts);

  LogStore store_;
  LogIndex index_;
  const uint64_t cache_bytes_;
  std::map<PieceId, PiecePtr> cache_;
  uint64_t cached_bytes_ = 0;
};

}  // namespace tikv::client
