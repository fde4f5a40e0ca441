// Checks that PD's picture of the regions only moves forward.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "e2e/sim/world/cluster.h"
#include "pd/core/region.h"

namespace tikv::sim {

// I15 for PD: within one term of its leader, no report replaces a newer one.  A new leader starts
// from its own cache, which may be older.
class PdRegionWatch {
 public:
  // Compares with the previous call.  "" if nothing went back, else what did.
  std::string Check(Cluster* cluster);

 private:
  uint64_t term_ = 0;
  std::vector<pd::RegionPtr> regions_;  // In key order.
};

}  // namespace tikv::sim
