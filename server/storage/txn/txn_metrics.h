// TxnMetrics: counts conflicts, and where pessimistic locks are kept.
#pragma once

#include "lib/metrics/metrics.h"
#include "server/storage/mvcc/key_error.h"

namespace tikv::server {

// Thread-safe.  The registry must outlive it.
class TxnMetrics {
 public:
  explicit TxnMetrics(metrics::Registry* registry);

  // A command has ended with this error, which may or may not be a conflict.
  void OnRefused(const KeyError& error);
  // A command has tried to keep its locks in MemoryLocks.
  void OnMemoryLocking(bool kept) { (kept ? kept_in_memory_ : memory_full_).Add(); }

 private:
  metrics::Family<metrics::Counter>& conflicts_;
  metrics::Counter& optimistic_ = conflicts_.With({"prewrite_write_conflict"});
  metrics::Counter& pessimistic_ = conflicts_.With({"acquire_pessimistic_lock_conflict"});
  metrics::Counter& rolled_back_ = conflicts_.With({"rolled_back"});
  metrics::Counter& lock_not_found_ = conflicts_.With({"commit_lock_not_found"});
  metrics::Family<metrics::Counter>& memory_locking_;
  metrics::Counter& kept_in_memory_ = memory_locking_.With({"success"});
  metrics::Counter& memory_full_ = memory_locking_.With({"full"});
};

}  // namespace tikv::server
