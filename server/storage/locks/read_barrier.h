// ReadBarrier: keeps commits from slipping under a read, or under a timestamp that is being closed.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/mutex.h"
#include "lib/base/sharded.h"
#include "lib/base/strong_id.h"
#include "server/storage/mvcc/txn_key.h"

namespace tikv::server {

// A reader notes its timestamp and then looks for holds; a writer makes its hold and then looks at
// the notes.  So either the writer knows of the read, or the reader knows whom to wait for.
//
// Only the floor is known to come from PD.  A reader's timestamp may be made up, so a writer that
// finds one above its own asks PD instead of counting on from it.  To keep that rare, reads are
// noted by key, or by region if they have a range or many keys.
//
// A reader needs only the holds of its own region.  A commit in a region that had its keys before a
// split or merge is applied before that change or never, and the reader's snapshot is taken after.
//
// Thread-safe.  Holds are sharded by region, and readers take no lock while their shard has none.
class ReadBarrier {
  class Shard;

 public:
  // Who chooses the commit timestamp.
  enum class Timed : bool {
    kByClient,  // Two phases.  Only those who close or seal a timestamp wait for such a hold.
    kByStore,   // Async commit and 1PC.
  };

  // Of a prewrite.  Lasts until the write is applied.  The keys are latched, and outlive it.
  class Hold {
   public:
    // The transaction commits above `own_ts`.
    Hold(ReadBarrier* barrier, RegionId region, std::span<const TxnKey> keys, uint64_t own_ts,
         Timed timed);
    ~Hold();
    Hold(const Hold&) = delete;
    Hold& operator=(const Hold&) = delete;

    // The commit must lie above: `own_ts`, or the floor.
    uint64_t bound() const { return bound_; }
    // No read of its keys that does not wait for it has a higher timestamp.  Only for kByStore.
    uint64_t read_ts() const { return read_ts_; }

   private:
    friend class Shard;

    Shard* const shard_;
    const std::span<const TxnKey> keys_;
    const Timed timed_;
    std::string_view first_;  // Of the keys, encoded.
    std::string_view last_;
    std::multimap<RegionId, const Hold*>::iterator place_;
    uint64_t bound_;
    uint64_t read_ts_ = 0;
  };

  // Later commits lie above `issued`.  REQUIRES: PD has given it to this store.
  void RaiseFloor(uint64_t issued) { RaiseTo(&floor_, issued); }
  uint64_t floor() const { return floor_; }
  // Notes a read of these keys, or of any in the region.  kMaxTimestamp does not count.
  void NoteRead(uint64_t ts, RegionId region, std::span<const TxnKey> keys);
  void NoteRead(uint64_t ts, RegionId region);
  // The highest of all these timestamps.  Visits every note.
  uint64_t max_ts() const;

  // The highest timestamp up to `ts` above which all commits in flight lie.
  uint64_t BelowHolds(uint64_t ts);
  // Held keys, encoded, whose commit a read of `region` at `ts` may have to see.
  std::vector<std::string> Held(uint64_t ts, RegionId region, std::span<const TxnKey> keys) const {
    return shards_.Of(region.value).Held(ts, keys);
  }
  // One key for each such commit.  `seals`: also for each two-phase prewrite in flight whose lock
  // would let it commit at or below `ts`.
  std::vector<std::string> Held(uint64_t ts, RegionId region, const KeySpan& span,
                                bool seals = false) const {
    return shards_.Of(region.value).Held(ts, region, span, seals);
  }

 private:
  // The holds of some regions.
  class Shard {
   public:
    // Raises the hold's bound to the value that `floor` has once others can see the hold.
    void Add(Hold* hold, RegionId region, const std::atomic<uint64_t>& floor);
    void Remove(const Hold& hold);
    uint64_t BelowHolds(uint64_t ts) const;
    std::vector<std::string> Held(uint64_t ts, std::span<const TxnKey> keys) const;
    std::vector<std::string> Held(uint64_t ts, RegionId region, const KeySpan& span,
                                  bool seals) const;

   private:
    std::atomic<size_t> holds_{0};  // Changes under the mutex.
    mutable Mutex mutex_;
    std::multimap<RegionId, const Hold*> by_region_ ABSL_GUARDED_BY(mutex_);
    std::map<std::string_view, uint64_t> held_
        ABSL_GUARDED_BY(mutex_);  // The bounds of kByStore holds by key.
  };

  // Keys and regions share them by hash.  A collision only costs a call to PD.
  using Notes = std::array<std::atomic<uint64_t>, size_t{1} << 14>;

  static void RaiseTo(std::atomic<uint64_t>* value, uint64_t ts);
  std::atomic<uint64_t>& NoteOf(const TxnKey& key);
  std::atomic<uint64_t>& NoteOf(RegionId region);

  std::atomic<uint64_t> floor_{0};
  const std::unique_ptr<Notes> notes_ = std::make_unique<Notes>();
  Sharded<Shard> shards_;
};

}  // namespace tikv::server
