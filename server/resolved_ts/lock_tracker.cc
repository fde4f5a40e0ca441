#include "server/resolved_ts/lock_tracker.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "lib/base/check.h"
#include "lib/base/status.h"

namespace tikv::server {
namespace {

constexpr size_t kTrackedLockOverhead = 112;
constexpr size_t kMaxLargePerShard = 16;

size_t HashOfKey(std::string_view data_key) { return std::hash<std::string_view>()(data_key); }

LockSummary SummaryOf(const LockRecord& lock) {
  return {lock.PerTransaction().front().txn(), ChangesValue(lock.type)};
}

}  // namespace

// Keeps the key with the lower hash, so that the samples spread over a transaction's regions.
void LockTracker::Sample::Cover(std::string_view other_key, uint64_t other_floor) {
  if (data_key.empty() || HashOfKey(other_key) < HashOfKey(data_key)) data_key = other_key;
  floor = std::min(floor, other_floor);
}

LockTracker::Shard& LockTracker::ShardOf(std::string_view data_key) {
  return shards_.Of(HashOfKey(data_key));
}

void LockTracker::OnApplied(const WriteOperation& operation) {
  CHECK(operation.cf == engine::Cf::kLock);
  if (operation.kind == WriteOperation::kDelete) Remove(operation.data_key);
  if (operation.kind != WriteOperation::kPut) return;
  if (const auto lock = LockRecord::Peek(operation.value)) {
    Add(operation.data_key, *lock,
        lock->changes_value ? LockRecord::PeekFloor(operation.value) : 0);
  }
}

void LockTracker::Add(std::string_view data_key, const LockSummary& lock, uint64_t floor) {
  Shard& shard = ShardOf(data_key);
  const MutexLock guard(&shard.mutex);
  const auto it = shard.locks.lower_bound(data_key);
  if (it != shard.locks.end() && it->first == data_key) {
    // A scan and a write may report one key in either order.  So the entry covers both locks, and
    // no push applies to it until Verify has corrected it.
    auto& [known, known_floor] = it->second;
    if (lock.changes_value)
      known_floor = known.changes_value ? std::min(known_floor, floor) : floor;
    if (known.txn != lock.txn) known.txn = {std::min(known.txn.start_ts, lock.txn.start_ts), 0};
    known.changes_value |= lock.changes_value;
    return;
  }
  auto& overflow = shard.overflow[lock.changes_value];
  const bool reduces = shard.bytes >= max_shard_bytes_ && !overflow && !shard.large.contains(lock);
  if (reduces) shard.ReduceLargest();
  if (const auto large = shard.large.find(lock); large != shard.large.end()) {
    large->second.Cover(data_key, floor);
  } else if (shard.bytes < max_shard_bytes_) {
    shard.locks.emplace_hint(reduces ? shard.locks.end() : it, data_key, Entry{lock, floor});
    shard.bytes += data_key.size() + kTrackedLockOverhead;
  } else if (!overflow || lock.txn.start_ts < overflow->first.txn.start_ts) {
    overflow.emplace(LockSummary{{lock.txn.start_ts, 0}, lock.changes_value}, data_key);
  }
}

void LockTracker::Shard::ReduceLargest() {
  std::map<LockSummary, size_t> counts;
  for (const auto& [key, entry] : locks) ++counts[entry.lock];
  const auto largest = std::ranges::max_element(counts, {}, [](const auto& e) { return e.second; });
  if (largest == counts.end() || largest->first.txn.primary_hash == 0 ||
      largest->second < std::max<size_t>(locks.size() / kMaxLargePerShard, 2) ||
      large.size() >= kMaxLargePerShard) {
    return;
  }
  Sample& sample = large[largest->first];
  for (auto it = locks.begin(); it != locks.end();) {
    if (it->second.lock != largest->first) {
      ++it;
      continue;
    }
    sample.Cover(it->first, it->second.floor);
    bytes -= it->first.size() + kTrackedLockOverhead;
    it = locks.erase(it);
  }
}

void LockTracker::Remove(std::string_view data_key) {
  Shard& shard = ShardOf(data_key);
  const MutexLock guard(&shard.mutex);
  if (const auto it = shard.locks.find(data_key); it != shard.locks.end()) {
    CHECK_GE(shard.bytes, data_key.size() + kTrackedLockOverhead);
    shard.bytes -= data_key.size() + kTrackedLockOverhead;
    shard.locks.erase(it);
  }
  if (std::erase_if(shard.large, [&](const auto& e) { return e.second.data_key == data_key; }) >
      0) {
    RequestScan();
  }
  for (auto& overflow : shard.overflow) {
    if (!overflow || overflow->second != data_key) continue;
    RequestScan();
    overflow.reset();
  }
}

absl::Status LockTracker::Scan() {
  needs_scan_ = false;  // First: a later request may concern what the iterator does not see.
  return ScanRange("", "").status();
}

absl::StatusOr<bool> LockTracker::ScanRange(std::string lower, std::string upper) {
  const auto it = engine_->NewIterator(
      engine::Cf::kLock,
      {.lower = std::move(lower), .upper = std::move(upper), .fill_cache = false});
  it->SeekToFirst();
  const bool found = it->Valid();
  for (; it->Valid(); it->Next()) {
    // Raw clients may keep anything in this family.
    if (const auto lock = LockRecord::Decode(it->value()))
      Add(it->key(), SummaryOf(*lock), lock->commit_floor);
  }
  if (it->status().ok()) return found;
  RequestScan();
  return it->status();
}

absl::StatusOr<std::optional<LockRecord>> LockTracker::Stored(std::string_view data_key) const {
  engine::PinnedValue value;
  ASSIGN_OR_RETURN(const bool found, engine_->Get(engine::Cf::kLock, data_key, &value));
  return found ? LockRecord::Decode(value.view()) : std::nullopt;
}

absl::StatusOr<std::optional<LockRecord>> LockTracker::Verify(std::string_view data_key,
                                                              const LockSummary& expected) {
  ASSIGN_OR_RETURN(std::optional<LockRecord> stored, Stored(data_key));
  if (stored && SummaryOf(*stored) == expected) return stored;
  // A lock that stands for others must stay.  Removing it would only cause a scan.
  if (stored && SummaryOf(*stored) == LockSummary{TxnId::Of(expected.txn.start_ts, stored->primary),
                                                  expected.changes_value}) {
    Shard& shard = ShardOf(data_key);
    const MutexLock guard(&shard.mutex);
    const auto& overflow = shard.overflow[expected.changes_value];
    if (overflow && overflow->second == data_key) return stored;
  }
  // Looks again after the removal, which may take a lock that has just been written.
  Remove(data_key);
  const absl::StatusOr<std::optional<LockRecord>> current = Stored(data_key);
  if (!current.ok()) {
    RequestScan();
    return current.status();
  }
  if (*current) Add(data_key, SummaryOf(**current), (*current)->commit_floor);
  return std::optional<LockRecord>();
}

LockTracker::Candidates LockTracker::StartedBefore(uint64_t ts,
                                                   std::map<LockSummary, uint64_t>* floors) {
  Candidates found;
  for (size_t i = 0; i < Sharded<Shard>::kCount; ++i) {
    Shard& shard = shards_[i];
    const MutexLock guard(&shard.mutex);
    const auto add = [&](const LockSummary& lock, const std::string& key, uint64_t floor) {
      if (lock.txn.start_ts >= ts) return;
      found[lock].push_back(key);
      if (floors == nullptr) return;
      uint64_t& lowest = floors->try_emplace(lock, floor).first->second;
      lowest = std::min(lowest, floor);
    };
    for (const auto& [key, entry] : shard.locks) add(entry.lock, key, entry.floor);
    for (const auto& [lock, sample] : shard.large) add(lock, sample.data_key, sample.floor);
    for (const auto& overflow : shard.overflow) {
      if (overflow) add(overflow->first, overflow->second, 0);
    }
  }
  return found;
}

// A corrected entry may belong to another old transaction, so it starts over after corrections.
absl::StatusOr<std::optional<TrackedLock>> LockTracker::Oldest(uint64_t ts,
                                                               const PushedTransactions& pushed) {
  for (;;) {
    std::map<LockSummary, uint64_t> floors;
    Candidates candidates = StartedBefore(ts, &floors);
    std::multimap<uint64_t, Candidates::pointer> by_limit;
    for (auto& entry : candidates) {
      const uint64_t limit = std::max(pushed.Limit(entry.first.txn), floors[entry.first]);
      if (entry.first.changes_value && limit < ts) by_limit.emplace(limit, &entry);
    }
    bool replaced = false;
    for (const auto& [limit, entry] : by_limit) {
      for (std::string& key : entry->second) {
        ASSIGN_OR_RETURN(const auto lock, Verify(key, entry->first));
        if (lock && !replaced) return TrackedLock{limit, lock->start_ts, std::move(key)};
        if (lock) break;
        ASSIGN_OR_RETURN(const auto other, Stored(key));
        replaced |= other && ChangesValue(other->type) && other->start_ts < ts;
      }
      if (replaced) break;
    }
    if (!replaced) return std::optional<TrackedLock>();
  }
}

size_t LockTracker::MemoryBytes() {
  size_t bytes = 0;
  for (size_t i = 0; i < Sharded<Shard>::kCount; ++i) {
    Shard& shard = shards_[i];
    const MutexLock guard(&shard.mutex);
    bytes += shard.bytes;
  }
  return bytes;
}

}  // namespace tikv::server
