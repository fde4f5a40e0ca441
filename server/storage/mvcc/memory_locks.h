// MemoryLocks: young pessimistic locks, which only the region's leader knows.
#pragma once

#include <atomic>
#include <chrono>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "lib/base/mutex.h"
#include "lib/base/sharded.h"
#include "server/codec/records.h"
#include "server/port/region_view.h"
#include "server/port/request_header.h"
#include "server/storage/mvcc/txn_key.h"

namespace tikv::server {

// A lock that is granted without a write.
struct MemoryLock {
  // Another leader may have let others use the key, or the transaction may have released it there,
  // so a lock counts only in the term and the range in which it was granted.
  bool ValidIn(const RegionRange& now) const {
    return now.id == region && now.term == term && now.version == version;
  }

  TxnKey key;
  LockRecord record;
  RegionId region;
  uint64_t term = 0;
  uint64_t version = 0;
};

// Most pessimistic locks are replaced by their prewrite within milliseconds, so replicating them is
// wasted work.  They stay here, and are replicated only if they get old, or before their leader
// steps down or splits the region.
//
// They are lost if the leader fails.  A prewrite without its lock then succeeds only if nobody has
// written the key since the transaction began.
//
// Thread-safe.  Whoever adds a lock, or removes one by its key, holds the key's latch.  Locks are
// sharded by the region that granted them, the only one in which they can be valid.
class MemoryLocks {
 public:
  static constexpr size_t kMaxBytes = size_t{16} << 20;
  // Of one command that adds locks or replicates them.
  static constexpr size_t kMaxBatchBytes = size_t{64} << 10;
  static constexpr std::chrono::milliseconds kReplicateAfter{500};
  static constexpr std::chrono::seconds kRetryAfter{1};
  // A lock that could not be replicated by then is dropped.
  static constexpr std::chrono::seconds kMaxAge{5};

  // Keys to be replicated by one command.
  struct Batch {
    RequestHeader header;
    std::vector<std::string> keys;  // Plain.
  };

  bool empty() const { return bytes_ == 0; }
  size_t bytes() const { return bytes_; }

  // Adds or replaces all of them, or returns false: they are too large, or the region is draining.
  // `header` is that of the request that takes them.
  bool Add(const RequestHeader& header, std::span<const MemoryLock> locks, MonotonicTime now);
  // Copies in key order, valid or not.  A reader without latches must take them before its
  // snapshot, or a lock that is replicated in between would be in neither.
  std::vector<MemoryLock> Copy(RegionId region, std::span<const TxnKey> keys) const;
  std::vector<MemoryLock> Copy(RegionId region, const KeySpan& span) const;
  void Remove(RegionId region, std::span<const std::string> encoded_keys);
  void Remove(RegionId region, const KeySpan& span);

  // Makes the region's locks due, and refuses new ones for a second.  True once none is left.
  bool Drain(const RegionRange& region, MonotonicTime now);
  // The locks that are to be replicated now.  Those that have not been removed after kRetryAfter
  // are due again.
  std::vector<Batch> TakeDue(MonotonicTime now);

 private:
  struct Entry {
    MemoryLock lock;
    StoreId store;
    PeerId peer;
    MonotonicTime since;
    MonotonicTime due;
    bool taken = false;  // By TakeDue, at least once.
  };
  using Table = std::map<std::string, Entry, std::less<>>;
  struct Shard {
    mutable Mutex mutex;
    Table table ABSL_GUARDED_BY(mutex);  // By encoded key.
    std::map<RegionId, MonotonicTime> draining_until ABSL_GUARDED_BY(mutex);
  };

  static size_t BytesOf(const MemoryLock& lock);
  Table::iterator Erase(Shard* shard, Table::iterator it)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(shard->mutex);
  void TakeDue(Shard* shard, MonotonicTime now, std::vector<Batch>* batches);

  std::atomic<size_t> bytes_{0};
  Sharded<Shard> shards_;
};

}  // namespace tikv::server
