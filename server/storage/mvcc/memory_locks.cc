#include "server/storage/mvcc/memory_locks.h"

#include <algorithm>

#include "lib/base/check.h"

namespace tikv::server {
namespace {

// The entries of [lower, upper); "" = no upper bound.
template <class Table>
auto EntriesIn(Table& table, std::string_view lower, std::string_view upper) {
  const auto first = table.lower_bound(lower);
  if (upper.empty()) return std::pair(first, table.end());
  return std::pair(first, upper <= lower ? first : table.lower_bound(upper));
}

}  // namespace

size_t MemoryLocks::BytesOf(const MemoryLock& lock) {
  return sizeof(Entry) + 3 * lock.key.encoded.size() + lock.record.primary.size();
}

bool MemoryLocks::Add(const RequestHeader& header, std::span<const MemoryLock> locks,
                      MonotonicTime now) {
  size_t bytes = 0;
  for (const MemoryLock& lock : locks) bytes += BytesOf(lock);
  if (bytes > kMaxBatchBytes) return false;
  Shard* shard = &shards_.Of(header.region.value);
  const MutexLock guard(&shard->mutex);
  const auto draining = shard->draining_until.find(header.region);
  if (draining != shard->draining_until.end() && now < draining->second) return false;
  if (bytes_.fetch_add(bytes) + bytes > kMaxBytes) {
    bytes_ -= bytes;
    return false;
  }
  for (const MemoryLock& lock : locks) {
    Entry entry{lock, header.store, header.peer, now, now + kReplicateAfter};
    auto place = shard->table.lower_bound(lock.key.encoded);
    if (place != shard->table.end() && place->first == lock.key.encoded) {
      if (place->second.lock.record.start_ts == lock.record.start_ts) entry.due = place->second.due;
      place = Erase(shard, place);
    }
    shard->table.emplace_hint(place, lock.key.encoded, std::move(entry));
  }
  return true;
}

std::vector<MemoryLock> MemoryLocks::Copy(RegionId region, std::span<const TxnKey> keys) const {
  std::vector<MemoryLock> locks;
  if (empty()) return locks;
  std::vector<const MemoryLock*> found;
  const Shard* shard = &shards_.Of(region.value);
  const MutexLock guard(&shard->mutex);
  for (const TxnKey& key : keys) {
    if (const auto it = shard->table.find(key.encoded); it != shard->table.end())
      found.push_back(&it->second.lock);
  }
  std::ranges::sort(
      found, {}, [](const MemoryLock* lock) -> auto& { return lock->key.encoded; });
  found.erase(std::unique(found.begin(), found.end()), found.end());
  locks.reserve(found.size());
  for (const MemoryLock* lock : found) locks.push_back(*lock);
  return locks;
}

std::vector<MemoryLock> MemoryLocks::Copy(RegionId region, const KeySpan& span) const {
  std::vector<MemoryLock> locks;
  if (empty()) return locks;
  const Shard* shard = &shards_.Of(region.value);
  const MutexLock guard(&shard->mutex);
  for (auto [it, end] = EntriesIn(shard->table, span.lower, span.upper); it != end; ++it) {
    if (it->second.lock.region == region) locks.push_back(it->second.lock);
  }
  return locks;
}

void MemoryLocks::Remove(RegionId region, std::span<const std::string> encoded_keys) {
  if (encoded_keys.empty()) return;
  Shard* shard = &shards_.Of(region.value);
  const MutexLock guard(&shard->mutex);
  for (const std::string& key : encoded_keys) {
    if (const auto it = shard->table.find(key); it != shard->table.end()) Erase(shard, it);
  }
}

void MemoryLocks::Remove(RegionId region, const KeySpan& span) {
  Shard* shard = &shards_.Of(region.value);
  const MutexLock guard(&shard->mutex);
  for (auto [it, end] = EntriesIn(shard->table, span.lower, span.upper); it != end;)
    it = Erase(shard, it);
}

bool MemoryLocks::Drain(const RegionRange& region, MonotonicTime now) {
  Shard* shard = &shards_.Of(region.id.value);
  const MutexLock guard(&shard->mutex);
  std::erase_if(shard->draining_until, [now](const auto& entry) { return entry.second <= now; });
  shard->draining_until[region.id] = now + std::chrono::seconds(1);
  bool drained = true;
  for (auto [it, end] = EntriesIn(shard->table, region.start, region.end); it != end; ++it) {
    Entry& entry = it->second;
    if (!entry.lock.ValidIn(region)) continue;
    drained = false;
    if (!entry.taken) entry.due = now;
  }
  return drained;
}

std::vector<MemoryLocks::Batch> MemoryLocks::TakeDue(MonotonicTime now) {
  std::vector<Batch> batches;
  for (size_t i = 0; i < Sharded<Shard>::kCount && !empty(); ++i)
    TakeDue(&shards_[i], now, &batches);
  return batches;
}

void MemoryLocks::TakeDue(Shard* shard, MonotonicTime now, std::vector<Batch>* batches) {
  size_t bytes = 0;
  const MutexLock guard(&shard->mutex);
  for (auto it = shard->table.begin(); it != shard->table.end();) {
    Entry& entry = it->second;
    if (now - entry.since >= kMaxAge) {
      it = Erase(shard, it);
      continue;
    }
    ++it;
    if (now < entry.due) continue;
    entry.due = now + kRetryAfter;
    entry.taken = true;
    const MemoryLock& lock = entry.lock;
    if (batches->empty() || bytes >= kMaxBatchBytes ||
        batches->back().header.region != lock.region ||
        batches->back().header.version != lock.version) {
      batches->push_back({{.region = lock.region,
                           .peer = entry.peer,
                           .store = entry.store,
                           .version = lock.version,
                           .begin = now}});
      bytes = 0;
    }
    batches->back().keys.push_back(lock.key.plain);
    bytes += BytesOf(lock);
  }
}

MemoryLocks::Table::iterator MemoryLocks::Erase(Shard* shard, Table::iterator it) {
  const size_t bytes = BytesOf(it->second.lock);
  const size_t before = bytes_.fetch_sub(bytes);
  CHECK_GE(before, bytes);
  return shard->table.erase(it);
}

}  // namespace tikv::server
