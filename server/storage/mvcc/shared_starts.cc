#include "server/storage/mvcc/shared_starts.h"

#include <fmt/core.h>

#include <utility>

namespace tikv::server {

bool SharedStarts::Note(TxnId txn) {
  return enabled_ && Record(txn.start_ts, txn.primary_hash) != txn.primary_hash;
}

bool SharedStarts::Contains(uint64_t start_ts) const {
  const uint64_t found = Find(start_ts);
  return found == kSeveral || found == kClashed;
}

void SharedStarts::NoteClash(uint64_t start_ts) {
  if (enabled_) Record(start_ts, kClashed);
}

uint64_t SharedStarts::Record(uint64_t start_ts, uint64_t hash) {
  const MutexLock lock(&mutex_);
  const auto old = older_.find(start_ts);
  uint64_t& known =
      newer_.try_emplace(start_ts, old == older_.end() ? hash : old->second).first->second;
  if (known != hash) known = known == kClashed || hash == kClashed ? kClashed : kSeveral;
  const uint64_t result = known;
  if (newer_.size() == kCapacity) older_ = std::exchange(newer_, {});
  return result;
}

uint64_t SharedStarts::Find(uint64_t start_ts) const {
  const MutexLock lock(&mutex_);
  for (const Primaries* primaries : {&newer_, &older_}) {
    if (const auto it = primaries->find(start_ts); it != primaries->end()) return it->second;
  }
  return 0;
}

// Unlike ServerIsBusy, this error does not make client-go shun the store.
RegionError SharedStartError(uint64_t start_ts) {
  return RegionError::MaxTimestampNotSynced(fmt::format(
      "two transactions have the start timestamp {}, so only PD can resolve their locks",
      start_ts));
}

}  // namespace tikv::server
