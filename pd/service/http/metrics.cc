// PD's metrics, by the names that dashboards and alerts know.
#include "lib/metrics/metrics.h"

#include <algorithm>
#include <map>

#include "pd/core/region_health.h"
#include "pd/gc/overdue.h"
#include "pd/schedule/filter.h"
#include "pd/service/http/api.h"

namespace tikv::pd {
namespace {

struct ClusterSums {
  double capacity = 0, used = 0;
  std::map<std::string, double> counts;
};

ClusterSums Sum(const ClusterState& s, const ClusterView& v) {
  ClusterSums out;
  for (const char* name :
       {"store_up_count", "store_disconnected_count", "store_slow_count", "store_down_count",
        "store_unhealth_count", "store_offline_count", "store_tombstone_count",
        "store_low_space_count", "store_preparing_count", "store_serving_count",
        "store_removing_count", "store_removed_count"}) {
    out.counts[name] = 0;
  }
  const auto& c = s.config.schedule();
  for (const auto& [id, store] : s.stores.all()) {
    const std::string_view state = store.StateName(v.now_ms, c.max_store_down_ms);
    if (state == "Up") ++out.counts["store_up_count"];
    if (state == "Disconnected") ++out.counts["store_disconnected_count"];
    if (state == "Down") ++out.counts["store_down_count"];
    if (state == "Offline") ++out.counts["store_offline_count"];
    if (state == "Tombstone") ++out.counts["store_tombstone_count"];
    std::string node = metapb::NodeState_Name(store.meta.node_state());
    node[0] = static_cast<char>(node[0] + ('a' - 'A'));
    ++out.counts["store_" + node + "_count"];
    if (store.removed()) continue;
    if (store.silent_ms(v.now_ms) > kUnhealthyMs) ++out.counts["store_unhealth_count"];
    if (store.slow_evicted) ++out.counts["store_slow_count"];
    if (store.LowSpace(c.low_space_ratio, s.regions.size())) ++out.counts["store_low_space_count"];
    out.capacity += static_cast<double>(store.stats.capacity());
    out.used += static_cast<double>(store.stats.used_size());
  }
  return out;
}

void CollectStores(const ClusterState& s, const ClusterView& v, metrics::Samples* out) {
  constexpr char kName[] = "pd_scheduler_store_status", kHelp[] = "Status of each store.";
  for (const auto& [id, store] : s.stores.all()) {
    if (store.removed()) continue;
    const StoreRegions& held = s.regions.OfStore(store.id());
    const std::string address = store.meta.address(), number = std::to_string(id);
    auto gauge = [&](const char* type, double value) {
      out->AddGauge(kName, kHelp, {{"address", address}, {"store", number}, {"type", type}}, value);
    };
    gauge("leader_count", static_cast<double>(held.leaders.size()));
    gauge("region_count", static_cast<double>(held.region_count()));
    gauge("leader_size", static_cast<double>(held.leader_size_mib));
    gauge("region_size", static_cast<double>(held.region_size_mib));
    gauge("leader_score", LeaderScore(v, store, 0));
    gauge("region_score", RegionScore(v, store, 0));
    gauge("store_available", static_cast<double>(store.stats.available()));
    gauge("store_used", static_cast<double>(store.stats.used_size()));
    gauge("store_capacity", static_cast<double>(store.stats.capacity()));
    const pdpb::StoreStats& st = store.stats;
    const auto begin = st.interval().start_timestamp(), end = st.interval().end_timestamp();
    if (end <= begin) continue;
    const auto rate = [&](const char* type, uint64_t n) {
      gauge(type, static_cast<double>(n) / static_cast<double>(end - begin));
    };
    rate("store_write_rate_bytes", st.bytes_written());
    rate("store_write_rate_keys", st.keys_written());
    rate("store_read_rate_bytes", st.bytes_read());
    rate("store_read_rate_keys", st.keys_read());
  }
}

void CollectHotCache(StoreId store, const char* type, LoadKind kind, size_t regions,
                     metrics::Samples* out) {
  const auto gauge = [&](const char* name, double value) {
    out->AddGauge("pd_hotcache_status", "Hot peers and their load.",
                  {{"name", name}, {"store", fmt::format("store-{}", store.value)}, {"type", type}},
                  value);
  };
  gauge("total_length", static_cast<double>(regions));
  gauge("byte-rate-threshold", static_cast<double>(HotFloor({kind, LoadDimension::kByte})));
}

// A rate of leaders, by its names in pd_hotspot_status and pd_scheduler_hot_peers_summary.
struct ShownRate {
  LoadMeasure measure;
  const char* of_store;
  const char* of_mean;
};
constexpr ShownRate kShownRates[] = {
    {{LoadKind::kWriteLeader, LoadDimension::kByte},
     "total_write_bytes_as_leader",
     "exp-byte-rate-write-leader"},
    {{LoadKind::kWriteLeader, LoadDimension::kKey},
     "total_write_keys_as_leader",
     "exp-key-rate-write-leader"},
    {{LoadKind::kWriteLeader, LoadDimension::kQuery},
     "total_write_query_as_leader",
     "exp-query-rate-write-leader"},
    {{LoadKind::kReadLeader, LoadDimension::kByte},
     "total_read_bytes_as_leader",
     "exp-byte-rate-read-leader"},
    {{LoadKind::kReadLeader, LoadDimension::kKey},
     "total_read_keys_as_leader",
     "exp-key-rate-read-leader"},
    {{LoadKind::kReadLeader, LoadDimension::kQuery},
     "total_read_query_as_leader",
     "exp-query-rate-read-leader"},
};

// Takes time in proportion to the stores.
void CollectHotspots(const ClusterState& state, metrics::Samples* out) {
  LoadRates total;
  for (const auto& [id, store] : state.stores.all()) {
    if (store.removed()) continue;
    const StoreLoad& carried = state.hot.Of(store.id());
    CollectHotCache(store.id(), "write", LoadKind::kWritePeer, carried.write_hot_peers, out);
    CollectHotCache(store.id(), "read", LoadKind::kReadLeader, carried.read_hot_leaders, out);
    LoadRates load = carried.hot;
    load.AddLeader(carried.rest, 1);
    total.AddLeader(load, 1);
    for (const ShownRate& rate : kShownRates) {
      out->AddGauge("pd_hotspot_status", "Traffic of each store.",
                    {{"address", store.meta.address()},
                     {"store", std::to_string(id)},
                     {"type", rate.of_store}},
                    static_cast<double>(load[rate.measure]));
    }
  }
  const size_t stores = state.stores.up_count();
  if (stores == 0) return;
  for (const ShownRate& rate : kShownRates) {
    out->AddGauge("pd_scheduler_hot_peers_summary", "Traffic of an average store.",
                  {{"type", rate.of_mean}, {"store", "tikv"}},
                  static_cast<double>(total[rate.measure]) / static_cast<double>(stores));
  }
}

// What the configuration allows, by the names that dashboards read.
void CollectConfig(const ClusterState& s, const ClusterView& v, metrics::Samples* out) {
  const ScheduleConfig& c = s.config.schedule();
  auto status = [&](const char* type, double value) {
    out->AddGauge("pd_config_status", "Numeric configuration values.", {{"type", type}}, value);
  };
  status("max-replicas", static_cast<double>(s.config.replication().max_replicas));
  status("placement-rules-enabled", s.config.replication().placement_rules);
  status("leader-schedule-limit", static_cast<double>(c.leader_schedule_limit));
  status("region-schedule-limit", static_cast<double>(c.region_schedule_limit));
  status("replica-schedule-limit", static_cast<double>(c.replica_schedule_limit));
  status("merge-schedule-limit", static_cast<double>(c.merge_schedule_limit));
  status("max-merge-region-size", static_cast<double>(c.max_merge_region_size));
  status("max-merge-region-keys", static_cast<double>(c.max_merge_region_keys));
  status("max-snapshot-count", static_cast<double>(c.max_snapshot_count));
  status("max-pending-peer-count", static_cast<double>(c.max_pending_peer_count));
  status("low-space-ratio", c.low_space_ratio);
  status("high-space-ratio", c.high_space_ratio);
  status("tolerant-size-ratio", c.tolerant_size_ratio);
  status("make-up-replica-enabled", c.make_up);
  status("remove-down-replica-enabled", c.remove_down);
  status("replace-offline-replica-enabled", c.replace_offline);
  status("remove-extra-replica-enabled", c.remove_extra);
  status("location-replacement-enabled", c.location_replacement);
  for (const auto& [type, count] : {std::pair("rule_count", s.rules.rule_count()),
                                    std::pair("group_count", s.rules.groups().size())}) {
    out->AddGauge("pd_rule_manager_status", "Placement rules.", {{"type", type}},
                  static_cast<double>(count));
  }
  out->AddGauge("pd_scheduling_allowance_status", "Whether PD may schedule.",
                {{"kind", "halt-scheduling"}}, c.halted);
  out->AddGauge("pd_cluster_metadata", "Cluster identity.",
                {{"type", "cluster" + std::to_string(s.meta.id())}}, 1);
  for (const auto& [id, store] : s.stores.all()) {
    if (store.removed()) continue;
    for (const auto& [type, work] :
         {std::pair("add-peer", StoreWork::kAdd), std::pair("remove-peer", StoreWork::kRemove)}) {
      out->AddGauge("pd_cluster_store_limit", "Store limits, in peers per minute.",
                    {{"store", std::to_string(id)}, {"type", type}},
                    ReplicasPerMinute(v, store, work));
    }
    for (const std::string& label : s.config.replication().location_labels) {
      const std::string_view value = store.Label(label);
      if (value.empty()) continue;
      const std::string name = fmt::format("{}:{}", label, value);
      out->AddGauge("pd_cluster_placement_status", "Stores by location.",
                    {{"type", label}, {"name", name}, {"store", std::to_string(id)}}, 1);
    }
  }
}

// By the first label in which a region's replicas all differ; "none" when they share everything.
void CollectIsolation(const ClusterState& s, metrics::Samples* out) {
  const auto& labels = s.config.replication().location_labels;
  std::map<std::string, double> counts;
  auto others = static_cast<double>(s.regions.size());
  for (size_t i = 0; i < labels.size(); ++i) {
    const auto isolated = static_cast<double>(s.regions.counts().levels.at(i).isolated);
    counts[labels[i]] += isolated;
    others -= isolated;
  }
  counts["none"] += others;
  for (const auto& [type, n] : counts) {
    out->AddGauge("pd_regions_label_level", "Regions, by the isolation level of their replicas.",
                  {{"type", type}}, n);
  }
}

void CollectProgress(const ClusterState& s, metrics::Samples* out) {
  for (const auto& [id, history] : s.progress.all()) {
    const StoreInfo* store = s.stores.Find(StoreId(id));
    if (store == nullptr) continue;
    const Progress p = history.Now();
    const std::string number = std::to_string(id);
    auto gauge = [&](const char* name, double value) {
      out->AddGauge(name, "Progress of filling, draining or repairing a store.",
                    {{"address", store->meta.address()},
                     {"store", number},
                     {"action", std::string(p.action)}},
                    value);
    };
    gauge("pd_cluster_progress", p.done);
    gauge("pd_cluster_speed", p.mib_per_second);
    gauge("pd_cluster_eta", p.left_seconds);
  }
}

void CollectRegions(const ClusterState& s, metrics::Samples* out) {
  const RegionCounts& counts = s.regions.counts();
  const uint64_t wanted = s.config.replication().max_replicas;
  auto status = [&](const char* type, uint64_t value) {
    out->AddGauge("pd_regions_status", "Regions, by health status.", {{"type", type}},
                  static_cast<double>(value));
  };
  const bool by_rules = s.rules.customized();
  status("miss-peer-region-count",
         by_rules ? s.patrol.missing_peers().size() : counts.non_learners.Below(wanted));
  status("extra-peer-region-count",
         by_rules ? s.patrol.extra_peers().size() : counts.non_learners.Above(wanted));
  status("down-peer-region-count", counts.with_down_peer);
  status("pending-peer-region-count", counts.with_pending_peer);
  status("learner-peer-region-count", counts.with_learner);
  status("empty-region-count", counts.sizes_mib.AtMost(1));
  status("offline-peer-region-count", counts.with_offline_peer);
  status("oversized-region-count", counts.sizes_mib.Above(kOversizedMib));
  status("undersized-region-count",
         counts.sizes_mib.AtMost(s.config.schedule().max_merge_region_size));
  status("witness-leader-region-count", 0);
  out->AddGauge("pd_cluster_status", "Status of the cluster.",
                {{"type", "leader_count"}, {"engine", "tikv"}, {"store", ""}},
                static_cast<double>(counts.with_leader));
}

void CollectRegionHealth(const RegionHealth& health, metrics::Samples* out) {
  out->AddGauge("pd_regions_without_quorum",
                "Regions without a majority of voters on stores that send heartbeats.", {},
                static_cast<double>(health.without_quorum));
  for (const auto& [label, regions] : health.colocated_by_label) {
    out->AddGauge("pd_regions_colocated",
                  "Regions with a majority of voters on stores that share a value of this label.",
                  {{"label", label}}, static_cast<double>(regions));
  }
}

void CollectLabelRules(const LabelTable& labels, metrics::Samples* out) {
  const std::vector<const RegionLabelRule*> rules = labels.All();
  size_t ranges = 0;
  for (const RegionLabelRule* rule : rules) ranges += rule->ranges.size();
  for (const auto& [type, count] :
       {std::pair("rule_count", rules.size()), std::pair("range_count", ranges)}) {
    out->AddGauge("pd_region_label_status", "Region label rules.", {{"type", type}},
                  static_cast<double>(count));
  }
}

void CollectReplicationMode(const ClusterState& s, metrics::Samples* out) {
  const std::map<std::string_view, double> numbers = {
      {"", 0}, {"sync", 1}, {"async", 3}, {"sync_recover", 4}};
  out->AddGauge("pd_replication_dr_state",
                "State of dr-auto-sync. 0: off, 1: sync, 3: async, 4: sync_recover.", {},
                numbers.at(s.dr.state()));
  out->AddGauge("pd_replication_dr_state_id", "Rises with every change of that state.", {},
                static_cast<double>(s.dr.state_id()));
  out->AddGauge("pd_replication_dr_recovered_region", "Regions that both sites have.", {},
                static_cast<double>(s.dr.SyncedRegions(s.regions)));
  out->AddGauge("pd_replication_dr_recover_progress", "Their share of all regions.", {},
                s.dr.Progress(s.regions));
}

void CollectSchedulers(const ClusterState& s, const ClusterView& v, metrics::Samples* out) {
  for (const SchedulerEntry& e : s.schedulers) {
    out->AddGauge("pd_scheduler_status", "Whether a scheduler may run.",
                  {{"kind", e.scheduler->name()}, {"type", "allow"}},
                  s.prepared && !e.Paused(v.now_ms) ? 1 : 0);
    if (e.scheduler->type() != "evict-slow-store") continue;
    for (StoreId store : e.scheduler->Stores()) {
      out->AddGauge("pd_scheduler_evicted_slow_store_status",
                    "Stores whose leaders were evicted because their disk is slow.",
                    {{"store", std::to_string(store.value)}, {"slow_type", "disk"}}, 1);
    }
  }
}

// What operators under way will change, as balancing sees it: as a source a store counts what will
// leave it, as a target what will come.
void CollectInfluence(const ClusterState& s, metrics::Samples* out) {
  for (const auto& [id, store] : s.stores.all()) {
    const Influence& under_way = s.operators.Of(store.id());
    const auto gauge = [&, id = id](const char* scheduler, const char* type, int64_t value) {
      out->AddGauge("pd_scheduler_op_influence", "Expected effect of running operators.",
                    {{"scheduler", scheduler}, {"store", std::to_string(id)}, {"type", type}},
                    static_cast<double>(value));
    };
    for (const auto& [scheduler, value] :
         {std::pair("balance-leader-scheduler", under_way.leaders),
          std::pair("balance-region-scheduler", under_way.region_size_mib)}) {
      gauge(scheduler, "source", std::min<int64_t>(0, value));
      gauge(scheduler, "target", std::max<int64_t>(0, value));
    }
  }
}

void CollectTenant(const GrantStatus& tenant, metrics::Samples* out) {
  const std::string& name = tenant.grant->name();
  const auto gauge = [&](const char* metric, const char* help, uint64_t value) {
    out->AddGauge(metric, help, {{"tenant", name}}, static_cast<double>(value));
  };
  const auto counter = [&](const char* metric, const char* help, auto value) {
    out->AddCounter(metric, help, {{"tenant", name}}, static_cast<double>(value));
  };
  const TenantTraffic& traffic = tenant.traffic;
  gauge("pd_tenant_storage_bytes", "Estimated size of one replica.", tenant.storage.bytes);
  gauge("pd_tenant_storage_quota_bytes", "Storage quota; 0: none.", tenant.grant->quota_bytes());
  gauge("pd_tenant_rate_limit", "Request units allowed per second; 0: any.", tenant.grant->rate());
  counter("pd_tenant_request_units_total", "Request units used on stores.", traffic.units);
  counter("pd_tenant_requests_total", "Requests to stores.", traffic.requests);
  counter("pd_tenant_delayed_total", "Requests that waited for the rate.", traffic.delayed);
  for (const auto& [reason, count] : {std::pair("rights", traffic.refused_for_rights),
                                      std::pair("rate", traffic.refused_for_rate),
                                      std::pair("quota", traffic.refused_for_quota)}) {
    out->AddCounter("pd_tenant_refusals_total", "Requests that were refused, or would have been.",
                    {{"tenant", name}, {"reason", reason}}, static_cast<double>(count));
  }
}

void CollectLeader(Cluster* cluster, metrics::Samples* out) {
  const AccessStatus tenants = cluster->tenants().Status();
  for (const GrantStatus& entry : tenants.grants) {
    if (entry.grant->role() == Grant::TENANT) CollectTenant(entry, out);
  }
  cluster->ReadCounts([&](const ClusterState& s, const ClusterView& v) {
    const ClusterSums sums = Sum(s, v);
    auto status = [&](const std::string& type, double value) {
      out->AddGauge("pd_cluster_status", "Status of the cluster.",
                    {{"type", type}, {"engine", "tikv"}, {"store", ""}}, value);
    };
    for (const auto& [type, value] : sums.counts) status(type, value);
    status("region_count", static_cast<double>(s.regions.size()));
    status("storage_capacity", sums.capacity);
    status("storage_size", sums.used);
    CollectStores(s, v, out);
    CollectHotspots(s, out);
    CollectProgress(s, out);
    CollectConfig(s, v, out);
    CollectRegionHealth(SummarizeHealth(s.regions, s.config.replication().location_labels), out);
    CollectIsolation(s, out);
    CollectRegions(s, out);
    CollectReplicationMode(s, out);
    CollectLabelRules(s.labels, out);
    std::map<std::string, double> operators;
    for (const auto& [id, op] : s.operators.running()) ++operators[op.desc];
    for (const auto& [type, n] : operators) {
      out->AddGauge("pd_schedule_operators_running", "Running operators.", {{"type", type}}, n);
    }
    CollectSchedulers(s, v, out);
    CollectInfluence(s, out);
  });
}

}  // namespace

void RegisterMetrics(Cluster* cluster, metrics::Registry* registry) {
  registry->AddCollector([cluster](metrics::Samples* out) {
    const bool leads = cluster->serving();
    out->AddGauge("etcd_server_is_leader", "Whether this member is the leader.", {}, leads ? 1 : 0);
    out->AddGauge("service_member_role", "1: leader, 0: follower.", {{"service", "PD"}},
                  leads ? 1 : 0);
    out->AddGauge("pd_cluster_id", "The cluster's id.", {{"type", "cluster"}},
                  static_cast<double>(cluster->cluster_id()));
    if (const RegionCache* cache = cluster->regions().cache()) {
      out->AddGauge("pd_region_cache_unflushed",
                    "Changed regions that are not yet on this member's disk.", {},
                    static_cast<double>(cache->unflushed()));
    }
    if (leads) CollectLeader(cluster, out);
  });
  registry->AddCollector(
      [gc = GcOverdue(cluster)](metrics::Samples* out) mutable { gc.Collect(out); });
}

}  // namespace tikv::pd
