// Sums over regions, and resolved timestamps.
#include <absl/strings/str_split.h>

#include <algorithm>

#include "pd/service/http/api.h"

namespace tikv::pd {
namespace {

// Sums over the regions of a key range, by field of the response and then by store.
using StoreSums = std::map<std::string_view, std::map<uint64_t, uint64_t>>;

void AddSizes(const RegionInfo& r, uint64_t store, StoreSums* sums) {
  const uint64_t leads = r.leader.store_id() == store ? 1 : 0;
  (*sums)["store_leader_count"][store] += leads;
  (*sums)["store_leader_size"][store] += leads * r.approximate_size_mib;
  (*sums)["store_leader_keys"][store] += leads * r.approximate_keys;
  (*sums)["store_peer_count"][store] += 1;
  (*sums)["store_peer_size"][store] += r.approximate_size_mib;
  (*sums)["store_peer_keys"][store] += r.approximate_keys;
}

// Per second. Every replica applies the writes, and heartbeats report only the leader's reads.
void AddTraffic(const RegionInfo& r, uint64_t store, StoreSums* sums) {
  const uint64_t seconds = r.interval_s();
  if (seconds == 0) return;
  (*sums)["store_write_bytes"][store] += r.written_bytes / seconds;
  (*sums)["store_write_keys"][store] += r.written_keys / seconds;
  (*sums)["store_write_query"][store] += r.write_queries / seconds;
  if (r.leader.store_id() != store) return;
  (*sums)["store_leader_read_bytes"][store] += r.read_bytes / seconds;
  (*sums)["store_leader_read_keys"][store] += r.read_keys / seconds;
  (*sums)["store_leader_read_query"][store] += r.read_queries / seconds;
  (*sums)["store_peer_read_bytes"][store] += r.read_bytes / seconds;
  (*sums)["store_peer_read_keys"][store] += r.read_keys / seconds;
  (*sums)["store_peer_read_query"][store] += r.read_queries / seconds;
}

Json StoreEngines(Api& api) {
  return api.cluster().Read([](const ClusterState& s) {
    Json engines = Json::object();
    for (const auto& [id, store] : s.stores.all()) {
      const std::string engine(store.Label("engine"));
      engines[std::to_string(id)] = engine.empty() ? "tikv" : engine;
    }
    return engines;
  });
}

// `use_hot` adds the traffic and the stores' engines, for TiDB's SHOW TABLE DISTRIBUTIONS.
void RangeStats(Api& api, const CallPtr& call) {
  const std::string start = call->Query("start_key"), end = call->Query("end_key");
  const bool with_traffic = call->request().Query("use_hot").has_value();
  auto regions = api.cluster().regions().Scan(start, end, 0);
  StoreSums sums = {{"store_leader_count", {}}, {"store_leader_size", {}},
                    {"store_leader_keys", {}},  {"store_peer_count", {}},
                    {"store_peer_size", {}},    {"store_peer_keys", {}}};
  uint64_t empty = 0, size = 0, keys = 0;
  for (const RegionPtr& r : regions) {
    empty += r->approximate_size_mib <= 1 ? 1 : 0;
    size += r->approximate_size_mib;
    keys += r->approximate_keys;
    for (const auto& p : r->meta.peers()) {
      AddSizes(*r, p.store_id(), &sums);
      if (with_traffic) AddTraffic(*r, p.store_id(), &sums);
    }
  }
  Json out = {{"count", regions.size()},
              {"empty_count", empty},
              {"storage_size", size},
              {"storage_keys", keys}};
  for (const auto& [field, by_store] : sums) {
    out[std::string(field)] = Json::object();
    for (const auto& [id, sum] : by_store) out[std::string(field)][std::to_string(id)] = sum;
  }
  if (with_traffic) out["store_engine"] = StoreEngines(api);
  call->Reply(out);
}

// The minimum is that of `stores`, or of the whole cluster if `of_cluster`.
void MinResolved(Api& api, const CallPtr& call, const std::vector<uint64_t>& stores,
                 bool of_cluster, bool per_store) {
  const uint64_t lowest = of_cluster ? api.cluster().stores().ClusterMinResolvedTs() : 0;
  call->Reply(api.cluster().Read([&](const ClusterState& s) {
    auto of = [&](uint64_t id) {
      return s.min_resolved_ts.OfStore(s.stores, s.regions, StoreId(id));
    };
    uint64_t least = std::numeric_limits<uint64_t>::max();
    Json list = Json::object();
    for (uint64_t id : stores) {
      least = std::min(least, of(id));
      list[std::to_string(id)] = of(id);
    }
    Json out = {{"is_real_time", true},
                {"min_resolved_ts", of_cluster ? lowest : least},
                {"persist_interval",
                 s.config.Section("pd-server").at("min-resolved-ts-persistence-interval")}};
    out["stores_min_resolved_ts"] = per_store ? list : Json();
    return out;
  }));
}

std::vector<uint64_t> LiveStores(Api& api) {
  return api.cluster().Read([](const ClusterState& s) {
    std::vector<uint64_t> out;
    for (const auto& [id, store] : s.stores.all()) {
      if (!store.removed()) out.push_back(id);
    }
    return out;
  });
}

void MinResolvedOfCluster(Api& api, const CallPtr& call) {
  const std::string scope = call->Query("scope");
  if (scope.empty()) return MinResolved(api, call, {}, true, false);
  if (scope == "cluster") return MinResolved(api, call, LiveStores(api), true, true);
  std::vector<uint64_t> ids;
  for (const auto text : absl::StrSplit(scope, ',')) {
    auto id = call->Id(std::string(text));
    if (!id) return;
    ids.push_back(*id);
  }
  MinResolved(api, call, ids, false, true);
}

void MinResolvedOfStore(Api& api, const CallPtr& call, uint64_t id) {
  MinResolved(api, call, {id}, false, false);
}

}  // namespace

void RegisterStatisticRoutes(Api& api) {
  const Served c = Served::kCluster;
  api.Route("GET", "stats/region", c, RangeStats);
  api.Route("GET", "min-resolved-ts", c, MinResolvedOfCluster);
  api.Route("GET", "min-resolved-ts/{id}", c, WithId(MinResolvedOfStore));
}

}  // namespace tikv::pd
