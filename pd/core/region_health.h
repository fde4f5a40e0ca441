// Which regions have lost their quorum, and which would lose it with a single host or zone.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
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
  // Regions without a majority of voters on stores that send heartbeats.
  uint64_t without_quorum = 0;
  // Of any region; 0 without regions. Below max-replicas, replicas are still being added.
  uint64_t fewest_voters = 0;
  std::vector<Colocated> colocated;  // The largest entries, in descending order.
  // For every location label, the regions that are colocated on any of its values.
  std::map<std::string, uint64_t> colocated_by_label;
};

// Keeps the summary. It is computed from the regions' voter sets, only when those, the labels or
// the set of live stores have changed, and at most once a second. Not thread-safe.
class RegionHealthCache {
 public:
  // `regions` must be the same table in every call. `leader_since_ms` is when this PD began to
  // lead: stores need a moment to find it, and meanwhile count as live unless their saved
  // heartbeat shows that they were silent before.
  const RegionHealth& Get(const RegionTable& regions, const StoreTable& stores,
                          const std::vector<std::string>& location_labels, int64_t now_ms,
                          int64_t leader_since_ms);

  // How often the summary was computed.
  uint64_t computations() const { return computations_; }

 private:
  // Everything that the summary depends on.
  struct Inputs {
    uint64_t voters_version = 0;
    std::vector<uint64_t> live_stores;  // Sorted.
    // Label, then store, then its value. Stores without the label are left out.
    std::map<std::string, std::map<uint64_t, std::string>> locations;
    bool operator==(const Inputs&) const = default;
  };

  void Compute(const VoterSets& voters, const Inputs& inputs);

  std::optional<Inputs> inputs_;
  int64_t computed_ms_ = 0;
  uint64_t computations_ = 0;
  RegionHealth health_;
};

}  // namespace tikv::pd
