// ReadBarrier: keeps commits whose timestamp the store picks (async commit, 1PC) from slipping
// under a read.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/strong_id.h"
#include "server/storage/mvcc/txn_key.h"

namespace tikv::server {

// A reader raises max_ts and then looks for holds; a writer makes its hold and then looks at
// max_ts. So either the commit lies above the read, or the reader knows whom to wait for.
// Thread-safe; readers take no lock while there is no hold.
class ReadBarrier {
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
    friend class ReadBarrier;

    ReadBarrier* const barrier_;
    const std::span<const TxnKey> keys_;
    std::string_view first_;  // Of the keys, encoded.
    std::string_view last_;
    std::multimap<RegionId, const Hold*>::iterator place_;
    uint64_t max_ts_ = 0;
  };

  // Later commits lie above `ts`; kMaxTimestamp does not count.
  void Raise(uint64_t ts);
  uint64_t max_ts() const { return max_ts_; }
  // Held keys, encoded, whose commit a read at `ts` may have to see.
  std::vector<std::string> Held(uint64_t ts, std::span<const TxnKey> keys) const;
  // One key for each such commit.  That of another region, from which this one is split off, is
  // applied before the split or never.
  std::vector<std::string> Held(uint64_t ts, RegionId region, const KeySpan& span) const;

 private:
  std::atomic<uint64_t> max_ts_{0};
  std::atomic<size_t> holds_{0};
  mutable std::mutex mutex_;
  std::multimap<RegionId, const Hold*> by_region_;  // Guarded by mutex_.
  std::map<std::string_view, uint64_t> held_;       // The hold's max_ts by key; guarded by mutex_.
};

}  // namespace tikv::server
