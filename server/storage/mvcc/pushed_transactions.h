// PushedTransactions: the old transactions that PD's lock patrol has pushed, and how far.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <span>
#include <utility>

#include "lib/base/mutex.h"
#include "lib/env/clock.h"
#include "server/codec/records.h"

namespace tikv::server {

// A push is stored only in the primary lock, since a transaction may have millions of others.  This
// table tells a store what it means for those.  It is lost in a restart, and PD sends it again.
//
// A push is enforced at once, but counts as passed only with the next update.  By then the other
// stores enforce it too, even against a client that commits a secondary key at an early timestamp.
//
// Thread-safe.
class PushedTransactions {
 public:
  static constexpr size_t kMaxEntries = 65'536;
  // An entry that updates no longer name stays so long, since a new PD leader starts with none.
  static constexpr Duration kRetention = std::chrono::seconds(30);

  // Each transaction can only commit above its timestamp.
  void Update(std::span<const std::pair<TxnId, uint64_t>> pushes, MonotonicTime now);

  // The timestamp that a commit of this lock must lie above, or 0.
  uint64_t CommitFloor(const LockRecord& lock) const;
  // How far resolved timestamps may go while the transaction has locks: at least to its start.
  uint64_t Limit(TxnId txn) const;

 private:
  struct Entry {
    uint64_t enforced = 0;
    uint64_t passed = 0;
    MonotonicTime named;
  };

  Entry Find(TxnId txn) const;

  std::atomic<bool> empty_{true};
  mutable Mutex mutex_;
  std::map<TxnId, Entry> entries_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tikv::server
