// Counts over all regions that are kept up to date region by region.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "pd/core/region.h"

namespace tikv::pd {

// Regions that are twice the size at which stores split by themselves count as oversized.
inline constexpr uint64_t kOversizedMib = 2 * 256;

// How many regions have each value of some measure.  Not thread-safe.
class Tally {
 public:
  // `sign` is +1 or -1.  REQUIRES: a value that is taken away was added.
  void Add(uint64_t value, int sign);
  // Both take time in proportion to the number of distinct values that they count.
  uint64_t AtMost(uint64_t value) const;
  uint64_t Above(uint64_t value) const;
  uint64_t Below(uint64_t value) const { return value == 0 ? 0 : AtMost(value - 1); }
  uint64_t Equal(uint64_t value) const { return counts_.contains(value) ? counts_.at(value) : 0; }
  // 0 when there is no region.
  uint64_t Smallest() const { return counts_.empty() ? 0 : counts_.begin()->first; }
  bool operator==(const Tally&) const = default;

 private:
  std::map<uint64_t, uint64_t> counts_;  // No entry is 0.
};

// The data centers of the replication mode dr-auto-sync.
enum class Site : uint8_t { kNone, kPrimary, kDr };

// What the counts need to know of a store.  The default describes a store that PD does not know.
struct StoreFacts {
  bool up = false;    // Neither being removed nor a tombstone.
  bool live = false;  // Sends heartbeats.
  bool down = false;  // Has been silent for so long that its peers count as down.
  // Its value for each location label, "" where it has none.
  std::vector<std::string> location;
  Site site = Site::kNone;
  bool timed_out = false;  // In dr-auto-sync: silent for wait-store-timeout.

  bool operator==(const StoreFacts&) const = default;
};

// The regions that are in each notable condition.  Not thread-safe.
struct RegionCounts {
  // Adds (`sign` +1) or takes away (-1) one region.  `stores` has the facts of each peer's store,
  // in the order of the peers.  REQUIRES: a region is taken away as it was added.
  void Add(const RegionInfo& region, const std::vector<const StoreFacts*>& stores, int sign);
  bool operator==(const RegionCounts&) const = default;

  // The counts that depend on one location label.
  struct Level {
    // Regions for which this is the first label in which all replicas differ.
    uint64_t isolated = 0;
    // Regions with at least two voters, a majority of which share a value of the label.  A joint
    // configuration counts if either of its voter sets does.
    uint64_t colocated = 0;
    std::map<std::string, uint64_t, std::less<>> colocated_on;  // By value; no entry is 0.

    bool operator==(const Level&) const = default;
  };

  Tally voters;        // Of the coming configuration.
  Tally non_learners;  // The same, plus voters that are being demoted.
  Tally sizes_mib;
  uint64_t with_leader = 0, with_learner = 0, with_pending_peer = 0;
  uint64_t with_down_peer = 0;     // Reported by the leader, or on a store that is down.
  uint64_t with_offline_peer = 0;  // On a store that is not up.
  uint64_t without_quorum = 0;     // No majority of voters is on live stores.
  std::vector<Level> levels;       // One for each location label.

  uint64_t in_both_sites = 0;  // With a voter in each.  The rest counts only such regions.
  uint64_t site_lost = 0;      // All voters of one site have timed out, but a majority has not.
  Tally synced, stalled;       // By RegionReport's state ids.
};

}  // namespace tikv::pd
