// LogUpkeep: keeps a continuous backup quick to restore, and bounded in size.
#pragma once

#include <atomic>

#include "backup/cluster/history.h"
#include "backup/log/chain_check.h"
#include "backup/log/follow.h"
#include "backup/repository/log_store.h"

namespace tikv::client {

// Merges small pieces, has the stores write an increment when the log since the last backup is
// long or the chain is broken, and removes old pieces.  It works on threads of its own, so that the
// log never waits. Failures are warnings.  Not thread-safe.
class LogUpkeep {
 public:
  // All must outlive it.
  LogUpkeep(ClusterLink* cluster, Repository* repository, const FollowOptions* options,
            Progress* progress, const Tenure& tenure)
      : cluster_(*cluster),
        repository_(*repository),
        options_(*options),
        progress_(*progress),
        tenure_(tenure) {}
  // Interrupts an increment, which the next run resumes.
  ~LogUpkeep() { stopping_ = true; }

  // Starts a pass, if one is due.
  void OnPiece();
  // Tells PD that the bucket covers nothing any more.
  void PublishLoss();

 private:
  absl::Status Pass();
  bool NeedsIncrement(const LogIndex& index, const Manifest& latest);
  bool IsInWayOfGc(const Manifest& latest, uint64_t now) const;
  absl::Status PublishCoverage(std::map<std::string, Manifest> latest, bool lacks_backup);
  void WriteIncrement(uint64_t parent_ts);

  ClusterLink& cluster_;
  Repository& repository_;
  const FollowOptions& options_;
  Progress& progress_;
  const Tenure tenure_;
  LogStore store_{&repository_, tenure_.folder, tenure_.generation};
  uint64_t pieces_until_pass_ = 0;
  std::atomic<uint64_t> gc_target_ = 0;
  std::atomic<bool> stopping_ = false;
  ChainCheck chain_{&repository_, &cluster_.clock(),
                    std::min<Duration>(options_.keep_log / 4, std::chrono::hours(1)), &stopping_};
  std::atomic<MonotonicTime> next_increment_{};  // At the earliest; never while one runs.
  Duration retry_pause_{};                       // Only the increment's thread uses it.
  BackgroundJob increment_{&cluster_.threads(), "increment"};
  BackgroundJob pass_{&cluster_.threads(), "log-upkeep"};
};

}  // namespace tikv::client
