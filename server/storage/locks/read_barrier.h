// ReadBarrier: keeps commits whose timestamp the store picks (async commit, 1PC) from slipping
// under a read.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/mutex.h"
#include "lib/base/sharded.h"
#include "lib/base/strong_id.h"
#include "server/storage/mvcc/txn_key.h"

namespace tikv::server {

// A reader raises max_ts and then looks for holds; a writer makes its hold and then looks at
// max_ts. So either the commit lies above the read, or the reader knows whom to wait for.
//
// A reader needs only the holds of its own region.  A commit in a region that had its keys before a
// split or merge is applied before that change or never, and the reader's snapshot is taken after.
//
// Thread-safe.  Holds are sharded by region, and readers take no lock while their shard has none.
class ReadBarrier {
  class Shard;

 public:
  // Lasts until the write is applied.  The keys are latched, and outlive it.
  class Hold {
   public:
    Hold(ReadBarrier* barrier, RegionId region, std::span<const TxnKey> keys);
    ~Hold();
    Hold(const Hold&) = delete;
    Hold& operator=(const Hold&) = delete;

    // The commit must lie above.
    uint64_t max_ts() const { return max_ts_; }

   private:
    friend class Shard;

    Shard* const shard_;
    const std::span<const TxnKey> keys_;
    std::string_view first_;  // Of the keys, encoded.
    std::string_view last_;
    std::multimap<RegionId, const Hold*>::iterator place_;
    uint64_t max_ts_ = 0;
  };

  // Later commits lie above `ts`; kMaxTimestamp does not count.
  void Raise(uint64_t ts);
  uint64_t max_ts() const { return max_ts_; }
  // The highest timestamp up to `ts` above which all commits in flight lie.
  uint64_t BelowHolds(uint64_t ts);
  // Held keys, encoded, whose commit a read of `region` at `ts` may have to see.
  std::vector<std::string> Held(uint64_t ts, RegionId region, std::span<const TxnKey> keys) const {
    return shards_.Of(region.value).Held(ts, keys);
  }
  // One key for each such commit.
  std::vector<std::string> Held(uint64_t ts, RegionId region, const KeySpan& span) const {
    return shards_.Of(region.value).Held(ts, region, span);
  }

 private:
  // The holds of some regions.
  class Shard {
   public:
    // Gives `hold` the value that `max_ts` has once readers can see the hold.
    void Add(Hold* hold, RegionId region, const std::atomic<uint64_t>& max_ts);
    void Remove(const Hold& hold);
    uint64_t BelowHolds(uint64_t ts) const;
    std::vector<std::string> Held(uint64_t ts, std::span<const TxnKey> keys) const;
    std::vector<std::string> Held(uint64_t ts, RegionId region, const KeySpan& span) const;

   private:
    std::atomic<size_t> holds_{0};  // Changes under the mutex.
    mutable Mutex mutex_;
    std::multimap<RegionId, const Hold*> by_region_ ABSL_GUARDED_BY(mutex_);
    std::map<std::string_view, uint64_t> held_
        ABSL_GUARDED_BY(mutex_);  // The hold's max_ts by key.
  };

  std::atomic<uint64_t> max_ts_{0};
  Sharded<Shard> shards_;
};

}  // namespace tikv::server
