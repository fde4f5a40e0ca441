#include "server/storage/locks/lock_waits.h"

#include <farmhash.h>

#include <algorithm>

namespace tikv::server {
namespace {

deadlock::WaitForEntry EntryOf(const LockWaiter& waiter, uint64_t holder_ts) {
  deadlock::WaitForEntry entry;
  entry.set_txn(waiter.start_ts);
  entry.set_wait_for_txn(holder_ts);
  entry.set_key(waiter.key);
  entry.set_key_hash(
      util::Fingerprint64(waiter.key));  // Clients find their keys by this very hash.
  // Tags are digests.  A huge one would make the entry too large for the detector.
  constexpr size_t kMaxTagBytes = 4 << 10;
  if (waiter.resource_group_tag.size() <= kMaxTagBytes) {
    entry.set_resource_group_tag(std::string(waiter.resource_group_tag));
  }
  return entry;
}

}  // namespace

LockWaits::LockWaits(Clock* clock, Executor* strand, Detector detector, metrics::Registry* registry)
    : clock_(clock),
      strand_(strand),
      detector_(std::move(detector)),
      tasks_(registry->AddCounterFamily("tikv_lock_manager_task_counter",
                                        "Lock waits and wake-ups.", {"type"})),
      deadlocks_(registry
                     ->AddCounterFamily("tikv_lock_manager_error_counter",
                                        "Lock waits that failed.", {"type"})
                     .With({"deadlock"})),
      waiters_(registry
                   ->AddGaugeFamily("tikv_lock_wait_queue_entries_gauge_vec",
                                    "Requests waiting for a lock.", {"type"})
                   .With({"waiters"})),
      seconds_(registry->AddHistogram("tikv_lock_manager_waiter_lifetime_duration",
                                      "Duration of lock waits.",
                                      metrics::ExponentialBounds(0.00001, 2, 26))) {}

void LockWaits::Wait(LockWaiter waiter) {
  if (++count_ > kMaxWaiters) waiter.patience = Duration(0);
  strand_->Post([this, waiter = std::move(waiter)]() mutable {
    Place place{waiter.key, waiter.start_ts, ++serial_};
    const auto it =
        queue_.emplace(std::move(place), Waiting{std::move(waiter), clock_->Now()}).first;
    waits_.Add();
    waiters_.Set(static_cast<double>(queue_.size()));
    EndAfter(it, it->second.waiter.patience);
    Tell(deadlock::Detect, it->second);
  });
}

void LockWaits::OnReleased(std::vector<ReleasedLock> locks, Duration wake_up_delay) {
  if (count_ == 0 || locks.empty()) return;
  strand_->Post([this, locks = std::move(locks), wake_up_delay] {
    for (const ReleasedLock& lock : locks) {
      lock.others_remain ? DropHolder(lock) : Wake(lock, wake_up_delay);
    }
  });
}

void LockWaits::OnDeadlock(deadlock::DeadlockResponse found) {
  strand_->Post([this, found = std::move(found)] {
    const deadlock::WaitForEntry& entry = found.entry();
    const auto last = queue_.upper_bound({entry.key(), entry.txn(), UINT64_MAX});
    for (auto it = queue_.lower_bound({entry.key(), entry.txn(), 0}); it != last; ++it) {
      if (it->second.released ||
          std::ranges::count(it->second.waiter.holders, entry.wait_for_txn()) == 0) {
        continue;
      }
      kvrpcpb::Deadlock error;
      error.set_lock_ts(entry.wait_for_txn());
      error.set_lock_key(entry.key());
      error.set_deadlock_key_hash(found.deadlock_key_hash());
      error.set_deadlock_key(found.deadlock_key());
      *error.mutable_wait_chain() = found.wait_chain();
      deadlocks_.Add();
      return End(it, std::move(error));
    }
  });
}

void LockWaits::List(Callback<std::vector<deadlock::WaitForEntry>> done) {
  strand_->Post([this, done = std::move(done)]() mutable {
    std::vector<deadlock::WaitForEntry> entries;
    entries.reserve(queue_.size());
    for (const auto& [place, waiting] : queue_) {
      for (const uint64_t holder_ts : waiting.waiter.holders) {
        entries.push_back(EntryOf(waiting.waiter, holder_ts));
      }
    }
    std::move(done)(std::move(entries));
  });
}

void LockWaits::Wake(const ReleasedLock& lock, Duration delay) {
  const auto oldest = queue_.lower_bound({lock.key, 0, 0});
  const auto last = queue_.upper_bound({lock.key, UINT64_MAX, UINT64_MAX});
  if (oldest == last) return;
  for (auto it = std::next(oldest); it != last; ++it) {
    if (it->second.released) continue;
    Tell(deadlock::CleanUpWaitFor, it->second);
    it->second.released = lock;
    EndAfter(it, delay);
  }
  wake_ups_.Add();
  End(oldest, lock);
}

void LockWaits::DropHolder(const ReleasedLock& lock) {
  const auto last = queue_.upper_bound({lock.key, UINT64_MAX, UINT64_MAX});
  for (auto next = queue_.lower_bound({lock.key, 0, 0}); next != last;) {
    const auto it = next++;
    std::vector<uint64_t>& holders = it->second.waiter.holders;
    if (it->second.released || std::erase(holders, lock.start_ts) == 0) continue;
    Tell(deadlock::CleanUpWaitFor, it->second, lock.start_ts);
    if (!holders.empty()) continue;
    wake_ups_.Add();
    End(it, lock);
  }
}

void LockWaits::EndAfter(Queue::iterator it, Duration delay) {
  strand_->Cancel(it->second.timer);
  it->second.timer = strand_->PostAfter(delay, [this, it] {
    const std::optional<ReleasedLock>& released = it->second.released;
    End(it, released ? WaitEnd(*released) : WaitEnd());
  });
}

void LockWaits::End(Queue::iterator it, WaitEnd end) {
  Waiting waiting = std::move(it->second);
  queue_.erase(it);
  --count_;
  waiters_.Set(static_cast<double>(queue_.size()));
  seconds_.Observe(std::chrono::duration<double>(clock_->Now() - waiting.since).count());
  strand_->Cancel(waiting.timer);
  Tell(deadlock::CleanUpWaitFor, waiting);
  std::move(waiting.waiter.done)(std::move(end));
}

void LockWaits::Tell(deadlock::DeadlockRequestType type, const Waiting& waiting) {
  for (const uint64_t holder_ts : waiting.waiter.holders) Tell(type, waiting, holder_ts);
}

void LockWaits::Tell(deadlock::DeadlockRequestType type, const Waiting& waiting,
                     uint64_t holder_ts) {
  if (!waiting.waiter.holds_locks || waiting.released) return;
  deadlock::DeadlockRequest request;
  request.set_tp(type);
  *request.mutable_entry() = EntryOf(waiting.waiter, holder_ts);
  detector_(std::move(request));
}

}  // namespace tikv::server
