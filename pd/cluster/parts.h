// ClusterParts: the classes that own the leader's state, wired together.
#pragma once

#include "pd/cluster/key_kind_registry.h"
#include "pd/cluster/keyspace_registry.h"
#include "pd/cluster/label_registry.h"
#include "pd/cluster/recovery_runner.h"
#include "pd/cluster/scheduler_registry.h"
#include "pd/cluster/traffic_meter.h"

namespace tikv::pd {

// A part reads all state through ClusterState, but changes only its own, and calls only the parts
// above it.  Flows that cross all of them (loading, bootstrap, heartbeats, the scheduling loop) get
// this struct, and own none of the state.
struct ClusterParts {
  // See Leadership and RegionRegistry for the arguments.
  ClusterParts(const Host& host, std::unique_ptr<RegionCache> region_cache,
               std::function<void()> on_failed_write);

  const std::unique_ptr<RegionCache> cache;  // May be null.
  Leadership leader;
  IdSequence ids{&leader};
  Markers markers{&leader};
  FormatTracker format{&leader};
  ReplicationMode mode{&leader};
  SafePointRegistry safe_points{&leader};
  RegionRegistry regions{&leader, &ids, cache.get()};
  OperatorDispatcher dispatcher{&leader, &ids};
  Checkers checkers{&leader, &dispatcher};
  RuleRegistry rules{&leader, &checkers};
  LabelRegistry labels{&leader, &checkers};
  Enforcement enforcement{&leader};
  StorageMeter storage{&leader, &enforcement};
  TrafficMeter traffic{&leader};
  AccessRegistry access{&leader, &checkers, &enforcement, &storage};
  KeyspaceRegistry keyspaces{&leader, &markers, &checkers, &safe_points, &enforcement, &access};
  KeyKindRegistry key_kinds{&leader, &markers, &checkers, &rules, &labels, &access};
  Settings settings{&leader, &checkers, &rules, &mode};
  StoreRegistry stores{&leader, &regions, &dispatcher, &checkers, &settings, &mode, &format};
  SchedulerRegistry schedulers{&leader, &dispatcher, &settings, &stores};
  RecoveryRunner recovery{&leader, &dispatcher, &checkers, &regions, &stores};

 private:
  ClusterState Describe(const LockedState& lock) const;

  const ClusterState state_;
};

}  // namespace tikv::pd
