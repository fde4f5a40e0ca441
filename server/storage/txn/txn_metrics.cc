#include "server/storage/txn/txn_metrics.h"

namespace tikv::server {

TxnMetrics::TxnMetrics(metrics::Registry* registry)
    : conflicts_(registry->AddCounterFamily("tikv_storage_mvcc_conflict_counter",
                                            "Commands that failed because of a conflict.",
                                            {"type"})),
      memory_locking_(registry->AddCounterFamily("tikv_in_memory_pessimistic_locking",
                                                 "Attempts to keep pessimistic locks in memory.",
                                                 {"result"})) {}

void TxnMetrics::OnRefused(const KeyError& error) {
  if (error.has_txn_lock_not_found()) lock_not_found_.Add();
  if (!error.has_conflict()) return;
  switch (error.conflict().reason()) {
    case kvrpcpb::WriteConflict::RcCheckTs:  // Of a read.
      return;
    case kvrpcpb::WriteConflict::PessimisticRetry:
      return pessimistic_.Add();
    case kvrpcpb::WriteConflict::SelfRolledBack:
      return rolled_back_.Add();
    default:
      return optimistic_.Add();
  }
}

}  // namespace tikv::server
