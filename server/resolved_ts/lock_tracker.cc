#include "server/resolved_ts/lock_tracker.h"

#include <algorithm>
#include <functional>
#include <vector>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "server/codec/records.h"

namespace tikv::server {
namespace {

constexpr size_t kTrackedLockOverhead = 96;

// 0 for other locks, which change no value, and for what raw clients keep in this family.
uint64_t PrewriteStartTs(std::string_view value) {
  if (value.empty() || !ChangesValue(static_cast<RecordType>(value[0]))) return 0;
  const std::optional<LockRecord> lock = LockRecord::Decode(value);
  return lock.has_value() ? lock->start_ts : 0;
}

}  // namespace

LockTracker::Shard& LockTracker::ShardOf(std::string_view data_key) {
  return shards_.Of(std::hash<std::string_view>()(data_key));
}

void LockTracker::OnApplied(const WriteOperation& operation) {
  CHECK(operation.cf == engine::Cf::kLock);
  if (operation.kind == WriteOperation::kPut)
    Add(operation.data_key, LockRecord::PeekPrewriteStartTs(operation.value));
  if (operation.kind == WriteOperation::kDelete) Remove(operation.data_key);
}

// A scan and a write may report one key in either order.  Too old a timestamp is corrected later.
void LockTracker::Add(std::string_view data_key, uint64_t start_ts) {
  if (start_ts == 0) return;
  Shard& shard = ShardOf(data_key);
  const MutexLock lock(&shard.mutex);
  const auto it = shard.start_ts.lower_bound(data_key);
  if (it != shard.start_ts.end() && it->first == data_key) {
    it->second = std::min(it->second, start_ts);
  } else if (shard.bytes < max_shard_bytes_) {
    shard.start_ts.emplace_hint(it, data_key, start_ts);
    shard.bytes += data_key.size() + kTrackedLockOverhead;
  } else if (!shard.overflow.has_value() || start_ts < shard.overflow->start_ts) {
    shard.overflow = {start_ts, std::string(data_key)};
  }
}

void LockTracker::Remove(std::string_view data_key) {
  Shard& shard = ShardOf(data_key);
  const MutexLock lock(&shard.mutex);
  if (const auto it = shard.start_ts.find(data_key); it != shard.start_ts.end()) {
    CHECK_GE(shard.bytes, data_key.size() + kTrackedLockOverhead);
    shard.bytes -= data_key.size() + kTrackedLockOverhead;
    shard.start_ts.erase(it);
  }
  if (shard.overflow.has_value() && shard.overflow->data_key == data_key) {
    RequestScan();
    shard.overflow.reset();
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
  for (; it->Valid(); it->Next()) Add(it->key(), PrewriteStartTs(it->value()));
  if (it->status().ok()) return found;
  RequestScan();
  return it->status();
}

absl::StatusOr<uint64_t> LockTracker::StoredStartTs(std::string_view data_key) const {
  engine::PinnedValue value;
  ASSIGN_OR_RETURN(const bool found, engine_->Get(engine::Cf::kLock, data_key, &value));
  return found ? PrewriteStartTs(value.view()) : 0;
}

absl::StatusOr<std::optional<TrackedLock>> LockTracker::Oldest(uint64_t ts) {
  std::vector<TrackedLock> heap;
  for (size_t i = 0; i < Sharded<Shard>::kCount; ++i) {
    Shard& shard = shards_[i];
    const MutexLock lock(&shard.mutex);
    for (const auto& [key, start_ts] : shard.start_ts) {
      if (start_ts < ts) heap.push_back({start_ts, key});
    }
    if (shard.overflow.has_value() && shard.overflow->start_ts < ts)
      heap.push_back(*shard.overflow);
  }
  std::ranges::make_heap(heap, std::greater());
  while (!heap.empty()) {
    std::ranges::pop_heap(heap, std::greater());
    TrackedLock& oldest = heap.back();
    ASSIGN_OR_RETURN(const uint64_t stored, StoredStartTs(oldest.data_key));
    if (stored == oldest.start_ts) return std::optional(std::move(oldest));
    // Looks again after the removal, which may take a lock that has just been written.
    Remove(oldest.data_key);
    const absl::StatusOr<uint64_t> current = StoredStartTs(oldest.data_key);
    if (!current.ok()) {
      RequestScan();
      return current.status();
    }
    Add(oldest.data_key, oldest.start_ts = *current);
    if (*current != 0 && *current < ts) {
      std::ranges::push_heap(heap, std::greater());
    } else {
      heap.pop_back();
    }
  }
  return std::optional<TrackedLock>();
}

size_t LockTracker::MemoryBytes() {
  size_t bytes = 0;
  for (size_t i = 0; i < Sharded<Shard>::kCount; ++i) {
    Shard& shard = shards_[i];
    const MutexLock lock(&shard.mutex);
    bytes += shard.bytes;
  }
  return bytes;
}

}  // namespace tikv::server
