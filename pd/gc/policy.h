// What built-in garbage collection does for a scope, and when.
#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <string>
#include <vector>

#include "pd/cluster/cluster.h"
#include "pd/core/gc_config.h"

namespace tikv::pd {

// A keyspace's own lifetime, or else gc.lifetime.  0: runs start only on request.
int64_t LifetimeMs(const GcScope& scope, const GcConfig& config);

// The timestamp `ms` before `ts`; 0 if that is before 1970.
uint64_t TimestampBefore(uint64_t ts, int64_t ms);

// Whether a run should start now.
bool IsRunDue(const GcScope& scope, const GcConfig& config, int64_t now_ms);

// The plain keys that transactions of the scope can lock, in order.  Without API V2 stores do not
// tell keyspaces apart, so the unified scope has all keys.
std::vector<KeyRange> TransactionalRanges(const ClusterState& cluster, uint32_t scope);

// The etcd key that shows that a TiDB uses the scope; "" if none does.  Only TiDB knows how long
// its tables keep versions, so PD leaves such a scope alone, also while TiDB is down.  Takes the
// cluster's lock.
absl::StatusOr<std::string> FindTidbMark(Cluster* cluster, uint32_t scope);

}  // namespace tikv::pd
