// SharedStarts: the start timestamps that this store has seen with more than one primary key.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <atomic>
#include <cstdint>

#include "lib/base/mutex.h"
#include "server/codec/records.h"
#include "server/port/region_error.h"

namespace tikv::server {

// Other clients than the C++ driver name a transaction by its start alone, and cache its outcome
// under that name.  If two transactions have one start, such a client applies the outcome of the
// first to the second.  So the store does not take its word for those, and leaves their locks to
// PD's lock patrol.
//
// It remembers the transactions that were noted last.  Thread-safe.
class SharedStarts {
 public:
  // At least so many are remembered, and at most twice as many.
  static constexpr size_t kCapacity = 32'768;

  // Until this is called nothing is noted, since there may be no patrol to resolve the locks.
  void Enable() { enabled_ = true; }
  bool enabled() const { return enabled_; }
  // Returns whether another transaction has its start.  REQUIRES: its primary key is final, which
  // that of a pessimistic lock is not.
  bool Note(TxnId txn);
  bool Contains(uint64_t start_ts) const;
  // Two transactions with this start have asked for one key, so either may roll back the other's
  // lock.  One that keeps to its own keys can do that to nobody.
  void NoteClash(uint64_t start_ts);
  bool HasClash(uint64_t start_ts) const { return Find(start_ts) == kClashed; }

 private:
  static constexpr uint64_t kSeveral = 2, kClashed = 4;       // Hashes are odd.
  using Primaries = absl::flat_hash_map<uint64_t, uint64_t>;  // Their hashes, by start_ts.

  uint64_t Record(uint64_t start_ts, uint64_t hash);
  uint64_t Find(uint64_t start_ts) const;  // 0 if it is not known.

  std::atomic<bool> enabled_{false};
  mutable Mutex mutex_;
  Primaries newer_ ABSL_GUARDED_BY(mutex_);
  Primaries older_ ABSL_GUARDED_BY(mutex_);
};

// For a request that names such a transaction by its start alone.  Clients back off and retry.
RegionError SharedStartError(uint64_t start_ts);

}  // namespace tikv::server
