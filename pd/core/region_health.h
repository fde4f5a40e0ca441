// Which regions have lost their quorum, and which would lose it with a single host or zone.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "pd/core/region_table.h"
#include "pd/core/store.h"

namespace tikv::pd {

// A summary of all regions.
struct RegionHealth {
  static constexpr size_t kMaxColocated = 20;

  // Regions with at least two voters, a majority of which is on stores with this label value.
  struct Colocated {
    std::string label, value;
    uint64_t regions = 0;
    bool operator==(const Colocated&) const = default;
  };

  uint64_t regions = 0;
  bool incomplete = false;  // Some keys are in no known region, as under a new leader.
  // Regions without a majority of voters on stores that send heartbeats.
  uint64_t without_quorum = 0;
  // Of any region; 0 without regions. Below max-replicas, replicas are still being added.
  uint64_t fewest_voters = 0;
  std::vector<Colocated> colocated;  // The largest entries, in descending order.
  // For every location label, the regions that are colocated on any of its values.
  std::map<std::string, uint64_t> colocated_by_label;
};

// What RegionTable::SetStores takes.  `leader_since_ms` is when this PD began to lead: stores need
// a moment to find it, and meanwhile count as live unless their saved heartbeat shows that they
// were silent before.
std::map<uint64_t, StoreFacts> DescribeStores(const StoreTable& stores,
                                              const std::vector<std::string>& location_labels,
                                              int64_t max_store_down_ms, int64_t now_ms,
                                              int64_t leader_since_ms);

// Reads the table's counts and visits no region.  REQUIRES: the table was last given stores that
// were described with these labels.
RegionHealth SummarizeHealth(const RegionTable& regions,
                             const std::vector<std::string>& location_labels);

}  // namespace tikv::pd
