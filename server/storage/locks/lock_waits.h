// LockWaits: pessimistic transactions that wait on this store for the lock of another.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <variant>
#include <vector>

#include "lib/env/executor.h"
#include "lib/metrics/metrics.h"
#include "proto/deadlock.pb.h"
#include "server/storage/mvcc/mvcc_writer.h"

namespace tikv::server {

// How a wait ended: its time was over, the lock went, or it never would.
using WaitEnd = std::variant<std::monostate, ReleasedLock, kvrpcpb::Deadlock>;

// One request that waits.
struct LockWaiter {
  std::string key;  // Plain.
  uint64_t start_ts = 0;
  std::vector<uint64_t> holders;  // By start_ts; several if the lock is shared.
  bool holds_locks = true;        // Who holds none is in no cycle.
  Duration patience{0};
  // The client's name for the statement, reported in wait chains.  Lives until `done` is called.
  std::string_view resource_group_tag;
  Callback<WaitEnd> done;  // On the strand.
};

// When a lock goes, the oldest transaction that waits for it is woken at once, and the others a
// little later, so that it wins.  While a shared lock only loses holders, a waiter is woken once
// all those that it waits for have left.  Thread-safe; lives on `strand`, which is stopped before
// it goes.
class LockWaits {
 public:
  static constexpr size_t kMaxWaiters = 50'000;  // Beyond, the time of a wait is over at once.
  // Tells whoever has the cluster's WaitForGraph, or fails to; called on the strand.
  using Detector = std::function<void(deadlock::DeadlockRequest)>;

  LockWaits(Clock* clock, Executor* strand, Detector detector, metrics::Registry* registry);

  // Both under the key's latch, or a release could pass between seeing a lock and waiting for it.
  void Wait(LockWaiter waiter);
  void OnReleased(std::vector<ReleasedLock> locks, Duration wake_up_delay);

  // The detector's answer.
  void OnDeadlock(deadlock::DeadlockResponse found);
  void List(Callback<std::vector<deadlock::WaitForEntry>> done);

 private:
  using Place = std::tuple<std::string, uint64_t, uint64_t>;  // Key, start_ts, a serial number.
  struct Waiting {
    LockWaiter waiter;
    MonotonicTime since;
    TimerId timer = TimerId::kNone;
    std::optional<ReleasedLock> released;  // Then it only lets an older one go first.
  };
  using Queue = std::map<Place, Waiting>;

  void Wake(const ReleasedLock& lock, Duration delay);
  void DropHolder(const ReleasedLock& lock);
  void EndAfter(Queue::iterator it, Duration delay);
  void End(Queue::iterator it, WaitEnd end);
  void Tell(deadlock::DeadlockRequestType type, const Waiting& waiting);
  void Tell(deadlock::DeadlockRequestType type, const Waiting& waiting, uint64_t holder_ts);

  Clock* const clock_;
  Executor* const strand_;
  const Detector detector_;
  std::atomic<size_t> count_{0};  // Also of those on their way to the strand.
  // On the strand.
  Queue queue_;
  uint64_t serial_ = 0;

  metrics::Family<metrics::Counter>& tasks_;
  metrics::Counter& waits_ = tasks_.With({"wait_for"});
  metrics::Counter& wake_ups_ = tasks_.With({"wake_up"});
  metrics::Counter& deadlocks_;
  metrics::Gauge& waiters_;
  metrics::Histogram& seconds_;
};

}  // namespace tikv::server
