// LogUpkeep: keeps a continuous backup quick to restore, and bounded in size.
#pragma once

#include <atomic>

#include "client/backup/follow.h"
#include "client/backup/log_store.h"

namespace tikv::client {

// Merges small pieces, has the stores write an increment when the log since the last backup is
// long, and removes old pieces.  It works on threads of its own, so that the log never waits.
// Failures are warnings.  Thread-safe.
class LogUpkeep {
 public:
  // All must outlive it.
  LogUpkeep(ClusterLink* cluster, Repository* repository, const FollowOptions* options,
            Progress* progress)
      : cluster_(*cluster), repository_(*repository), options_(*options), progress_(*progress) {}
  // Interrupts an increment, which the next run resumes.
  ~LogUpkeep() { stopping_ = true; }

  // Starts a pass, unless one is waiting.
  void Request();

 private:
  absl::Status Pass();
  bool NeedsIncrement(const LogIndex& index, const Manifest& latest);
  void WriteIncrement(uint64_t parent_ts);

  ClusterLink& cluster_;
  Repository& repository_;
  const FollowOptions& options_;
  Progress& progress_;
  LogStore store_{&repository_, cluster_.id()};
  std::atomic<bool> stopping_ = false;
  std::atomic<MonotonicTime> next_increment_{};  // At the earliest; never while one runs.
  ThreadPool increments_{{.name = "increment", .threads = 1}};
  ThreadPool passes_{{.name = "log-upkeep", .threads = 1, .max_queued = 1}};
};

}  // namespace tikv::client
