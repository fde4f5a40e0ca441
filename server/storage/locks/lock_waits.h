// LockWaits: pessimistic transactions that wait on this store for the lock of another.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "lib/base/mutex.h"
#include "lib/base/sharded.h"
#include "lib/env/executor.h"
#include "lib/metrics/metrics.h"
#include "proto/deadlock.pb.h"
#include "server/storage/mvcc/mvcc_writer.h"

namespace tikv::server {

// The wait has timed out, but the lock that it began with is gone: the request must look again.
struct LockChangedHands {};

// How a wait ended: it timed out, the lock was released, or it never would be.
using WaitEnd = std::variant<std::monostate, LockChangedHands, ReleasedLock, kvrpcpb::Deadlock>;

// One request that waits.
struct LockWaiter {
  std::string key;  // Plain.
  uint64_t start_ts = 0;
  // By start_ts; several if the lock is shared, and none if the request only waits for its turn.
  std::vector<uint64_t> holders;
  bool holds_locks = true;  // Who holds none is in no cycle.
  bool shared = false;      // It asks for a shared lock or waits for one.
  Duration patience{0};
  // The client's name for the statement, reported in wait chains.  Lives until `done` is called.
  std::string_view resource_group_tag;
  std::string_view tenant;  // As RequestTrace's, and lives as long as the tag.
  Callback<WaitEnd> done;   // On the strand.
};

// A released lock wakes only the oldest transaction that waits for it, so a hot key costs the same
// per commit however many wait.  The others stay queued, with no edge in the wait-for graph.  If
// the key is not released again within the wake-up delay, they either learn its new holder from a
// request that has met it, or more of them are woken to find out.  While a shared lock only loses
// holders, a waiter is woken once all those that it waits for have left.
//
// A woken client needs a round trip to come back, in which a newcomer could take the key, and the
// queue would starve.  So for the wake-up delay the key is reserved for the woken transaction.
//
// Thread-safe; lives on `strand`, which is stopped before it is destroyed.
class LockWaits {
 public:
  static constexpr size_t kMaxWaiters = 50'000;  // Beyond, the time of a wait is over at once.
  static constexpr size_t kMaxWaitersOfTenant = kMaxWaiters / 8;  // Likewise.
  // Tells whoever has the cluster's WaitForGraph, or fails to; called on the strand.
  using Detector = std::function<void(deadlock::DeadlockRequest)>;

  LockWaits(Clock* clock, Executor* strand, Detector detector, metrics::Registry* registry);

  // Both under the key's latch, or a release could pass between seeing a lock and waiting for it.
  void Wait(LockWaiter waiter);
  void OnReleased(std::vector<ReleasedLock> locks, Duration wake_up_delay);

  // Whether the key is reserved for a transaction older than `start_ts`.  This is only about
  // fairness, so the caller needs no latch, neither for this nor for the wait for its turn.
  bool IsReservedBefore(std::string_view key, uint64_t start_ts) const;

  // The detector's answer.
  void OnDeadlock(deadlock::DeadlockResponse found);
  void List(Callback<std::vector<deadlock::WaitForEntry>> done);

 private:
  struct Waiting {
    LockWaiter waiter;  // Without holders from a release until the new holder is known.
    MonotonicTime since;
    TimerId timer = TimerId::kNone;
    bool changed_hands = false;
  };
  using Waiters =
      std::map<std::pair<uint64_t, uint64_t>, Waiting>;  // By start_ts and a serial number.
  // Of one key; never empty.
  struct Queue {
    Waiters waiters;
    size_t with_holders = 0;  // How many of them have any.
    ReleasedLock released;    // The last one.
    uint64_t holder = 0;      // Of an exclusive lock that a request has met since then.
    TimerId timer = TimerId::kNone;
  };
  using Queues = std::map<std::string, Queue>;
  struct Reservations {
    mutable Mutex mutex;
    // The start_ts for which a key is reserved; only keys that have a queue.
    std::map<std::string, uint64_t, std::less<>> by_key ABSL_GUARDED_BY(mutex);
  };

  void Enqueue(LockWaiter waiter);
  void HandOn(Queues::iterator queue, const ReleasedLock& lock, Duration delay);
  void DropHolder(Queues::iterator queue, const ReleasedLock& lock);
  void ReviewAfter(Queues::iterator queue, Duration delay, size_t wake_count);
  void Review(Queues::iterator queue, Duration delay, size_t wake_count);
  void ClearHolders(Queue* queue, LockWaiter* waiter);
  void EndReservation(const std::string& key);
  // Both erase the queue with its last waiter.
  void Wake(Queues::iterator queue, const std::vector<Waiters::iterator>& waiters,
            const ReleasedLock& lock);
  void End(Queues::iterator queue, Waiters::iterator it, WaitEnd end);
  void Tell(deadlock::DeadlockRequestType type, const LockWaiter& waiter, uint64_t holder_ts);

  Clock* const clock_;
  Executor* const strand_;
  const Detector detector_;
  std::atomic<size_t> count_{0};    // Also of those on their way to the strand.
  Sharded<Reservations> reserved_;  // By the key's hash.
  // On the strand.
  Queues queues_;
  std::map<std::string, size_t> waiters_by_tenant_;
  uint64_t serial_ = 0;

  metrics::Family<metrics::Counter>& tasks_;
  metrics::Counter& waits_ = tasks_.With({"wait_for"});
  metrics::Counter& wake_ups_ = tasks_.With({"wake_up"});
  metrics::Counter& deadlocks_;
  metrics::Gauge& waiters_;
  metrics::Histogram& queue_lengths_;
  metrics::Histogram& seconds_;
};

}  // namespace tikv::server
