// LogLineage: proves that a cluster still has the history that its log has recorded.
#pragma once

#include "backup/cluster/cluster_link.h"
#include "backup/cluster/log_writer_record.h"
#include "backup/repository/log_piece.h"

namespace tikv::client {

// OutOfRange says why the log cannot go on without a gap.  Aborted means that this writer must end.
// README.md has the reasoning.  Calls block.  Not thread-safe.
class LogLineage {
 public:
  // `cluster` must outlive it.
  LogLineage(ClusterLink* cluster, std::string location, std::string writer, uint64_t generation)
      : cluster_(*cluster),
        location_(std::move(location)),
        writer_(std::move(writer)),
        generation_(generation) {}

  // Reads PD's record.  Call it first, and again after any error.
  absl::Status Load();
  // FailedPrecondition if a log at another location is advancing.
  absl::Status CheckNoOtherLog();
  // Where the log at this location last began; 0 if PD knows of none.
  uint64_t begin_ts() const {
    return record_.location == location_ && record_.generation == generation_ ? record_.begin_ts
                                                                              : 0;
  }
  protocol::HistoryEpoch Epoch() const {
    return protocol::HistoryEpoch::Decode(record_.history, cluster_.id());
  }
  // Goes on from `ts`.  REQUIRES: GC is held there, and it is not below begin_ts().
  absl::Status Resume(uint64_t ts);
  // Begins anew at a backup or a promotion.  `history` is PD's item of that time.
  absl::Status Begin(uint64_t ts, const std::string& history);
  // Call it before the piece is written.
  absl::Status Extend(const LogPiece& piece);
  // Call it afterwards, to show the piece's end as the log's position.
  absl::Status Publish();

 private:
  absl::Status Save();
  absl::Status CheckHistory();
  absl::StatusOr<bool> StoresRestarted();
  // The keys of those of the two rows that the cluster lacks, in hex.
  absl::StatusOr<std::vector<std::string>> FindLostRows();
  absl::Status CheckLastRow();

  ClusterLink& cluster_;
  const std::string location_;
  const std::string writer_;
  const uint64_t generation_;
  LogWriterRecord record_;
  std::string stored_;  // PD's item, as this writer last saw it.
  bool has_saved_ = false;
  uint64_t position_ = 0;
  uint64_t next_position_ = 0;
  std::map<uint64_t, int64_t> store_starts_;
};

}  // namespace tikv::client
