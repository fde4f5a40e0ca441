// Everything the PD leader knows, as one plain value.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "pd/cluster/dr_auto_sync.h"
#include "pd/cluster/gc_state.h"
#include "pd/cluster/id_allocator.h"
#include "pd/cluster/progress.h"
#include "pd/core/config.h"
#include "pd/core/keyspace.h"
#include "pd/core/label_table.h"
#include "pd/core/merge_history.h"
#include "pd/core/min_resolved_ts.h"
#include "pd/core/region_health.h"
#include "pd/core/region_table.h"
#include "pd/core/rule_table.h"
#include "pd/core/store.h"
#include "pd/recovery/unsafe_recovery.h"
#include "pd/schedule/checker.h"
#include "pd/schedule/controller.h"
#include "pd/schedule/hot_statistics.h"
#include "pd/schedule/patrol.h"
#include "pd/schedule/scatter.h"
#include "pd/schedule/scheduler.h"
#include "proto/metapb.pb.h"

namespace tikv::pd {

// Set for good once a store has said that it uses API V2.
inline constexpr char kApiV2Marker[] = "api-v2";

// A scheduler with when it runs next.
struct SchedulerEntry {
  std::unique_ptr<Scheduler> scheduler;
  int64_t paused_at_ms = 0, paused_until_ms = 0;
  int64_t next_run_ms = 0, interval_ms = 0;
  bool found_work = false;  // At its last run.

  bool Paused(int64_t now_ms) const { return paused_until_ms > now_ms; }
};

// Filled from the metadata store when leadership begins.  Guarded by Cluster's lock.
struct ClusterState {
  bool bootstrapped = false;
  metapb::Cluster meta;
  int64_t bootstrap_time_s = 0;
  int format = 0;  // The cluster format (format.h); 0 until one is recorded.
  Config config;
  StoreTable stores;
  RegionTable regions;
  MergeHistory merges;
  HotStatistics hot;
  KeyspaceTable keyspaces;
  LabelTable labels;
  RuleTable rules;
  DrAutoSync dr;
  UnsafeRecovery recovery;
  OperatorController operators;
  RegionChecker checker{&operators};
  Patrol patrol;
  Scatterer scatterer;
  std::vector<SchedulerEntry> schedulers;
  IdAllocator ids;
  GcState gc;                               // The unified scope, with the global barriers.
  std::map<uint32_t, GcState> keyspace_gc;  // Has every keyspace with keyspace-level GC.
  std::map<uint32_t, GcRun> gc_runs;        // By scope.
  uint64_t history_start = 0;               // No safe point is lower; see StartHistoryAt.
  RemovalProgress removals;
  MinResolvedTs min_resolved_ts;
  uint64_t external_ts = 0;
  std::set<std::string> markers;  // "snapshot-recovering", "pitr-restore-mode", kApiV2Marker
  int64_t leader_since_ms = 0;
  int64_t last_first_report_ms = 0;  // When a region last reported for the first time.
  bool loading = false;              // Regions are still being read from the local cache.
  bool prepared = false;             // Regions enough have been reported to schedule.

  bool api_v2() const { return markers.contains(kApiV2Marker); }
  int usable_format() const { return stores.UsableFormat(format); }
  bool halted() const { return config.schedule().halted || recovery.halts_scheduling(); }
  SchedulerEntry* FindScheduler(std::string_view name);
  // Two regions, or one that is fully replicated.
  bool Initialized() const;
  // The counts of regions, after bringing them up to date with the stores and the configuration.
  const RegionCounts& Counts(int64_t now_ms);
  RegionHealth Health(int64_t now_ms);
  DrAutoSync::View DrView(int64_t now_ms) const {
    return {config.dr(), stores, regions, now_ms, leader_since_ms, format};
  }
};

}  // namespace tikv::pd
