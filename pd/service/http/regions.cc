// Regions: one, lists, tops, health lists.
#include <algorithm>
#include <map>
#include <set>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "pd/core/region_health.h"
#include "pd/service/http/api.h"

namespace tikv::pd {
namespace {

constexpr int64_t kDefaultLimit = 16, kMaxLimit = 10'240;

Json PeerJson(const metapb::Peer& p) {
  Json j = {{"id", p.id()}, {"store_id", p.store_id()}};
  if (p.role() != metapb::Voter) j["role"] = static_cast<int>(p.role());
  j["role_name"] = metapb::PeerRole_Name(p.role());
  if (p.role() == metapb::Learner) j["is_learner"] = true;
  if (p.is_witness()) j["is_witness"] = true;
  return j;
}

Json RegionJson(const RegionInfo& r) {
  Json peers = Json::array(), down = Json::array(), pending = Json::array();
  for (const auto& p : r.meta.peers()) peers.push_back(PeerJson(p));
  for (const auto& d : r.down_peers) {
    down.push_back({{"down_seconds", d.down_seconds()}, {"peer", PeerJson(d.peer())}});
  }
  for (const auto& p : r.pending_peers) pending.push_back(PeerJson(p));
  const auto& e = r.meta.region_epoch();
  Json j = {{"id", r.meta.id()},
            {"start_key", Hex(r.start())},
            {"end_key", Hex(r.end())},
            {"epoch", {{"conf_ver", e.conf_ver()}, {"version", e.version()}}},
            {"peers", peers}};
  j["leader"] = r.leader.id() != 0 ? PeerJson(r.leader) : Json{{"role_name", "Voter"}};
  if (!down.empty()) j["down_peers"] = down;
  if (!pending.empty()) j["pending_peers"] = pending;
  j["cpu_usage"] = r.cpu_usage;
  j["written_bytes"] = r.written_bytes;
  j["read_bytes"] = r.read_bytes;
  j["written_keys"] = r.written_keys;
  j["read_keys"] = r.read_keys;
  j["approximate_size"] = r.approximate_size_mib;
  j["approximate_keys"] = r.approximate_keys;
  j["approximate_kv_size"] = r.approximate_kv_size_mib;
  return j;
}

Json RegionsJson(const std::vector<RegionPtr>& regions) {
  Json list = Json::array();
  for (const RegionPtr& r : regions) list.push_back(RegionJson(*r));
  return {{"count", regions.size()}, {"regions", list}};
}

// ?limit=, within [1, kMaxLimit]; nullopt after a 400.
std::optional<int64_t> Limit(const CallPtr& call) {
  const std::string text = call->Query("limit");
  if (text.empty()) return kDefaultLimit;
  if (text.find_first_not_of("-0123456789") != text.npos || text.size() > 18) {
    return call->Refuse(GoNumberError("Atoi", text));
  }
  const int64_t n = std::atoll(text.c_str());
  return n <= 0 ? kDefaultLimit : std::min(n, kMaxLimit);
}

void NoSuchRegion(const CallPtr& call, uint64_t id) {
  call->Message(fmt::format("[PD:region:ErrRegionNotFound]region {} not found", id), 404);
}

RegionPtr Find(Api& api, uint64_t id) {
  return api.cluster().regions().Lookup([&](const RegionTable& t) { return t.ById(RegionId(id)); });
}

void ById(Api& api, const CallPtr& call, uint64_t id) {
  RegionPtr r = Find(api, id);
  r != nullptr ? call->Reply(RegionJson(*r)) : NoSuchRegion(call, id);
}

// A key as the caller wrote it; nullopt after a 400.
std::optional<std::string> Key(const CallPtr& call, const std::string& text) {
  if (call->Query("format") != "hex") return text;
  auto key = Unhex(text);
  if (!key) {
    const size_t bad = std::min(text.find_first_not_of("0123456789abcdefABCDEF"), text.size() - 1);
    call->Message(fmt::format("encoding/hex: invalid byte: U+{:04X} '{}'",
                              static_cast<unsigned char>(text[bad]), text[bad]),
                  400);
  }
  return key;
}

void ByKey(Api& api, const CallPtr& call) {
  auto key = Key(call, call->Param("key"));
  if (!key) return;
  RegionPtr r = api.cluster().regions().Lookup([&](const RegionTable& t) { return t.ByKey(*key); });
  r != nullptr ? call->Reply(RegionJson(*r)) : call->Reply(nullptr);
}

void All(Api& api, const CallPtr& call) {
  call->ReplyCompact(RegionsJson(api.cluster().regions().Scan("", "", 0)));
}

void InRange(Api& api, const CallPtr& call) {
  auto limit = Limit(call);
  if (!limit) return;
  // TiDB asks for all regions of a table with limit=-1.
  if (call->Query("limit").starts_with('-')) limit = 0;
  auto start = Key(call, call->Query("key"));
  auto end = start ? Key(call, call->Query("end_key")) : std::nullopt;
  if (!end) return;
  call->ReplyCompact(RegionsJson(api.cluster().regions().Scan(*start, *end, *limit)));
}

void OfKeyspace(Api& api, const CallPtr& call, uint64_t id) {
  const auto limit = Limit(call);
  if (!limit) return;
  const auto regions =
      api.cluster().Read([&](const ClusterState& s) -> absl::StatusOr<std::vector<RegionPtr>> {
        ASSIGN_OR_RETURN(const Keyspace keyspace, s.keyspaces.ById(id));
        const auto bounds = KeyspaceBounds(keyspace.id());
        return s.regions.BatchScan({{bounds[0], bounds[1]}, {bounds[2], bounds[3]}}, *limit, false);
      });
  if (!regions.ok()) return call->Message(Message(regions.status()), 400);
  call->ReplyCompact(RegionsJson(*regions));
}

void Count(Api& api, const CallPtr& call) {
  const size_t n = api.cluster().regions().Lookup([](const RegionTable& t) { return t.size(); });
  call->ReplyCompact({{"count", n}, {"regions", nullptr}});
}

void OfStore(Api& api, const CallPtr& call, uint64_t id) {
  call->ReplyCompact(RegionsJson(api.cluster().Read([&](const ClusterState& s) {
    std::vector<RegionPtr> out;
    const StoreRegions& held = s.regions.OfStore(StoreId(id));
    for (const RegionIdSet* set : {&held.leaders, &held.followers, &held.learners}) {
      for (uint64_t region : set->ids()) out.push_back(s.regions.ById(RegionId(region)));
    }
    return out;
  })));
}

void Siblings(Api& api, const CallPtr& call, uint64_t id) {
  RegionPtr r = Find(api, id);
  if (r == nullptr) return NoSuchRegion(call, id);
  call->ReplyCompact(RegionsJson(api.cluster().Read([&](const ClusterState& s) {
    std::vector<RegionPtr> out;
    if (RegionPtr prev = s.regions.Prev(r->start())) out.push_back(prev);
    if (RegionPtr next = s.regions.Next(*r)) out.push_back(next);
    return out;
  })));
}

using Measure = uint64_t (*)(const RegionInfo&);

const std::map<std::string, Measure>& Tops() {
  static const auto* const kTops = new std::map<std::string, Measure>{
      {"writeflow", [](const RegionInfo& r) { return r.written_bytes; }},
      {"writequery", [](const RegionInfo& r) { return r.write_queries; }},
      {"readflow", [](const RegionInfo& r) { return r.read_bytes; }},
      {"readquery", [](const RegionInfo& r) { return r.read_queries; }},
      {"confver", [](const RegionInfo& r) { return r.meta.region_epoch().conf_ver(); }},
      {"version", [](const RegionInfo& r) { return r.meta.region_epoch().version(); }},
      {"size", [](const RegionInfo& r) { return r.approximate_size_mib; }},
      {"keys", [](const RegionInfo& r) { return r.approximate_keys; }},
      {"cpu", [](const RegionInfo& r) { return r.cpu_usage; }},
  };
  return *kTops;
}

void Top(Api& api, const CallPtr& call, Measure measure) {
  auto limit = Limit(call);
  if (!limit) return;
  auto all = api.cluster().regions().Scan("", "", 0);
  const size_t n = std::min<size_t>(*limit, all.size());
  std::partial_sort(all.begin(), all.begin() + n, all.end(),
                    [&](const auto& a, const auto& b) { return measure(*a) > measure(*b); });
  all.resize(n);
  call->ReplyCompact(RegionsJson(all));
}

size_t Voters(const RegionInfo& r) {
  return std::count_if(r.meta.peers().begin(), r.meta.peers().end(),
                       [](const auto& p) { return IsVoter(p); });
}

// What the checks compare a region with; copied so that they need no lock.
struct Expected {
  uint64_t replicas = 0, merge_size_mib = 0;
  std::set<uint64_t> up_stores;
  std::map<uint64_t, uint64_t> down_seconds;  // By store.
};

Expected ExpectedBy(const ClusterState& s, int64_t now_ms) {
  Expected e{s.config.replication().max_replicas, s.config.schedule().max_merge_region_size};
  for (const auto& [id, store] : s.stores.all()) {
    if (store.up()) e.up_stores.insert(id);
    if (s.regions.FactsOf(store.id()).down) e.down_seconds[id] = store.silent_ms(now_ms) / 1000;
  }
  return e;
}

struct Fault {
  uint64_t (*count)(const RegionCounts&, const Expected&);
  bool (*has)(const RegionInfo&, const Expected&);
  // If set, it replaces the two once there are placement rules.
  const RegionIdSet& (Patrol::*by_rules)() const = nullptr;
};

const std::map<std::string, Fault>& Faults() {
  using C = const RegionCounts&;
  using R = const RegionInfo&;
  using E = const Expected&;
  static const auto* const kFaults = new std::map<std::string, Fault>{
      {"miss-peer",
       {[](C c, E e) { return c.voters.Below(e.replicas); },
        [](R r, E e) { return Voters(r) < e.replicas; }, &Patrol::missing_peers}},
      {"extra-peer",
       {[](C c, E e) { return c.voters.Above(e.replicas); },
        [](R r, E e) { return Voters(r) > e.replicas; }, &Patrol::extra_peers}},
      {"pending-peer",
       {[](C c, E) { return c.with_pending_peer; },
        [](R r, E) { return !r.pending_peers.empty(); }}},
      {"down-peer",
       {[](C c, E) { return c.with_down_peer; },
        [](R r, E e) {
          return !r.down_peers.empty() || std::ranges::any_of(r.meta.peers(), [&](const auto& p) {
            return e.down_seconds.contains(p.store_id());
          });
        }}},
      {"learner-peer",
       {[](C c, E) { return c.with_learner; },
        [](R r, E) { return std::ranges::any_of(r.meta.peers(), IsLearner); }}},
      {"empty-region",
       {[](C c, E) { return c.sizes_mib.AtMost(1); },
        [](R r, E) { return r.approximate_size_mib <= 1; }}},
      {"offline-peer",
       {[](C c, E) { return c.with_offline_peer; },
        [](R r, E e) {
          return std::ranges::any_of(
              r.meta.peers(), [&](const auto& p) { return !e.up_stores.contains(p.store_id()); });
        }}},
      {"oversized-region",
       {[](C c, E) { return c.sizes_mib.Above(kOversizedMib); },
        [](R r, E) { return r.approximate_size_mib > kOversizedMib; }}},
      {"undersized-region",
       {[](C c, E e) { return c.sizes_mib.AtMost(e.merge_size_mib); },
        [](R r, E e) { return r.approximate_size_mib <= e.merge_size_mib; }}},
  };
  return *kFaults;
}

// An idle region may not have reported its peers on stores that are down.
RegionPtr WithDownPeers(RegionPtr region, const Expected& expected) {
  for (int i = 0; i < region->meta.peers_size(); ++i) {
    const metapb::Peer& peer = region->meta.peers(i);
    const auto down = expected.down_seconds.find(peer.store_id());
    if (down == expected.down_seconds.end() || region->IsDown(PeerId(peer.id()))) continue;
    auto completed = std::make_shared<RegionInfo>(*region);
    *completed->down_peers.emplace_back().mutable_peer() = peer;
    completed->down_peers.back().set_down_seconds(down->second);
    region = std::move(completed);
  }
  return region;
}

// Tools poll these routes, and mostly no region has the fault: then none is visited.
void Faulty(Api& api, const CallPtr& call, const Fault& fault) {
  Expected expected;
  std::vector<uint64_t> listed;
  const uint64_t count =
      api.cluster().ReadCounts([&](const ClusterState& s, const ClusterView& view) {
        const RegionCounts& counts = s.regions.counts();
        expected = ExpectedBy(s, view.now_ms);
        if (fault.by_rules == nullptr || !s.rules.customized())
          return fault.count(counts, expected);
        listed = (s.patrol.*fault.by_rules)().ids();
        return uint64_t{0};
      });
  std::vector<RegionPtr> found;
  if (count > 0) found = api.cluster().regions().Scan("", "", 0);
  std::erase_if(found, [&](const RegionPtr& r) { return !fault.has(*r, expected); });
  for (const uint64_t id : listed) {
    RegionPtr r = api.cluster().regions().Lookup([&](auto& all) { return all.ById(RegionId(id)); });
    if (r != nullptr) found.push_back(std::move(r));
  }
  if (!listed.empty()) std::ranges::sort(found, {}, &RegionInfo::start);
  for (RegionPtr& region : found) region = WithDownPeers(std::move(region), expected);
  call->ReplyCompact(RegionsJson(found));
}

// How many regions have a size (in keys or MiB) within each span of `step`.
void Histogram(Api& api, const CallPtr& call, Measure measure, uint64_t step) {
  auto all = api.cluster().regions().Scan("", "", 0);
  std::map<uint64_t, uint64_t> counts;
  for (const RegionPtr& r : all) ++counts[measure(*r) / step];
  Json out = Json::array();
  for (const auto& [bucket, n] : counts) {
    out.push_back({{"start", bucket * step}, {"end", (bucket + 1) * step - 1}, {"count", n}});
  }
  call->Reply(out);
}

void Holes(Api& api, const CallPtr& call) {
  std::vector<KeyRange> holes;
  if (!api.cluster().regions().Lookup([](const RegionTable& t) { return t.Covered(); })) {
    holes = HolesBetween(api.cluster().regions().Scan("", "", 0));
  }
  Json out = Json::array();
  for (const auto& [start, end] : holes) out.push_back(Json::array({Hex(start), Hex(end)}));
  call->Reply(out);
}

void HealthOfRegions(Api& api, const CallPtr& call) {
  const RegionHealth health =
      api.cluster().ReadCounts([](const ClusterState& s, const ClusterView&) {
        return SummarizeHealth(s.regions, s.config.replication().location_labels);
      });
  Json colocated = Json::array();
  for (const RegionHealth::Colocated& entry : health.colocated) {
    colocated.push_back(
        {{"label", entry.label}, {"value", entry.value}, {"regions", entry.regions}});
  }
  call->Reply({{"regions", health.regions},
               {"incomplete", health.incomplete},
               {"without_quorum", health.without_quorum},
               {"fewest_voters", health.fewest_voters},
               {"colocated", std::move(colocated)}});
}

}  // namespace

void RegisterRegionRoutes(Api& api) {
  const Served c = Served::kCluster;
  api.Route("GET", "region/id/{id}", c, WithId(ById));
  api.Route("GET", "region/key/{key}", c, ByKey);
  api.Route("GET", "regions", c, All);
  api.Route("GET", "regions/key", c, InRange);
  api.Route("GET", "regions/count", c, Count);
  api.Route("GET", "regions/store/{id}", c, WithId(OfStore));
  api.Route("GET", "regions/keyspace/id/{id}", c, WithId(OfKeyspace));
  api.Route("GET", "regions/sibling/{id}", c, WithId(Siblings));
  api.Route("GET", "regions/range-holes", c, Holes);
  api.Route("GET", "/pd/api/v2/regions/health", Served::kLeader, HealthOfRegions);
  for (const auto& [name, measure] : Tops()) {
    api.Route("GET", "regions/" + name, c,
              [measure = measure](Api& a, const CallPtr& call) { Top(a, call, measure); });
  }
  for (const auto& [name, fault] : Faults()) {
    api.Route("GET", "regions/check/" + name, c,
              [fault = fault](Api& a, const CallPtr& call) { Faulty(a, call, fault); });
  }
  api.Route("GET", "regions/check/hist-size", c,
            [](Api& a, const CallPtr& call) { Histogram(a, call, Tops().at("size"), 10); });
  api.Route("GET", "regions/check/hist-keys", c,
            [](Api& a, const CallPtr& call) { Histogram(a, call, Tops().at("keys"), 10'000); });
}

}  // namespace tikv::pd
