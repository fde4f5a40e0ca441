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

void RouteThrough(const RegionRange& region, RequestHeader* route) {
  route->region = region.id;
  route->peer = region.peer;
  route->conf_ver = region.conf_ver;
  route->version = region.version;
}

}  // namespace

size_t MemoryLocks::BytesOf(const MemoryLock& lock) {
  return sizeof(Entry) + 3 * lock.key.encoded.size() + lock.record.primary.size();
}

bool MemoryLocks::Add(const RequestHeader& header, uint64_t term, std::span<const MemoryLock> locks,
                      MonotonicTime now) {
  size_t bytes = 0;
  for (const MemoryLock& lock : locks) bytes += BytesOf(lock);
  const RequestHeader route{.region = header.region,
                            .peer = header.peer,
                            .store = header.store,
                            .conf_ver = header.conf_ver,
                            .version = header.version};
  const std::lock_guard guard(mutex_);
  if (bytes > kMaxBatchBytes || bytes_ + bytes > kMaxBytes) return false;
  const auto draining = draining_until_.find(header.region);
  if (draining != draining_until_.end() && now < draining->second) return false;
  bytes_ += bytes;
  for (const MemoryLock& lock : locks) {
    auto place = table_.lower_bound(lock.key.encoded);
    if (place != table_.end() && place->first == lock.key.encoded) place = Erase(place);
    table_.emplace_hint(place, lock.key.encoded, Entry{lock, route, term, now});
  }
  return true;
}

std::optional<LockRecord> MemoryLocks::Find(const TxnKey& key, const RegionRange& region) const {
  if (empty()) return std::nullopt;
  const std::lock_guard guard(mutex_);
  const auto it = table_.find(key.encoded);
  if (it == table_.end()) return std::nullopt;
  const Entry& entry = it->second;
  // Its transaction may have released it at another leader, which leaves no trace.
  const bool outlived =
      entry.route.region == region.id && entry.term != 0 && entry.term != region.term;
  if (outlived) return std::nullopt;
  return entry.lock.record;
}

std::vector<TxnKey> MemoryLocks::KeysIn(const KeySpan& span, const RegionRange& region) const {
  std::vector<TxnKey> keys;
  if (empty()) return keys;
  const std::lock_guard guard(mutex_);
  for (auto [it, end] = EntriesIn(table_, std::max(span.lower, region.start), region.end);
       it != end && (span.upper.empty() || it->first < span.upper); ++it) {
    keys.push_back(it->second.lock.key);
  }
  return keys;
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
  Reroute(region);
  const std::lock_guard guard(mutex_);
  std::erase_if(draining_until_, [now](const auto& entry) { return entry.second <= now; });
  draining_until_[region.id] = now + std::chrono::seconds(1);
  const auto [first, end] = EntriesIn(table_, region.start, region.end);
  for (auto it = first; it != end; ++it) it->second.draining = true;
  return first == end;
}

void MemoryLocks::Reroute(const RegionRange& region) {
  const std::lock_guard guard(mutex_);
  for (auto [it, end] = EntriesIn(table_, region.start, region.end); it != end; ++it) {
    Entry& entry = it->second;
    if (entry.route.version >= region.version) continue;
    if (entry.route.region != region.id) entry.term = 0;
    RouteThrough(region, &entry.route);
  }
}

std::vector<MemoryLocks::Batch> MemoryLocks::TakeDue(MonotonicTime now) {
  std::vector<Batch> batches;
  size_t bytes = 0;
  const std::lock_guard guard(mutex_);
  for (auto it = table_.begin(); it != table_.end();) {
    const Entry& entry = it->second;
    if (now - entry.since >= kMaxAge) {
      it = Erase(it);
      continue;
    }
    ++it;
    if (!entry.draining && now - entry.since < kReplicateAfter) continue;
    if (batches.empty() || bytes >= kMaxBatchBytes ||
        batches.back().header.region != entry.route.region ||
        batches.back().header.version != entry.route.version) {
      batches.push_back({entry.route});
      bytes = 0;
    }
    batches.back().keys.push_back(entry.lock.key.plain);
    bytes += BytesOf(entry.lock);
  }
  return batches;
}

MemoryLocks::Table::iterator MemoryLocks::Erase(Table::iterator it) {
  bytes_ -= BytesOf(it->second.lock);
  return table_.erase(it);
}

}  // namespace tikv::server
