#include "server/storage/mvcc/memory_locks.h"

#include <algorithm>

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
  const std::lock_guard guard(mutex_);
  if (bytes > kMaxBatchBytes || bytes_ + bytes > kMaxBytes) return false;
  const auto draining = draining_until_.find(header.region);
  if (draining != draining_until_.end() && now < draining->second) return false;
  bytes_ += bytes;
  for (const MemoryLock& lock : locks) {
    Entry entry{lock, header.store, header.peer, now, now + kReplicateAfter};
    auto place = table_.lower_bound(lock.key.encoded);
    if (place != table_.end() && place->first == lock.key.encoded) {
      if (place->second.lock.record.start_ts == lock.record.start_ts) entry.due = place->second.due;
      place = Erase(place);
    }
    table_.emplace_hint(place, lock.key.encoded, std::move(entry));
  }
  return true;
}

std::vector<MemoryLock> MemoryLocks::Copy(std::span<const TxnKey> keys) const {
  std::vector<MemoryLock> locks;
  if (empty()) return locks;
  std::vector<const MemoryLock*> found;
  const std::lock_guard guard(mutex_);
  for (const TxnKey& key : keys) {
    if (const auto it = table_.find(key.encoded); it != table_.end())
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
  const std::lock_guard guard(mutex_);
  for (auto [it, end] = EntriesIn(table_, span.lower, span.upper); it != end; ++it) {
    if (it->second.lock.region == region) locks.push_back(it->second.lock);
  }
  return locks;
}

void MemoryLocks::Remove(std::span<const std::string> encoded_keys) {
  if (encoded_keys.empty()) return;
  const std::lock_guard guard(mutex_);
  for (const std::string& key : encoded_keys) {
    if (const auto it = table_.find(key); it != table_.end()) Erase(it);
  }
}

void MemoryLocks::Remove(const KeySpan& span) {
  const std::lock_guard guard(mutex_);
  for (auto [it, end] = EntriesIn(table_, span.lower, span.upper); it != end;) it = Erase(it);
}

bool MemoryLocks::Drain(const RegionRange& region, MonotonicTime now) {
  const std::lock_guard guard(mutex_);
  std::erase_if(draining_until_, [now](const auto& entry) { return entry.second <= now; });
  draining_until_[region.id] = now + std::chrono::seconds(1);
  bool drained = true;
  for (auto [it, end] = EntriesIn(table_, region.start, region.end); it != end; ++it) {
    Entry& entry = it->second;
    if (!entry.lock.ValidIn(region)) continue;
    drained = false;
    if (!entry.taken) entry.due = now;
  }
  return drained;
}

std::vector<MemoryLocks::Batch> MemoryLocks::TakeDue(MonotonicTime now) {
  std::vector<Batch> batches;
  size_t bytes = 0;
  const std::lock_guard guard(mutex_);
  for (auto it = table_.begin(); it != table_.end();) {
    Entry& entry = it->second;
    if (now - entry.since >= kMaxAge) {
      it = Erase(it);
      continue;
    }
    ++it;
    if (now < entry.due) continue;
    entry.due = now + kRetryAfter;
    entry.taken = true;
    const MemoryLock& lock = entry.lock;
    if (batches.empty() || bytes >= kMaxBatchBytes || batches.back().header.region != lock.region ||
        batches.back().header.version != lock.version) {
      batches.push_back({{.region = lock.region,
                          .peer = entry.peer,
                          .store = entry.store,
                          .version = lock.version,
                          .begin = now}});
      bytes = 0;
    }
    batches.back().keys.push_back(lock.key.plain);
    bytes += BytesOf(lock);
  }
  return batches;
}

MemoryLocks::Table::iterator MemoryLocks::Erase(Table::iterator it) {
  bytes_ -= BytesOf(it->second.lock);
  return table_.erase(it);
}

}  // namespace tikv::server
