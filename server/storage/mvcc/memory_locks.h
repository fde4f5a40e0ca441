// MemoryLocks: young pessimistic locks, which only the region's leader knows.
#pragma once

#include <atomic>
#include <chrono>
#include <map>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "server/codec/records.h"
#include "server/port/region_view.h"
#include "server/port/request_header.h"
#include "server/storage/mvcc/txn_key.h"

namespace tikv::server {

// A lock that is granted without a write.
struct MemoryLock {
  TxnKey key;
  LockRecord record;
};

// Most pessimistic locks are replaced by their prewrite within milliseconds, so replicating them is
// wasted work.  They stay here, and are replicated only if they get old or their leader is about to
// step down.
//
// An entry is a hint and proves nothing.  It is lost in a crash, and it outlives its leader's term,
// so MvccReader accepts it only if the stored data shows that nobody has used the key since.  A
// transaction whose lock was lost fails in its prewrite if somebody has.
//
// Thread-safe.  Whoever adds an entry holds the latch of its key.
class MemoryLocks {
 public:
  static constexpr size_t kMaxBytes = size_t{16} << 20;
  // Of one command that adds locks or replicates them.
  static constexpr size_t kMaxBatchBytes = size_t{64} << 10;
  static constexpr std::chrono::milliseconds kReplicateAfter{500};
  // A lock that could not be replicated by then is dropped.
  static constexpr std::chrono::seconds kMaxAge{3};

  // Keys to be replicated by one command.
  struct Batch {
    RequestHeader header;
    std::vector<std::string> keys;  // Plain.
  };

  bool empty() const { return bytes_ == 0; }

  // Adds or replaces all of them, or returns false: they are too large, or the region is draining.
  bool Add(const RequestHeader& header, uint64_t term, std::span<const MemoryLock> locks,
           MonotonicTime now);
  // Nothing if the lock was granted in another term of the same region.
  std::optional<LockRecord> Find(const TxnKey& key, const RegionRange& region) const;
  // The keys in the span and the region that have an entry, in order.
  std::vector<TxnKey> KeysIn(const KeySpan& span, const RegionRange& region) const;
  void Remove(std::span<const std::string> encoded_keys);
  void Remove(const KeySpan& span);

  // Makes the region's locks due, and refuses new ones for a second.  True once none is left.
  bool Drain(const RegionRange& region, MonotonicTime now);
  // After a split: the locks in `region` are replicated through it from now on.
  void Reroute(const RegionRange& region);
  // The locks that are to be replicated now.  They stay until they are removed, and are returned
  // again unless they have reached kMaxAge.
  std::vector<Batch> TakeDue(MonotonicTime now);

 private:
  struct Entry {
    MemoryLock lock;
    RequestHeader route;
    uint64_t term = 0;  // Of the region in `route`; 0: not known.
    MonotonicTime since;
    bool draining = false;
  };
  using Table = std::map<std::string, Entry, std::less<>>;

  static size_t BytesOf(const MemoryLock& lock);
  Table::iterator Erase(Table::iterator it);  // REQUIRES: mutex_ is held.

  std::atomic<size_t> bytes_{0};
  mutable std::mutex mutex_;  // Guards what follows.
  Table table_;               // By encoded key.
  std::map<RegionId, MonotonicTime> draining_until_;
};

}  // namespace tikv::server
