#include "pd/dashboard/overview.h"

#include <algorithm>
#include <functional>
#include <tuple>

#include "lib/base/bytes.h"
#include "pd/core/grant_json.h"
#include "pd/dashboard/key_map.h"

namespace tikv::pd::dashboard {
namespace {

constexpr size_t kMaxOperators = 20;
constexpr size_t kMaxTenants = 20;
constexpr size_t kMaxStepText = 200;  // The text of a split has all its keys.

// JavaScript's numbers cannot hold every id.
std::string IdText(uint64_t id) { return std::to_string(id); }

Json ProgressJson(const Progress& progress) {
  return {{"action", progress.action},
          {"done", progress.done},
          {"left_seconds", progress.mib_per_second > 0 ? Json(progress.left_seconds) : Json()}};
}

Json StoreSummary(const ClusterState& state, const StoreInfo& store, const std::string& zone_label,
                  int64_t now_ms) {
  const auto& schedule = state.config.schedule();
  const StoreRegions& held = state.regions.OfStore(store.id());
  const std::optional<Progress> progress = state.progress.Of(store.id());
  Json labels = Json::array();
  for (const auto& label : store.meta.labels()) {
    if (label.key() != zone_label) labels.push_back(label.key() + "=" + label.value());
  }
  return {{"id", IdText(store.id().value)},
          {"address", store.meta.address()},
          {"zone", store.Label(zone_label)},
          {"labels", std::move(labels)},
          {"state", store.StateName(now_ms, schedule.max_store_down_ms)},
          {"capacity", store.stats.capacity()},
          {"available", std::min(store.stats.available(), store.stats.capacity())},
          {"low_space", store.LowSpace(schedule.low_space_ratio, state.regions.size())},
          {"leaders", held.leaders.size()},
          {"replicas", held.region_count()},
          {"removal", store.removing() ? ProgressJson(progress.value_or(Progress())) : Json()},
          {"progress", progress && !store.removing() ? ProgressJson(*progress) : Json()}};
}

Json OperatorsJson(const OperatorController& controller, int64_t now_ms) {
  std::vector<const Operator*> running;
  for (const auto& [region, op] : controller.running()) {
    if (!op.passive && !op.finished()) running.push_back(&op);
  }
  const size_t shown = std::min(running.size(), kMaxOperators);
  std::partial_sort(running.begin(), running.begin() + static_cast<ptrdiff_t>(shown), running.end(),
                    [](const Operator* a, const Operator* b) {
                      return std::pair(a->created_ms, a->region.value) <
                             std::pair(b->created_ms, b->region.value);
                    });
  Json oldest = Json::array();
  for (size_t i = 0; i < shown; ++i) {
    const Operator& op = *running[i];
    oldest.push_back({{"region", IdText(op.region.value)},
                      {"name", op.desc},
                      {"step", Describe(op.steps[op.current]).substr(0, kMaxStepText)},
                      {"steps_done", op.current},
                      {"steps", op.steps.size()},
                      {"age_seconds", (now_ms - op.created_ms) / 1000}});
  }
  return {{"count", running.size()}, {"oldest", std::move(oldest)}};
}

Json TenantSummary(const GrantStatus& tenant) {
  return {{"name", tenant.grant->name()},
          {"ready", tenant.ready},
          {"size", tenant.storage.bytes},
          {"quota", tenant.grant->quota_bytes()},
          {"over_quota", tenant.storage.level != QuotaLevel::kWithin},
          {"units_per_second", tenant.traffic.units_per_second},
          {"rate", tenant.grant->rate()},
          {"refused",
           {{"rights", tenant.traffic.refused_for_rights},
            {"rate", tenant.traffic.refused_for_rate},
            {"quota", tenant.traffic.refused_for_quota}}}};
}

Json TenantsJson(AccessStatus status) {
  std::vector<GrantStatus>& tenants = status.grants;
  std::erase_if(tenants, [](const GrantStatus& t) { return t.grant->role() != Grant::TENANT; });
  std::ranges::stable_sort(tenants, std::greater(), [](const GrantStatus& t) {
    return std::tuple(t.storage.level, t.traffic.refused() > 0, t.storage.bytes);
  });
  Json top = Json::array();
  for (size_t i = 0; i < std::min(tenants.size(), kMaxTenants); ++i)
    top.push_back(TenantSummary(tenants[i]));
  return {{"mode", AccessModeName(status.table->mode())},
          {"count", tenants.size()},
          {"top", std::move(top)}};
}

TrafficByRegion HotTraffic(Cluster& cluster, const std::vector<StoreId>& stores) {
  TrafficByRegion traffic;
  for (const StoreId store : stores) {
    cluster.Read([&](const ClusterState& state) {
      for (const RegionId region : state.hot.Of(store).leaders) {
        const LoadRates& load = state.hot.Find(region)->load;
        traffic[region.value] = {
            static_cast<double>(load[{LoadKind::kReadLeader, LoadDimension::kByte}]),
            static_cast<double>(load[{LoadKind::kWriteLeader, LoadDimension::kByte}])};
      }
    });
  }
  return traffic;
}

Json BucketJson(const Bucket& bucket) {
  return {{"start", Hex(bucket.start)},
          {"end", Hex(bucket.end)},
          {"first_region", IdText(bucket.first->id().value)},
          {"first_leader", IdText(bucket.first->leader.store_id())},
          {"regions", bucket.regions},
          {"unhealthy", bucket.unhealthy},
          {"size", bucket.size_bytes},
          {"read", bucket.traffic.read},
          {"written", bucket.traffic.written},
          {"leaders", bucket.leaders},
          {"replicas", bucket.replicas}};
}

}  // namespace

Json OverviewJson(Cluster& cluster) {
  const int64_t now_ms = cluster.NowMs();
  Json out = {{"cluster_id", IdText(cluster.cluster_id())},
              {"leader", cluster.host().meta->Self().name},
              {"version", cluster.host().own_version},
              {"now_ms", now_ms},
              {"tenants", TenantsJson(cluster.tenants().Status())}};
  cluster.ReadCounts([&](const ClusterState& state, const ClusterView&) {
    const std::string label = ZoneLabel(state.stores, state.config.replication().location_labels);
    const RegionCounts& counts = state.regions.counts();
    out["bootstrapped"] = state.bootstrapped;
    out["zone_label"] = label;
    out["regions"] = {{"count", state.regions.size()},
                      {"size", state.regions.total_size_mib() << 20},
                      {"without_quorum", counts.without_quorum},
                      {"with_down_peer", counts.with_down_peer}};
    out["replication"] = {{"state", state.dr.state()},
                          {"waiting_for", state.dr.WaitingFor(state.DrView(now_ms))}};
    out["operators"] = OperatorsJson(state.operators, now_ms);
    Json& stores = out["stores"] = Json::array();
    for (const auto& [id, store] : state.stores.all()) {
      if (!store.removed()) stores.push_back(StoreSummary(state, store, label, now_ms));
    }
  });
  return out;
}

Json KeyMapJson(Cluster& cluster, const KeyRange& range) {
  const int64_t now_ms = cluster.NowMs();
  std::vector<StoreId> reporting;
  const MapRows rows = cluster.Read([&](const ClusterState& state) {
    for (const auto& [id, store] : state.stores.all()) {
      if (!store.disconnected(now_ms)) reporting.push_back(store.id());
    }
    return MapRows::Of(state.stores,
                       ZoneLabel(state.stores, state.config.replication().location_labels));
  });
  const TrafficByRegion hot = HotTraffic(cluster, reporting);
  Json buckets = Json::array();
  for (const Bucket& bucket :
       SumRegions(cluster.regions().Scan(range.start, range.end, 0), rows, hot, now_ms / 1000)) {
    buckets.push_back(BucketJson(bucket));
  }
  return {{"rows", rows.names}, {"buckets", std::move(buckets)}};
}

}  // namespace tikv::pd::dashboard
