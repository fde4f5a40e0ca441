// The metrics of hot regions. Their routes are registered like the others; see api.h.
#pragma once

#include "lib/metrics/metrics.h"
#include "pd/cluster/state.h"

namespace tikv::pd {

// Takes time in proportion to the stores.
void CollectHotspots(const ClusterState& state, metrics::Samples* out);

}  // namespace tikv::pd
