// HotStatistics: the busiest regions, and the load that they put on each store.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "lib/base/strong_id.h"
#include "pd/core/region_table.h"
#include "pd/schedule/hot_load.h"
#include "proto/pdpb.pb.h"

namespace tikv::pd {

// A region whose reads or writes were above HotFloor in its leader's recent heartbeats.
struct HotRegion {
  RegionId id;
  StoreId leader;
  std::vector<StoreId> peers;       // The leader's store is among them.
  uint64_t version = 0;             // Of the key range that was measured.
  LoadRates load;                   // The median of `recent`, which hides a single burst.
  std::array<LoadRates, 3> recent;  // The latest first; `degree` of them are set.
  uint64_t degree = 0;              // Heartbeats that have measured it since it got hot or split.
  // Heartbeats since its leader or its peers changed.
  uint64_t rounds_in_place = UINT32_MAX;
  // Its leader's next heartbeat covers time in which another store led it.
  bool new_leader = false;
};

// What one store carries.
struct StoreLoad {
  LoadRates hot;   // The sum over its hot regions.
  LoadRates rest;  // The sum over the other regions that it leads, from its last heartbeat.
  std::set<RegionId> leaders, peers;                 // Its hot regions.
  size_t read_hot_leaders = 0, write_hot_peers = 0;  // How many of them IsHot by that kind.
  // It serves requests but does not say for which regions, as older versions do.
  bool unknown = false;
};

// The rate from which a region is hot.
int64_t HotFloor(LoadMeasure measure);
bool IsHot(const LoadRates& load, LoadKind kind);

// Stores list their busiest regions in their heartbeats (peer_stats), so an idle region costs
// nothing here. A region's load follows its leader and its peers as soon as they move: sums are
// right without waiting for the stores to measure again.
//
// Invariants: a store's `hot` is the sum of the loads of its `leaders` and `peers`, and every hot
// region is in the sets of exactly the stores that it names. Pure; not thread-safe.
class HotStatistics {
 public:
  // Regions beyond this many in one heartbeat are ignored.
  static constexpr int kMaxReportedRegions = 1000;

  // Takes time in proportion to the regions listed in this heartbeat and the last. An entry with
  // region id 0 is the sum of the regions that are not listed. Entries for regions that the store
  // does not lead are ignored, and so is a heartbeat whose interval is empty.
  void OnStoreHeartbeat(const pdpb::StoreStats& stats, const RegionTable& regions);
  // Call when the leader or the peers of a region have changed.
  void OnRegionChanged(const RegionInfo& region);

  // Null unless the region is hot.
  const HotRegion* Find(RegionId region) const;
  // An empty entry for a store that has reported nothing.
  const StoreLoad& Of(StoreId store) const;
  size_t size() const { return regions_.size(); }

 private:
  // False if the region is not hot, or no longer.
  bool Measure(const RegionInfo& region, const LoadRates& load);
  void Forget(RegionId region);
  void Count(const HotRegion& region);
  void Uncount(const HotRegion& region);

  std::map<RegionId, HotRegion> regions_;
  std::map<StoreId, StoreLoad> stores_;
};

}  // namespace tikv::pd
