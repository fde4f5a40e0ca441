#include "server/resolved_ts/lock_tracker.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "lib/base/check.h"
#include "lib/base/status.h"

namespace tikv::server {
namespace {

constexpr size_t kTrackedLockOverhead = 112;
constexpr size_t kSampleOverhead = 160;

size_t HashOfKey(std::string_view data_key) { return std::hash<std::string_view>()(data_key); }

LockSummary SummaryOf(const LockRecord& lock) {
  return {lock.PerTransaction().front().txn(), ChangesValue(lock.type)};
}

}  // namespace

// Keeps the key with the lower hash, so that the samples spread over a transaction's regions.
void LockTracker::Shard::Cover(std::string_view data_key, const Entry& entry, size_t max_bytes) {
  const auto [it, is_new] = large.try_emplace(entry.lock);
  Sample& sample = it->second;
  sample.floor = std::min(sample.floor, entry.floor);
  const size_t hash = HashOfKey(data_key), old_hash = HashOfKey(sample.data_key);
  if (!is_new && (hash >= old_hash || sample_bytes >= max_bytes)) return;
  sample_bytes += data_key.size() + (is_new ? kSampleOverhead : 0);
  sample_bytes -= sample.data_key.size();
  samples.erase({old_hash, entry.lock});
  samples.emplace(hash, entry.lock);
  sample.data_key = data_key;
}

bool LockTracker::Shard::RemoveSamples(std::string_view data_key) {
  if (large.empty()) return false;
  const size_t hash = HashOfKey(data_key), before = large.size();
  for (auto it = samples.lower_bound({hash, {}}); it != samples.end() && it->first == hash;) {
    const bool same = large.at(it->second).data_key == data_key;
    if (same) sample_bytes -= data_key.size() + kSampleOverhead;
    if (same) large.erase(it->second);
    it = same ? samples.erase(it) : std::next(it);
  }
  return large.size() < before;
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
  if (reduces) shard.ReduceLargest(max_shard_bytes_);
  if (shard.large.contains(lock)) {
    shard.Cover(data_key, {lock, floor}, max_shard_bytes_);
  } else if (shard.bytes < max_shard_bytes_) {
    shard.locks.emplace_hint(reduces ? shard.locks.end() : it, data_key, Entry{lock, floor});
    shard.bytes += data_key.size() + kTrackedLockOverhead;
  } else if (!overflow || lock.txn.start_ts < overflow->first.txn.start_ts) {
    overflow.emplace(LockSummary{{lock.txn.start_ts, 0}, lock.changes_value}, data_key);
  }
}

// It frees an eighth of the locks or none, so that it need not run again for each new lock.
void LockTracker::Shard::ReduceLargest(size_t max_bytes) {
  std::map<LockSummary, size_t> counts;
  for (const auto& [key, entry] : locks) ++counts[entry.lock];
  std::multimap<size_t, LockSummary, std::greater<>> by_count;
  for (const auto& [lock, count] : counts) {
    if (count > 1 && lock.txn.primary_hash != 0) by_count.emplace(count, lock);
  }
  std::set<LockSummary> chosen;
  size_t freed = 0;
  for (auto it = by_count.begin(); it != by_count.end() && freed <= locks.size() / 8; ++it) {
    freed += it->first;
    chosen.insert(it->second);
  }
  if (freed <= locks.size() / 8 || sample_bytes >= max_bytes) return;
  for (auto it = locks.begin(); it != locks.end();) {
    if (!chosen.contains(it->second.lock)) {
      ++it;
      continue;
    }
    Cover(it->first, it->second, max_bytes);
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
  if (shard.RemoveSamples(data_key)) RequestScan();
  for (auto& overflow : shard.overflow) {
    if (!overflow || overflow->second != data_key) continue;
    RequestScan();
    overflow.reset();
  }
}

absl::Status LockTracker::Scan() {
  needs_scan_ = false;  // First: a later request may concern what the iterator does not see.
  for (size_t i = 0; i < Sharded<Shard>::kCount; ++i) {
    Shard& shard = shards_[i];
    const MutexLock guard(&shard.mutex);
    shard.overflow = {};
  }
  return ScanRange("", "").status();
}

void LockTracker::RetryOverflow(uint64_t ts) {
  for (size_t i = 0; i < Sharded<Shard>::kCount; ++i) {
    Shard& shard = shards_[i];
    const MutexLock guard(&shard.mutex);
    for (const auto& overflow : shard.overflow) {
      if (overflow && overflow->first.txn.start_ts < ts) RequestScan();
    }
  }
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
    bytes += shard.bytes + shard.sample_bytes;
  }
  return bytes;
}

}  // namespace tikv::server
