// The JSON documents that the page shows.  static/api.js lists their fields.
#pragma once

#include "pd/cluster/cluster.h"
#include "pd/service/http/api.h"

namespace tikv::pd::dashboard {

// Stores, their progress, the oldest operators and the counts of regions.  Visits no region.
Json OverviewJson(Cluster& cluster);

// The map of the regions that intersect `range`.  Visits all of them, so it must not run on an I/O
// thread.  It holds a lock only for one page of regions, or one store's hot regions, at a time.
Json KeyMapJson(Cluster& cluster, const KeyRange& range);

}  // namespace tikv::pd::dashboard
