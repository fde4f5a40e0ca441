// All regions of the cluster, by key, by id and by store.
#pragma once

#include <absl/container/btree_set.h>
#include <absl/container/flat_hash_map.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <array>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/base/key_range.h"
#include "pd/core/region.h"
#include "pd/core/region_counts.h"

namespace tikv::pd {

// A set of region ids with random access, so that schedulers can draw one in constant time.
class RegionIdSet {
 public:
  void Insert(uint64_t id);
  // Cheaper than Insert: leaves the hashing to the next Insert, Erase or Contains, which does it
  // for all such ids at once, within the CPU's cache.  REQUIRES: the id is not in the set.
  void Append(uint64_t id) { ids_.push_back(id); }
  void Erase(uint64_t id);
  bool Contains(uint64_t id) const;
  size_t size() const { return ids_.size(); }
  const std::vector<uint64_t>& ids() const { return ids_; }

 private:
  void HashAppended() const;

  std::vector<uint64_t> ids_;
  mutable absl::flat_hash_map<uint64_t, uint32_t> position_;  // Of a prefix of `ids_`.
};

// What one store holds.  Sizes in MiB.
struct StoreRegions {
  RegionIdSet leaders, followers, learners, pending;
  uint64_t leader_size_mib = 0;
  uint64_t region_size_mib = 0;  // Of all its peers.
  size_t region_count() const { return leaders.size() + followers.size() + learners.size(); }
};

// The first bytes of a key, padded with zeros, as big-endian words.  They decide most comparisons,
// which then need not follow a pointer to memory that is rarely in the CPU's cache.
using KeyHead = std::array<uint64_t, 3>;
KeyHead HeadOf(std::string_view key);

// The ranges that `regions`, which are in key order, leave uncovered.
std::vector<KeyRange> HolesBetween(const std::vector<RegionPtr>& regions);

// Invariants: no two regions overlap; the id map, the key order, the store indexes and the counts
// cover the same regions.  Not thread-safe; Cluster guards it.  The regions it hands out may be
// kept, and do not change while they are.
class RegionTable {
 public:
  // What a heartbeat changed.
  struct Change {
    bool meta_changed = false;  // Epoch, range or peers: worth writing to disk.
    bool leader_changed = false;
    bool first_report = false;       // No earlier heartbeat of the region has reached this table.
    std::vector<RegionPtr> removed;  // Older regions that the new one overlapped.
  };

  // FailedPrecondition "region is stale: ..." when a cached region that it overlaps is newer, when
  // its epoch went back, or when a deposed leader (lower term, same epoch) sent it.
  absl::Status Check(const RegionInfo& region) const;
  // Stores it without checking.  Unknown sizes are taken over from the region's predecessor,
  // and so is split_at_ms unless the region has shrunk.
  Change Put(std::shared_ptr<RegionInfo> region);
  // Takes regions that were saved earlier, unless the table knows better; fastest in key order.
  // Returns the saved regions that have turned out to be outdated and whose ids it does not hold.
  std::vector<RegionPtr> PutSaved(std::span<std::shared_ptr<RegionInfo>> regions);
  void Reserve(size_t regions) { by_id_.reserve(regions); }
  // What a split report changed.
  struct Split {
    std::vector<RegionPtr> added, removed;
  };
  // Replaces a known region by the parts of its split in one step, so that no key is without a
  // region.  Parts that are known already or stale are left out, and all when no part has the id of
  // a known region.  The parts count as not reported; their leader is assumed to be on the store of
  // the old region's, which campaigns first.
  Split PutSplit(const std::vector<metapb::Region>& parts);
  // nullptr when it was not there.
  RegionPtr Remove(RegionId id);
  // Tells the counts about the stores, by id, and the number of location labels.  Visits the
  // regions of the stores whose facts have changed.  Touches nothing that lookups and scans read.
  void SetStores(const std::map<uint64_t, StoreFacts>& stores, size_t levels);

  RegionPtr ById(RegionId id) const;
  RegionPtr ByKey(std::string_view key) const;
  // The region that ends where the region of `key` starts.
  RegionPtr Prev(std::string_view key) const;
  RegionPtr Next(const RegionInfo& region) const;
  // In key order those that intersect [start, end), at most `limit` (<= 0: all).
  std::vector<RegionPtr> Scan(std::string_view start, std::string_view end, int64_t limit) const;
  // Several ranges in order, each region once; the limit counts over all.  InvalidArgument
  // "invalid key range"; OutOfRange when `whole` and some key of a range has no region.
  absl::StatusOr<std::vector<RegionPtr>> BatchScan(const std::vector<KeyRange>& ranges,
                                                   int64_t limit, bool whole) const;
  // Whether every key has a region.  Takes constant time.
  bool Covered() const { return seams_ == size() + 1; }
  std::vector<KeyRange> Holes() const;

  size_t size() const { return by_id_.size(); }
  // How many regions start at a key that is not decodable (lib/base/boundaries.h).
  size_t raw_boundaries() const { return raw_boundaries_; }
  uint64_t average_size_mib() const { return size() == 0 ? 0 : total_size_mib_ / size(); }
  uint64_t total_size_mib() const { return total_size_mib_; }
  // Regions that a heartbeat has reported, against all that are known.
  size_t reported() const { return reported_; }
  // An empty entry for a store without regions.
  const StoreRegions& OfStore(StoreId store) const;
  const RegionCounts& counts() const { return counts_; }
  // As of the last SetStores.
  const StoreFacts& FactsOf(StoreId store) const;
  template <class F>
  void ForEach(F f) const {
    for (const Entry& entry : by_key_) f(entry.region);
  }

 private:
  struct Probe {
    explicit Probe(std::string_view wanted) : head(HeadOf(wanted)), key(wanted) {}
    std::string_view start() const { return key; }
    KeyHead head;
    std::string_view key;
  };
  struct Entry {
    std::string_view start() const { return region->start(); }
    bool StartsAt(std::string_view key) const { return head == HeadOf(key) && start() == key; }
    // "" is no bound.
    bool StartsBefore(std::string_view end) const;
    KeyHead head;
    mutable RegionPtr region;  // May be replaced by one with the same start.
  };
  struct ByStart {
    using is_transparent = void;
    template <class A, class B>
    bool operator()(const A& a, const B& b) const {
      for (size_t i = 0; i < a.head.size(); ++i) {
        if (a.head[i] != b.head[i]) return a.head[i] < b.head[i];
      }
      return a.start() < b.start();
    }
  };
  using Ordered = absl::btree_set<Entry, ByStart>;
  struct Store {
    StoreRegions regions;
    StoreFacts facts;
  };

  // The first region that ends above `key`.
  Ordered::const_iterator Seek(std::string_view key) const;
  std::vector<RegionPtr> Overlapping(const RegionInfo& region) const;
  // REQUIRES: no region has its id or overlaps it, and `next` is the first one behind it.
  void Insert(std::shared_ptr<RegionInfo> region, Ordered::const_iterator next);
  // Puts `region` in the place of `*stored`, which has the same id and range.
  void Replace(std::shared_ptr<RegionInfo>* stored, std::shared_ptr<RegionInfo> region);
  size_t SeamsAt(Ordered::const_iterator it) const;
  Store& StoreOf(uint64_t id);
  // These add (`sign` +1) or take away (-1) a region.
  void Index(const RegionInfo& region, int sign);
  void AddSizes(const RegionInfo& region, int sign);
  void Count(const RegionInfo& region, int sign);

  Ordered by_key_;
  absl::flat_hash_map<uint64_t, std::shared_ptr<RegionInfo>> by_id_;
  absl::flat_hash_map<uint64_t, std::unique_ptr<Store>> by_store_;
  std::vector<uint64_t> store_ids_;  // The keys of `by_store_`.
  RegionCounts counts_;
  std::vector<const StoreFacts*> peer_stores_;  // Count's buffer.
  // Keys at which one region ends and the next starts, plus the covered ends of the key space.
  size_t seams_ = 0;
  uint64_t total_size_mib_ = 0;
  size_t reported_ = 0;
  size_t raw_boundaries_ = 0;
};

}  // namespace tikv::pd
