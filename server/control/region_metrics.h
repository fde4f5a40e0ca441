// The regions' figures under the names of TiKV's dashboards.
#pragma once

#include "lib/metrics/metrics.h"

namespace tikv::server {

struct RaftStoreStats;

// For Registry::AddCollector.  It reads `stats` whenever it is called.
metrics::Registry::Collect RegionCollector(const RaftStoreStats* stats,
                                           metrics::Registry* registry);

}  // namespace tikv::server
