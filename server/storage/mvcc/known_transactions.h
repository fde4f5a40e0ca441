// KnownTransactions: what a store knows of transactions beside their locks.
#pragma once

#include <span>
#include <utility>

#include "server/storage/mvcc/pushed_transactions.h"
#include "server/storage/mvcc/shared_starts.h"

namespace tikv::server {

// In memory only.  Thread-safe.
struct KnownTransactions {
  // Takes the live transactions of the whole cluster that a round of PD's lock patrol names.
  void OnPatrol(std::span<const std::pair<TxnId, uint64_t>> pushes, MonotonicTime now) {
    pushed.Update(pushes, now);
    for (const auto& [txn, ts] : pushes) shared_starts.Note(txn);
  }

  PushedTransactions pushed;
  SharedStarts shared_starts;
};

}  // namespace tikv::server
