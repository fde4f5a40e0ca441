#include "server/storage/locks/lock_waits.h"

#include <farmhash.h>

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/probe.h"
#include "proto/extension_fields.h"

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
      deadlocks_(registry->AddCounter("tikv_lock_manager_error_counter", "Lock waits that failed.",
                                      {"type", "deadlock"})),
      waiters_(registry->AddGauge("tikv_lock_wait_queue_entries_gauge_vec",
                                  "Requests waiting for a lock.", {"type", "waiters"})),
      queue_lengths_(registry->AddHistogram("tikv_lock_wait_queue_length",
                                            "Length of a key's queue when a request has joined it.",
                                            metrics::ExponentialBounds(1, 2, 16))),
      seconds_(registry->AddHistogram("tikv_lock_manager_waiter_lifetime_duration",
                                      "Duration of lock waits.",
                                      metrics::ExponentialBounds(0.00001, 2, 26))) {}

void LockWaits::Wait(LockWaiter waiter) {
  if (++count_ > kMaxWaiters) waiter.patience = Duration(0);
  strand_->Post([this, waiter = std::move(waiter)]() mutable { Enqueue(std::move(waiter)); });
}

void LockWaits::OnReleased(std::vector<ReleasedLock> locks, Duration wake_up_delay) {
  if (count_ == 0 || locks.empty()) return;
  strand_->Post([this, locks = std::move(locks), wake_up_delay] {
    for (const ReleasedLock& lock : locks) {
      const auto queue = queues_.find(lock.key);
      if (queue == queues_.end()) continue;
      lock.others_remain ? DropHolder(queue, lock) : HandOn(queue, lock, wake_up_delay);
    }
  });
}

bool LockWaits::IsReservedBefore(std::string_view key, uint64_t start_ts) const {
  if (count_ == 0) return false;
  const Reservations& shard = reserved_.Of(std::hash<std::string_view>()(key));
  const MutexLock guard(&shard.mutex);
  const auto it = shard.by_key.find(key);
  return it != shard.by_key.end() && it->second < start_ts;
}

void LockWaits::OnDeadlock(deadlock::DeadlockResponse found) {
  strand_->Post([this, found = std::move(found)] {
    const deadlock::WaitForEntry& entry = found.entry();
    const auto queue = queues_.find(entry.key());
    if (queue == queues_.end()) return;
    Waiters& waiters = queue->second.waiters;
    for (auto it = waiters.lower_bound({entry.txn(), 0});
         it != waiters.end() && it->first.first == entry.txn(); ++it) {
      if (std::ranges::count(it->second.waiter.holders, entry.wait_for_txn()) == 0) continue;
      kvrpcpb::Deadlock error;
      error.set_lock_ts(entry.wait_for_txn());
      error.set_lock_key(entry.key());
      error.set_deadlock_key_hash(found.deadlock_key_hash());
      error.set_deadlock_key(found.deadlock_key());
      *error.mutable_wait_chain() = found.wait_chain();
      if (found.wait_chain_size() > 2) PROBE("locks: a deadlock of three or more transactions");
      deadlocks_.Add();
      return End(queue, it, std::move(error));
    }
  });
}

void LockWaits::List(Callback<std::vector<deadlock::WaitForEntry>> done) {
  strand_->Post([this, done = std::move(done)]() mutable {
    std::vector<deadlock::WaitForEntry> entries;
    for (const auto& [key, queue] : queues_) {
      for (const auto& [place, waiting] : queue.waiters) {
        const LockWaiter& waiter = waiting.waiter;
        for (const uint64_t holder : waiter.holders) entries.push_back(EntryOf(waiter, holder));
        if (!waiter.holders.empty()) continue;
        entries.push_back(
            EntryOf(waiter, queue.holder != 0 ? queue.holder : queue.released.start_ts));
      }
    }
    std::move(done)(std::move(entries));
  });
}

void LockWaits::Enqueue(LockWaiter arrived) {
  if (arrived.holders.empty() && !IsReservedBefore(arrived.key, arrived.start_ts)) {
    --count_;
    return std::move(arrived.done)(LockChangedHands());
  }
  if (!arrived.tenant.empty() &&
      ++waiters_by_tenant_[std::string(arrived.tenant)] > kMaxWaitersOfTenant) {
    arrived.patience = Duration(0);
  }
  const auto queue = queues_.try_emplace(arrived.key).first;
  const std::pair place(arrived.start_ts, ++serial_);
  const auto it =
      queue->second.waiters.emplace(place, Waiting{std::move(arrived), clock_->Now()}).first;
  const LockWaiter& waiter = it->second.waiter;
  if (waiter.holders.empty()) {
    PROBE("locks: a newcomer waits for its turn");
    CHECK(!waiter.holds_locks) << "a wait that the deadlock detector cannot see";
    it->second.changed_hands = true;
  } else {
    ++queue->second.with_holders;
    if (!waiter.shared) queue->second.holder = waiter.holders.front();
  }
  waits_.Add();
  queue_lengths_.Observe(static_cast<double>(queue->second.waiters.size()));
  waiters_.Set(static_cast<double>(count_));
  it->second.timer = strand_->PostAfter(waiter.patience, [this, queue, it] {
    End(queue, it, it->second.changed_hands ? WaitEnd(LockChangedHands()) : WaitEnd());
  });
  for (const uint64_t holder : waiter.holders) Tell(deadlock::Detect, waiter, holder);
}

void LockWaits::HandOn(Queues::iterator queue, const ReleasedLock& lock, Duration delay) {
  Queue& q = queue->second;
  // From the youngest: those that came since the last release are usually there.
  for (auto it = q.waiters.rbegin(); q.with_holders > 0; ++it) {
    it->second.changed_hands = true;
    ClearHolders(&q, &it->second.waiter);
  }
  q.released = lock;
  q.holder = 0;
  if (q.waiters.size() > 1) {
    ReviewAfter(queue, delay, 1);
    Reservations& shard = reserved_.Of(std::hash<std::string_view>()(queue->first));
    const MutexLock guard(&shard.mutex);
    shard.by_key[queue->first] = q.waiters.begin()->second.waiter.start_ts;
  }
  Wake(queue, {q.waiters.begin()}, lock);
}

void LockWaits::DropHolder(Queues::iterator queue, const ReleasedLock& lock) {
  std::vector<Waiters::iterator> free;
  Waiters& waiters = queue->second.waiters;
  for (auto it = waiters.begin(); it != waiters.end(); ++it) {
    LockWaiter& waiter = it->second.waiter;
    if (std::erase(waiter.holders, lock.start_ts) == 0) continue;
    Tell(deadlock::CleanUpWaitFor, waiter, lock.start_ts);
    if (!waiter.holders.empty()) continue;
    --queue->second.with_holders;
    free.push_back(it);
  }
  Wake(queue, free, lock);
}

void LockWaits::ReviewAfter(Queues::iterator queue, Duration delay, size_t wake_count) {
  strand_->Cancel(queue->second.timer);
  queue->second.timer = strand_->PostAfter(delay, [=, this] { Review(queue, delay, wake_count); });
}

// The key has not been released for a while.  Twice as many are woken each time, in case their
// clients do not come back.
void LockWaits::Review(Queues::iterator queue, Duration delay, size_t wake_count) {
  EndReservation(queue->first);
  Queue& q = queue->second;
  std::vector<Waiters::iterator> woken;
  for (auto it = q.waiters.begin(); it != q.waiters.end(); ++it) {
    LockWaiter& waiter = it->second.waiter;
    if (!waiter.holders.empty()) continue;
    if (q.holder != 0 && q.holder != waiter.start_ts) {
      PROBE("locks: a waiter learns of the next holder");
      waiter.holders = {q.holder};
      ++q.with_holders;
      Tell(deadlock::Detect, waiter, q.holder);
    } else if (q.holder != 0 || waiter.shared || woken.size() < wake_count) {
      woken.push_back(it);
    }
  }
  if (q.with_holders + woken.size() < q.waiters.size()) ReviewAfter(queue, delay, 2 * wake_count);
  Wake(queue, woken, ReleasedLock(q.released));
}

void LockWaits::ClearHolders(Queue* queue, LockWaiter* waiter) {
  if (waiter->holders.empty()) return;
  for (const uint64_t holder : waiter->holders) Tell(deadlock::CleanUpWaitFor, *waiter, holder);
  waiter->holders.clear();
  --queue->with_holders;
}

void LockWaits::EndReservation(const std::string& key) {
  Reservations& shard = reserved_.Of(std::hash<std::string_view>()(key));
  const MutexLock guard(&shard.mutex);
  shard.by_key.erase(key);
}

void LockWaits::Wake(Queues::iterator queue, const std::vector<Waiters::iterator>& waiters,
                     const ReleasedLock& lock) {
  wake_ups_.Add(waiters.size());
  for (const Waiters::iterator it : waiters) End(queue, it, lock);
}

void LockWaits::End(Queues::iterator queue, Waiters::iterator it, WaitEnd end) {
  Waiting waiting = std::move(it->second);
  ClearHolders(&queue->second, &waiting.waiter);
  queue->second.waiters.erase(it);
  if (queue->second.waiters.empty()) {
    strand_->Cancel(queue->second.timer);
    EndReservation(queue->first);
    queues_.erase(queue);
  }
  if (const std::string tenant(waiting.waiter.tenant);
      !tenant.empty() && --waiters_by_tenant_[tenant] == 0) {
    waiters_by_tenant_.erase(tenant);
  }
  waiters_.Set(static_cast<double>(--count_));
  seconds_.Observe(clock_->Now() - waiting.since);
  strand_->Cancel(waiting.timer);
  std::move(waiting.waiter.done)(std::move(end));
}

void LockWaits::Tell(deadlock::DeadlockRequestType type, const LockWaiter& waiter,
                     uint64_t holder_ts) {
  if (!waiter.holds_locks) return;
  deadlock::DeadlockRequest request;
  request.set_tp(type);
  *request.mutable_entry() = EntryOf(waiter, holder_ts);
  if (!waiter.tenant.empty()) {
    replicapb::WaitFields fields;
    fields.set_tenant(std::string(waiter.tenant));
    Extend(request.mutable_entry(), fields);
  }
  detector_(std::move(request));
}

}  // namespace tikv::server
