// The load of stores and of their hot regions.

#include <algorithm>
#include <set>

#include "lib/base/status.h"
#include "pd/service/http/api.h"

namespace tikv::pd {
namespace {

using HotByStore = std::map<uint64_t, std::vector<HotRegion>>;

// Copies, so that the reply is built without the cluster's lock. `wanted` empty: all stores.
HotByStore CopyHotRegions(const ClusterState& state, LoadKind kind,
                          const std::set<uint64_t>& wanted) {
  HotByStore out;
  for (const auto& [id, store] : state.stores.all()) {
    if (wanted.empty() ? store.removed() : !wanted.contains(id)) continue;
    const StoreLoad& carried = state.hot.Of(store.id());
    std::vector<HotRegion>& list = out[id];
    for (const RegionId region : kind == LoadKind::kWritePeer ? carried.peers : carried.leaders) {
      const HotRegion& hot = *state.hot.Find(region);
      if (IsHot(hot.load, kind)) list.push_back(hot);
    }
  }
  return out;
}

// The hottest first.
Json HotStoreJson(uint64_t store, std::vector<HotRegion> regions, LoadKind kind) {
  constexpr size_t kMaxPerStore = 1000;
  const LoadMeasure bytes{kind, LoadDimension::kByte}, keys{kind, LoadDimension::kKey},
      queries{kind, LoadDimension::kQuery};
  std::stable_sort(regions.begin(), regions.end(), [&](const HotRegion& a, const HotRegion& b) {
    return a.load[bytes] > b.load[bytes];
  });
  LoadRates total;
  Json list = Json::array();
  for (const HotRegion& region : regions) {
    total.AddLeader(region.load, 1);
    total.AddPeer(region.load, 1);
    if (list.size() == kMaxPerStore) continue;
    Json stores = Json::array();
    for (const StoreId id : region.peers) stores.push_back(id.value);
    list.push_back({{"store_id", store},
                    {"stores", std::move(stores)},
                    {"region_id", region.id.value},
                    {"is_leader", region.leader.value == store},
                    {"hot_degree", region.degree},
                    {"flow_bytes", region.load[bytes]},
                    {"flow_keys", region.load[keys]},
                    {"flow_query", region.load[queries]}});
  }
  return {{"total_flow_bytes", total[bytes]},
          {"total_flow_keys", total[keys]},
          {"total_flow_query", total[queries]},
          {"regions_count", list.size()},
          {"statistics", list}};
}

void HotRegions(Api& api, const CallPtr& call, LoadKind as_peer, LoadKind as_leader) {
  std::set<uint64_t> wanted;
  for (const auto& [name, value] : call->request().query) {
    if (name != "store_id") continue;
    auto id = call->Id(value);
    if (!id) return;
    auto known = api.cluster().Read(
        [&](const ClusterState& s) { return s.stores.Get(StoreId(*id)).status(); });
    if (!known.ok()) return call->Message(Message(known), 500);
    wanted.insert(*id);
  }
  const auto section = [&](LoadKind kind) {
    HotByStore stores =
        api.cluster().Read([&](const ClusterState& s) { return CopyHotRegions(s, kind, wanted); });
    Json out = Json::object();
    for (auto& [id, regions] : stores) {
      out[std::to_string(id)] = HotStoreJson(id, std::move(regions), kind);
    }
    return out;
  };
  call->Reply(Json{{"as_peer", section(as_peer)}, {"as_leader", section(as_leader)}});
}

Json HotStores(const ClusterState& s) {
  Json out = {{"bytes-write-rate", Json::object()}, {"bytes-read-rate", Json::object()},
              {"keys-write-rate", Json::object()},  {"keys-read-rate", Json::object()},
              {"query-write-rate", Json::object()}, {"query-read-rate", Json::object()}};
  for (const auto& [id, store] : s.stores.all()) {
    if (store.removed()) continue;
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
}

// Hot regions are not recorded over time.
void HotHistory(Api&, const CallPtr& call) {
  if (!call->Body(false)) return;
  call->Reply({{"history_hot_region", Json::array()}});
}

}  // namespace

void RegisterHotspotRoutes(Api& api) {
  const Served c = Served::kCluster;
  api.Route("GET", "hotspot/regions/write", c, [](Api& a, const CallPtr& call) {
    HotRegions(a, call, LoadKind::kWritePeer, LoadKind::kWriteLeader);
  });
  api.Route("GET", "hotspot/regions/read", c, [](Api& a, const CallPtr& call) {
    HotRegions(a, call, LoadKind::kReadLeader, LoadKind::kReadLeader);
  });
  api.Route("GET", "hotspot/regions/history", c, HotHistory);
  api.Route("GET", "hotspot/stores", c, ShowState(HotStores));
  api.Route("GET", "hotspot/buckets", c,
            [](Api&, const CallPtr& call) { call->Reply(Json::object()); });
}

}  // namespace tikv::pd
