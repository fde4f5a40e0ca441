// FairQueue: runs a few jobs at a time, and lets their owners take turns.
#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <string>

#include "lib/base/callback.h"
#include "lib/base/mutex.h"
#include "lib/env/executor.h"

namespace tikv::pd::meta {

// A job counts as running from when it is posted until Finish.  Thread-safe.
class FairQueue {
 public:
  // Of waiting jobs, each counted with 1 KiB more.  An owner's first may be of any size.
  static constexpr size_t kMaxOwnerBytes = size_t{32} << 20;
  static constexpr size_t kMaxBytes = size_t{256} << 20;

  // `runner` is stopped before the queue is destroyed.
  FairQueue(TaskRunner* runner, size_t max_running, size_t max_running_per_owner)
      : runner_(runner), max_running_(max_running), max_running_per_owner_(max_running_per_owner) {}

  // False, and the job is dropped, if too much waits already.  `bytes` is the memory that it holds.
  bool Add(const std::string& owner, size_t bytes, Task job);
  // Call it once for each job that has run.
  void Finish(const std::string& owner);

 private:
  struct Job {
    size_t bytes;
    Task task;
  };
  struct Owner {
    std::deque<Job> waiting;
    size_t waiting_bytes = 0;
    size_t running = 0;
    bool in_line = false;
  };

  void GetInLine(Owner* owner) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void StartJobs() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  TaskRunner* const runner_;
  const size_t max_running_, max_running_per_owner_;
  Mutex mutex_;
  std::map<std::string, Owner> owners_ ABSL_GUARDED_BY(mutex_);  // Those with jobs.
  std::deque<Owner*> line_ ABSL_GUARDED_BY(mutex_);              // Those that may start another.
  size_t waiting_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  size_t running_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace tikv::pd::meta
