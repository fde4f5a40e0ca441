#include "server/storage/mvcc/shared_starts.h"

#include <fmt/core.h>

#include <utility>

namespace tikv::server {

bool SharedStarts::Note(TxnId txn) {
  if (!enabled_) return false;
  const MutexLock lock(&mutex_);
  const auto old = older_.find(txn.start_ts);
  const uint64_t first = old == older_.end() ? txn.primary_hash : old->second;
  uint64_t& primary = newer_.try_emplace(txn.start_ts, first).first->second;
  if (primary != txn.primary_hash) primary = kSeveral;
  const bool shared = primary == kSeveral;
  if (newer_.size() == kCapacity) older_ = std::exchange(newer_, {});
  return shared;
}

bool SharedStarts::Contains(uint64_t start_ts) const {
  const MutexLock lock(&mutex_);
  for (const Primaries* primaries : {&newer_, &older_}) {
    const auto it = primaries->find(start_ts);
    if (it != primaries->end()) return it->second == kSeveral;
  }
  return false;
}

// Unlike ServerIsBusy, this error does not make client-go shun the store.
RegionError SharedStartError(uint64_t start_ts) {
  return RegionError::MaxTimestampNotSynced(fmt::format(
      "two transactions have the start timestamp {}, so only PD can resolve their locks",
      start_ts));
}

}  // namespace tikv::server
