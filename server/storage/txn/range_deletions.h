// RangeDeletions: keeps DeleteRange from erasing the outcome of an unfinished transaction.
//
// A lock's fate is recorded in a version of another key.  So before a range is deleted:
//
//   1. new writes to it are refused, and those under way finish;
//   2. all stores say which transactions have locks;
//   3. the deletion is refused for now if the range has a record of one of those (delete_range.cc).
//
// A restore that clears its fenced range needs only step 1.  Locks are resolved even behind a
// fence, and a commit record that followed the deletion would have no value.
#pragma once

#include <absl/status/statusor.h>

#include <atomic>
#include <functional>
#include <list>
#include <memory>
#include <set>
#include <span>

#include "lib/base/mutex.h"
#include "server/storage/scheduler/latches.h"
#include "server/storage/txn/plan.h"

namespace tikv::server {

// Gives the start timestamps of the transactions that have locks anywhere in the cluster.
using LockCensus = std::function<void(Callback<absl::StatusOr<std::set<uint64_t>>>)>;

// Thread-safe.
class RangeDeletions {
 public:
  // Writes to its range are refused for as long as it exists.
  struct Deletion {
    RegionId region;
    KeySpan span;
    MonotonicTime began;
    bool fenced = false;
    std::set<uint64_t> unfinished;  // The result of the census.
  };
  using Prepared = absl::StatusOr<std::shared_ptr<const Deletion>>;

  explicit RangeDeletions(Latches* latches) : latches_(latches) {}

  // Before the first command.
  void SetCensus(LockCensus census) { census_ = std::move(census); }
  bool has_census() const { return census_ != nullptr; }

  // Steps 1 and 2.  `done` runs on any thread.  REQUIRES: has_census().
  void Prepare(Deletion deletion, Callback<Prepared> done);
  // REQUIRES: the caller holds the latches of `keys`.
  bool Excludes(RegionId region, std::span<const TxnKey> keys);

 private:
  std::shared_ptr<Deletion> Register(Deletion deletion);

  Latches* const latches_;
  LockCensus census_;
  std::atomic<bool> any_{false};
  Mutex mutex_;
  std::list<std::weak_ptr<const Deletion>> running_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tikv::server
