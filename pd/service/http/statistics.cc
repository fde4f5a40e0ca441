// Sums over regions, hot spots, resolved timestamps.
#include <algorithm>

#include "lib/base/status.h"
#include "pd/service/http/api.h"
#include "pd/service/http/shapes.h"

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
  return api.cluster().With([](ClusterState& s) {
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
  auto regions = api.cluster().With([&](ClusterState& s) { return s.regions.Scan(start, end, 0); });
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

struct HotKind {
  uint64_t RegionInfo::*bytes;
  uint64_t RegionInfo::*keys;
  uint64_t RegionInfo::*queries;
};

// Per store the regions with traffic worth naming, the hottest first.
Json HotPeers(const ClusterState& state, const HotKind& kind, bool leaders_only) {
  constexpr size_t kMaxPerStore = 1000;
  Json out = Json::object();
  for (const auto& [id, store] : state.stores.all()) {
    const StoreRegions& held = state.regions.OfStore(store.id());
    std::vector<std::pair<double, RegionPtr>> hot;
    double bytes_sum = 0, keys_sum = 0, queries_sum = 0;
    auto add = [&](const RegionIdSet& set) {
      for (uint64_t region : set.ids()) {
        RegionPtr r = state.regions.ById(RegionId(region));
        const double seconds = static_cast<double>(r->interval_s());
        if (seconds == 0) continue;
        const double rate = (*r).*kind.bytes / seconds;
        if (rate < RegionInfo::kHotBytes) continue;
        bytes_sum += rate;
        keys_sum += (*r).*kind.keys / seconds;
        queries_sum += (*r).*kind.queries / seconds;
        hot.emplace_back(rate, r);
      }
    };
    add(held.leaders);
    if (!leaders_only) add(held.followers);
    std::sort(hot.begin(), hot.end(), [](auto& a, auto& b) { return a.first > b.first; });
    if (hot.size() > kMaxPerStore) hot.resize(kMaxPerStore);
    Json list = Json::array();
    for (const auto& [rate, r] : hot) {
      const double seconds = static_cast<double>(r->interval_s());
      list.push_back({{"store_id", id},
                      {"region_id", r->meta.id()},
                      {"is_leader", r->leader.store_id() == id},
                      {"hot_degree", 1},  // Only the last heartbeat is considered.
                      {"flow_bytes", rate},
                      {"flow_keys", (*r).*kind.keys / seconds},
                      {"flow_query", (*r).*kind.queries / seconds}});
    }
    out[std::to_string(id)] = {{"total_flow_bytes", bytes_sum},
                               {"total_flow_keys", keys_sum},
                               {"total_flow_query", queries_sum},
                               {"regions_count", list.size()},
                               {"statistics", list}};
  }
  return out;
}

void Hot(Api& api, const CallPtr& call, const HotKind& kind) {
  for (const auto& [name, value] : call->request().query) {
    if (name != "store_id") continue;
    auto id = call->Id(value);
    if (!id) return;
    auto known =
        api.cluster().With([&](ClusterState& s) { return s.stores.Get(StoreId(*id)).status(); });
    if (!known.ok()) return call->Message(Message(known), 500);
  }
  call->Reply(api.cluster().With([&](ClusterState& s) {
    return Json{{"as_peer", HotPeers(s, kind, false)}, {"as_leader", HotPeers(s, kind, true)}};
  }));
}

void HotStores(Api& api, const CallPtr& call) {
  call->Reply(api.cluster().With([](ClusterState& s) {
    Json out = {{"bytes-write-rate", Json::object()}, {"bytes-read-rate", Json::object()},
                {"keys-write-rate", Json::object()},  {"keys-read-rate", Json::object()},
                {"query-write-rate", Json::object()}, {"query-read-rate", Json::object()}};
    for (const auto& [id, store] : s.stores.all()) {
      const auto& st = store.stats;
      const double seconds =
          st.interval().end_timestamp() > st.interval().start_timestamp()
              ? static_cast<double>(st.interval().end_timestamp() - st.interval().start_timestamp())
              : 10;
      const std::string key = std::to_string(id);
      out["bytes-write-rate"][key] = st.bytes_written() / seconds;
      out["bytes-read-rate"][key] = st.bytes_read() / seconds;
      out["keys-write-rate"][key] = st.keys_written() / seconds;
      out["keys-read-rate"][key] = st.keys_read() / seconds;
      const auto& q = st.query_stats();
      out["query-write-rate"][key] = (q.put() + q.delete_() + q.prewrite() + q.commit()) / seconds;
      out["query-read-rate"][key] = (q.get() + q.scan() + q.coprocessor()) / seconds;
    }
    return out;
  }));
}

// Hot regions are not recorded over time.
void HotHistory(Api&, const CallPtr& call) {
  if (!call->Body(false)) return;
  call->Reply({{"history_hot_region", Json::array()}});
}

void MinResolved(Api& api, const CallPtr& call, const std::vector<uint64_t>& stores,
                 bool per_store) {
  call->Reply(api.cluster().With([&](ClusterState& s) {
    auto of = [&](uint64_t id) {
      auto it = s.min_resolved_ts.find(id);
      return it == s.min_resolved_ts.end() ? uint64_t{0} : it->second;
    };
    uint64_t least = std::numeric_limits<uint64_t>::max();
    Json list = Json::object();
    for (uint64_t id : stores) {
      least = std::min(least, of(id));
      list[std::to_string(id)] = of(id);
    }
    Json out = {{"is_real_time", true},
                {"min_resolved_ts", stores.empty() ? 0 : least},
                {"persist_interval",
                 s.config.Section("pd-server").at("min-resolved-ts-persistence-interval")}};
    if (per_store) out["stores_min_resolved_ts"] = list;
    return out;
  }));
}

std::vector<uint64_t> LiveStores(Api& api) {
  return api.cluster().With([](ClusterState& s) {
    std::vector<uint64_t> out;
    for (const auto& [id, store] : s.stores.all()) {
      if (!store.removed()) out.push_back(id);
    }
    return out;
  });
}

void MinResolvedOfCluster(Api& api, const CallPtr& call) {
  const std::string scope = call->Query("scope");
  if (scope.empty()) return MinResolved(api, call, LiveStores(api), false);
  if (scope == "cluster") return MinResolved(api, call, LiveStores(api), true);
  std::vector<uint64_t> ids;
  for (size_t at = 0; at <= scope.size();) {
    const size_t comma = std::min(scope.find(',', at), scope.size());
    auto id = call->Id(scope.substr(at, comma - at));
    if (!id) return;
    ids.push_back(*id);
    at = comma + 1;
  }
  MinResolved(api, call, ids, true);
}

void MinResolvedOfStore(Api& api, const CallPtr& call) {
  auto id = call->Id(call->Param("id"));
  if (id) MinResolved(api, call, {*id}, false);
}

}  // namespace

void RegisterStatisticRoutes(Api& api) {
  const Served c = Served::kCluster;
  api.Route("GET", "stats/region", c, RangeStats);
  api.Route("GET", "hotspot/regions/write", c, [](Api& a, const CallPtr& call) {
    Hot(a, call,
        {&RegionInfo::written_bytes, &RegionInfo::written_keys, &RegionInfo::write_queries});
  });
  api.Route("GET", "hotspot/regions/read", c, [](Api& a, const CallPtr& call) {
    Hot(a, call, {&RegionInfo::read_bytes, &RegionInfo::read_keys, &RegionInfo::read_queries});
  });
  api.Route("GET", "hotspot/regions/history", c, HotHistory);
  api.Route("GET", "hotspot/stores", c, HotStores);
  api.Route("GET", "hotspot/buckets", c,
            [](Api&, const CallPtr& call) { call->Reply(Json::object()); });
  api.Route("GET", "min-resolved-ts", c, MinResolvedOfCluster);
  api.Route("GET", "min-resolved-ts/{id}", c, MinResolvedOfStore);
}

}  // namespace tikv::pd
