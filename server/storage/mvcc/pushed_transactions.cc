#include "server/storage/mvcc/pushed_transactions.h"

#include <algorithm>

namespace tikv::server {

void PushedTransactions::Update(std::span<const std::pair<TxnId, uint64_t>> pushes,
                                MonotonicTime now) {
  const MutexLock lock(&mutex_);
  for (auto& [txn, entry] : entries_) entry.passed = entry.enforced;
  for (const auto& [txn, ts] : pushes) {
    if (txn.primary_hash == 0 || (entries_.size() >= kMaxEntries && !entries_.contains(txn))) {
      continue;
    }
    Entry& entry = entries_[txn];
    entry.enforced = std::max(entry.enforced, ts);
    entry.named = now;
  }
  std::erase_if(entries_, [now](const auto& e) { return now - e.second.named > kRetention; });
  empty_ = entries_.empty();
}

PushedTransactions::Entry PushedTransactions::Find(TxnId txn) const {
  const MutexLock lock(&mutex_);
  const auto it = entries_.find(txn);
  return it == entries_.end() ? Entry() : it->second;
}

uint64_t PushedTransactions::CommitFloor(const LockRecord& lock) const {
  return empty_ ? 0 : Find(lock.txn()).enforced;
}

uint64_t PushedTransactions::Limit(TxnId txn) const {
  return empty_ ? txn.start_ts : std::max(txn.start_ts, Find(txn).passed);
}

}  // namespace tikv::server
