// Whether the cluster meets its placement rules, and where it does not.
#pragma once

#include <string>
#include <vector>

#include "pd/cluster/state.h"
#include "pd/schedule/feasibility.h"

namespace tikv::pd {

// A plain value that needs no lock.
struct PlacementStatus {
  // A region with the most serious of its violations.
  struct Region {
    RegionId id;
    std::string group, rule, reason;
  };

  // Some region has not reported, or has not been checked since rules or labels last changed.
  bool checking = false;
  bool satisfied = false;  // Never while `checking`.
  size_t violating_regions = 0;
  size_t regions_missing_voters = 0;
  std::vector<UnsatisfiableRule> unsatisfiable_rules;
  std::vector<Region> regions;  // By id.
};

// Visits and lists at most `max_regions` regions, and lists at most 1,000 rules.
PlacementStatus ReadPlacementStatus(const ClusterState& state, const ClusterView& view,
                                    size_t max_regions);

}  // namespace tikv::pd
