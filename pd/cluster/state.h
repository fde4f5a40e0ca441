// ClusterState: a read-only view of everything that the PD leader knows.
#pragma once

#include <experimental/propagate_const>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "pd/cluster/dr_auto_sync.h"
#include "pd/cluster/gc_scopes.h"
#include "pd/cluster/progress.h"
#include "pd/core/config.h"
#include "pd/core/grant_table.h"
#include "pd/core/keyspace.h"
#include "pd/core/label_table.h"
#include "pd/core/min_resolved_ts.h"
#include "pd/core/region_table.h"
#include "pd/core/rule_table.h"
#include "pd/core/store.h"
#include "pd/recovery/unsafe_recovery.h"
#include "pd/schedule/checker.h"
#include "pd/schedule/controller.h"
#include "pd/schedule/hot_statistics.h"
#include "pd/schedule/patrol.h"
#include "pd/schedule/scheduler.h"
#include "proto/metapb.pb.h"

namespace tikv::pd {

// Set for good once a store has said that it uses API V2.
inline constexpr char kApiV2Marker[] = "api-v2";
// Followed by the name of a kind of keys that the cluster holds (protocol/key_kinds.h).
inline constexpr char kKeyKindMarker[] = "holds-";

// A scheduler, and when it runs next.
struct SchedulerEntry {
  std::experimental::propagate_const<std::unique_ptr<Scheduler>> scheduler;
  int64_t paused_at_ms = 0, paused_until_ms = 0;
  int64_t next_run_ms = 0, interval_ms = 0;
  bool found_work = false;  // At its last run.

  bool Paused(int64_t now_ms) const { return paused_until_ms > now_ms; }
};

// Valid under the cluster's lock.  Each member belongs to the class named above it, and changes
// only through it.
struct ClusterState {
  // Leadership:
  const int64_t& leader_since_ms;
  // Settings:
  const Config& config;
  const bool& bootstrapped;
  const metapb::Cluster& meta;
  const int64_t& bootstrap_time_s;
  // Markers:
  const std::set<std::string>& markers;
  const uint64_t& external_ts;
  // FormatTracker; 0 until a format is recorded:
  const int& format;
  // StoreRegistry:
  const StoreTable& stores;
  const StoreProgress& progress;
  const MinResolvedTs& min_resolved_ts;
  // RegionRegistry:
  const RegionTable& regions;
  const HotStatistics& hot;
  const bool& loading;   // Saved regions are still being read.
  const bool& prepared;  // Enough regions have reported for scheduling to start.
  // RuleRegistry, LabelRegistry, KeyspaceRegistry and SafePointRegistry:
  const RuleTable& rules;
  const LabelTable& labels;
  const KeyspaceTable& keyspaces;
  const GcScopes& gc;
  // AccessRegistry:
  const GrantTable& access;
  // OperatorDispatcher, Checkers and SchedulerRegistry:
  const OperatorController& operators;
  const RegionChecker& checker;
  const Patrol& patrol;
  const std::vector<SchedulerEntry>& schedulers;
  // ReplicationMode and RecoveryRunner:
  const DrAutoSync& dr;
  const UnsafeRecovery& recovery;

  bool api_v2() const { return markers.contains(kApiV2Marker); }
  // Bits of protocol::KeyKind.
  uint32_t key_kinds() const;
  // Whether transactional clients must be able to decode all region boundaries.
  bool decodable() const;
  int usable_format() const { return stores.UsableFormat(format); }
  bool halted() const { return config.schedule().halted || recovery.halts_scheduling(); }
  const SchedulerEntry* FindScheduler(std::string_view name) const;
  // Two regions, or one that is fully replicated.
  bool Initialized() const;
  // The GC safe point for callers that know only one, as stores of format 1 do.  They would apply
  // it to every keyspace, so while such a store is registered it is the lowest of all scopes.
  uint64_t SingleGcSafePoint() const;
  DrAutoSync::View DrView(int64_t now_ms) const {
    return {config.dr(), stores, regions, now_ms, leader_since_ms, format};
  }
};

// Brings the counts of `regions` up to date with the stores and the configuration.
void RefreshCounts(const StoreTable& stores, const Config& config, int64_t now_ms,
                   int64_t leader_since_ms, RegionTable* regions);

}  // namespace tikv::pd
