// Stores: lists, states, labels, weights, limits.
#include <absl/strings/numbers.h>

#include <algorithm>
#include <array>
#include <set>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/config/literal.h"
#include "pd/core/duration.h"
#include "pd/schedule/filter.h"
#include "pd/service/http/api.h"

namespace tikv::pd {

namespace {

// Four digits, as tools know sizes from the original: "252GiB", "59.72GiB".
std::string ShownSize(uint64_t bytes) {
  constexpr std::array<std::string_view, 7> kUnits = {"B",   "KiB", "MiB", "GiB",
                                                      "TiB", "PiB", "EiB"};
  auto value = static_cast<double>(bytes);
  size_t unit = 0;
  for (; value >= 1024; ++unit) value /= 1024;
  return fmt::format("{:.4g}{}", value, kUnits[unit]);
}

// Stores report them as numbers with names such as "disk/data/reserve_bytes".
void AddDisks(const pdpb::StoreStats& stats, Json* status) {
  for (const char* disk : {"data", "raft"}) {
    for (const char* size : {"capacity_bytes", "available_bytes", "reserve_bytes"}) {
      const auto pair = std::ranges::find(
          stats.op_latencies(), fmt::format("disk/{}/{}", disk, size), &pdpb::RecordPair::key);
      if (pair != stats.op_latencies().end()) (*status)["disks"][disk][size] = pair->value();
    }
  }
}

void AddHistory(const pdpb::StoreStats& stats, Json* status) {
  constexpr std::string_view kSkipped = "skipped_keys/";
  for (const pdpb::RecordPair& pair : stats.op_latencies()) {
    if (pair.key() == "versions_without_gc") (*status)["versions_without_gc"] = pair.value();
    if (!pair.key().starts_with(kSkipped)) continue;
    (*status)["skipped_keys"].push_back(
        {{"region_id", LeadingNumber(pair.key().substr(kSkipped.size()))},
         {"per_minute", pair.value()}});
  }
}

// An object that outgrows its room copies all that it holds.
Json ObjectWithRoom(size_t members) {
  Json out = Json::object();
  out.get_ref<Json::object_t&>().reserve(members);
  return out;
}

// What is empty is left out.
Json MetaJson(const metapb::Store& meta) {
  Json out = ObjectWithRoom(16);
  out["id"] = meta.id();
  out["address"] = meta.address();
  auto text = [&](const char* name, const std::string& value) {
    if (!value.empty()) out[name] = value;
  };
  auto number = [&](const char* name, int64_t value) {
    if (value != 0) out[name] = value;
  };
  number("state", meta.state());
  for (const auto& l : meta.labels()) {
    out["labels"].push_back({{"key", l.key()}, {"value", l.value()}});
  }
  text("version", meta.version());
  text("peer_address", meta.peer_address());
  text("status_address", meta.status_address());
  text("git_hash", meta.git_hash());
  number("start_timestamp", meta.start_timestamp());
  text("deploy_path", meta.deploy_path());
  number("last_heartbeat", meta.last_heartbeat());
  if (meta.physically_destroyed()) out["physically_destroyed"] = true;
  number("node_state", meta.node_state());
  return out;
}

Json ProgressJson(const Progress& p) {
  return {{"action", p.action},
          {"progress", p.done},
          {"current_speed", p.mib_per_second},
          {"left_seconds", p.left_seconds}};
}

Json StoreJson(const ClusterState& state, const ClusterView& view, const StoreInfo& s) {
  Json store = MetaJson(s.meta);
  store["state_name"] = s.StateName(view.now_ms, view.config.schedule().max_store_down_ms);

  const StoreRegions& held = view.regions.OfStore(s.id());
  Json status = ObjectWithRoom(24);
  status["capacity"] = ShownSize(s.stats.capacity());
  status["available"] = ShownSize(s.stats.available());
  status["used_size"] = ShownSize(s.stats.used_size());
  AddDisks(s.stats, &status);
  AddHistory(s.stats, &status);
  status["leader_count"] = held.leaders.size();
  status["leader_weight"] = s.leader_weight;
  status["leader_score"] = LeaderScore(view, s, 0);
  status["leader_size"] = held.leader_size_mib;
  status["region_count"] = held.region_count();
  status["region_weight"] = s.region_weight;
  status["region_score"] = RegionScore(view, s, 0);
  status["region_size"] = held.region_size_mib;
  auto optional = [&](const char* name, uint64_t n) {
    if (n > 0) status[name] = n;
  };
  optional("learner_count", held.learners.size());
  optional("pending_peer_count", held.pending.size());
  optional("slow_score", s.stats.slow_score());
  optional("sending_snap_count", s.stats.sending_snap_count());
  optional("receiving_snap_count", s.stats.receiving_snap_count());
  if (const auto progress = state.progress.Of(s.id())) status["progress"] = ProgressJson(*progress);
  if (s.stats.is_busy()) status["is_busy"] = true;
  if (s.pause_leader_in) status["pause_leader_transfer_in"] = true;
  if (s.pause_leader_out) status["pause_leader_transfer_out"] = true;
  if (s.meta.start_timestamp() > 0) {
    status["start_ts"] = FormatTime(s.meta.start_timestamp() * 1'000'000'000);
  }
  status["last_heartbeat_ts"] = FormatTime(s.meta.last_heartbeat());
  status["uptime"] = FormatDuration(s.uptime_s() * 1'000'000'000);
  Json out = ObjectWithRoom(2);
  out["store"] = std::move(store);
  out["status"] = std::move(status);
  return out;
}

template <class F>
Json StoreList(Api& api, F fits) {
  return api.cluster().ReadView([&](const ClusterState& state, const ClusterView& view) {
    Json list = Json::array();
    for (const auto& [id, s] : state.stores.all()) {
      if (fits(s, view)) list.push_back(StoreJson(state, view, s));
    }
    Json out = ObjectWithRoom(2);
    out["count"] = list.size();
    out["stores"] = std::move(list);
    return out;
  });
}

void GetStores(Api& api, const CallPtr& call) {
  std::set<int> states;
  for (const auto& [name, value] : call->request().query) {
    if (name != "state") continue;
    if (value.empty() || value.find_first_not_of("0123456789-") != value.npos || value.size() > 9) {
      return call->Message(GoNumberError("ParseInt", value), 500);
    }
    const int state = std::atoi(value.c_str());
    if (state < 0 || state > 2) {
      return call->Message(fmt::format("unknown StoreState: {}", state), 500);
    }
    states.insert(state);
  }
  if (states.empty()) states = {metapb::Up, metapb::Offline};
  call->Reply(StoreList(api, [&](const StoreInfo& s, const ClusterView&) {
    return states.contains(s.meta.state());
  }));
}

using config::Lowercase;

void CheckStores(Api& api, const CallPtr& call) {
  static const std::set<std::string>* const kStates =
      new std::set<std::string>{"up",        "offline", "tombstone", "disconnected", "down",
                                "preparing", "serving", "removing",  "removed"};
  std::set<std::string> wanted;
  for (const auto& [name, value] : call->request().query) {
    if (name != "state") continue;
    if (!kStates->contains(Lowercase(value))) {
      return call->Message(fmt::format("unknown StoreState: {}", value.substr(0, 64)), 400);
    }
    wanted.insert(Lowercase(value));
  }
  call->Reply(StoreList(api, [&](const StoreInfo& s, const ClusterView& v) {
    return wanted.contains(
               Lowercase(s.StateName(v.now_ms, v.config.schedule().max_store_down_ms))) ||
           wanted.contains(Lowercase(metapb::NodeState_Name(s.meta.node_state())));
  }));
}

void GetStore(Api& api, const CallPtr& call, uint64_t id) {
  auto found = api.cluster().ReadView(
      [&](const ClusterState& state, const ClusterView& view) -> absl::StatusOr<Json> {
        ASSIGN_OR_RETURN(const StoreInfo* s, state.stores.Get(StoreId(id)));
        return StoreJson(state, view, *s);
      });
  found.ok() ? call->Reply(*found) : call->Error(found.status());
}

void DeleteStore(Api& api, const CallPtr& call, uint64_t id) {
  const std::string force = call->Query("force");
  const bool destroyed = call->request().Query("force") && force != "false" && force != "0";
  api.cluster().stores().Remove(StoreId(id), destroyed,
                                call->Then("The store is set as Offline.", 400));
}

void SetState(Api& api, const CallPtr& call, uint64_t id) {
  const std::string state = call->Query("state");
  const bool up = Lowercase(state) == "up", offline = Lowercase(state) == "offline";
  const bool known = api.cluster().Read(
      [&](const ClusterState& s) { return s.stores.Find(StoreId(id)) != nullptr; });
  if (known && !up && !offline) {
    return call->Message(fmt::format("invalid state {}", state.substr(0, 64)), 400);
  }
  const StoreId store(id);
  auto done = call->Then("The store's state is updated.", 400);
  if (!up) return api.cluster().stores().Remove(store, false, std::move(done));
  api.cluster().stores().CancelRemoval(store, std::move(done));
}

// The original answers these routes with 500 for an unknown store.
Callback<absl::Status> ThenOr500(const CallPtr& call, std::string text) {
  return [done = call->Then(std::move(text))](const absl::Status& s) mutable {
    std::move(done)(absl::IsNotFound(s) ? Internal("{}", Message(s)) : s);
  };
}

void SetLabels(Api& api, const CallPtr& call, uint64_t id) {
  auto body = call->Body();
  if (!body) return;
  std::map<std::string, std::string> labels;
  if (!body->is_object()) return call->InputError("json: cannot unmarshal into map[string]string");
  for (const auto& [key, value] : body->items()) {
    if (!value.is_string()) {
      return call->InputError("json: cannot unmarshal value into Go value of type string");
    }
    labels[key] = value.get<std::string>();
  }
  const bool replace = call->Query("force") == "true";
  api.cluster().stores().SetLabels(StoreId(id), labels, replace,
                                   ThenOr500(call, "The store's label is updated."));
}

void DeleteLabel(Api& api, const CallPtr& call, uint64_t id) {
  auto body = call->Body();
  if (!body) return;
  if (!body->is_string()) return call->InputError("json: cannot unmarshal into string");
  const std::string key = body->get<std::string>();
  api.cluster().stores().DeleteLabel(
      StoreId(id), key,
      ThenOr500(call, fmt::format("The label {} is deleted for store {}.", key, id)));
}

// A number of the body, at least 0; nullopt after a 400.
std::optional<double> Number(const CallPtr& call, const Json& body, const char* name,
                             const char* unset, const char* bad) {
  auto it = body.find(name);
  if (it == body.end()) return call->Refuse(unset);
  if (!it->is_number() || it->get<double>() < 0 || it->get<double>() > 1e12) {
    return call->Refuse(bad);
  }
  return it->get<double>();
}

void SetWeight(Api& api, const CallPtr& call, uint64_t id) {
  auto body = call->Object();
  if (!body) return;
  auto leader = Number(call, *body, "leader", "leader weight unset", "bad format leader weight");
  if (!leader) return;
  auto region = Number(call, *body, "region", "region weight unset", "bad format region weight");
  if (!region) return;
  api.cluster().stores().SetWeight(StoreId(id), *leader, *region,
                                   ThenOr500(call, "The store's weight is updated."));
}

struct LimitRequest {
  double rate = 0;
  std::string type;                           // "" for both.
  std::map<std::string, std::string> labels;  // That a store must have to be meant.
  std::optional<int32_t> ttl_seconds;         // 0 drops a temporary limit.
};

// nullopt after a 400.
std::optional<LimitRequest> ReadLimit(const CallPtr& call) {
  auto body = call->Object();
  if (!body) return std::nullopt;
  auto rate =
      Number(call, *body, "rate", "rate unset", "invalid rate which should be larger than 0");
  if (!rate) return std::nullopt;
  LimitRequest out{.rate = *rate};
  if (const std::string ttl = call->Query("ttlSecond"); !ttl.empty()) {
    if (!absl::SimpleAtoi(ttl, &out.ttl_seconds.emplace()) || *out.ttl_seconds < 0) {
      return call->Refuse(GoNumberError("Atoi", ttl));
    }
  }
  if (auto labels = body->find("labels"); labels != body->end() && !labels->is_null()) {
    const auto is_string = [](const Json& value) { return value.is_string(); };
    if (!labels->is_object() || !std::all_of(labels->begin(), labels->end(), is_string)) {
      return call->Refuse("labels should be an object of strings");
    }
    for (const auto& [key, value] : labels->items()) out.labels[key] = value.get<std::string>();
  }
  if (auto type = body->find("type"); type != body->end()) {
    if (type->is_string()) out.type = type->get<std::string>();
    if (out.type != "add-peer" && out.type != "remove-peer") return call->Refuse("unknown type");
  }
  return out;
}

// Like all temporary settings, it lives in the leader's memory.
void SetTemporaryLimit(Api& api, const CallPtr& call, const std::vector<StoreId>& stores,
                       const LimitRequest& limit) {
  const int64_t ttl_ms = int64_t{*limit.ttl_seconds} * 1000;
  const int64_t until_ms = ttl_ms == 0 ? 0 : api.cluster().NowMs() + ttl_ms;
  Json items = Json::object();
  for (const StoreId store : stores) {
    const absl::Status found =
        api.cluster().Read([&](const ClusterState& s) { return s.stores.Get(store).status(); });
    if (!found.ok()) return call->Message(Message(found), 500);
    for (const char* type : {"add-peer", "remove-peer"}) {
      if (!limit.type.empty() && limit.type != type) continue;
      items[fmt::format("{}-{}", type, store.value)] = limit.rate;
    }
  }
  const absl::Status status = api.cluster().settings().SetTemporary(items, until_ms);
  status.ok() ? call->Message("The store's limit is updated.") : call->Error(status);
}

void SetLimit(Api& api, const CallPtr& call, uint64_t id) {
  auto limit = ReadLimit(call);
  if (!limit) return;
  if (limit->ttl_seconds) return SetTemporaryLimit(api, call, {StoreId(id)}, *limit);
  api.cluster().stores().SetLimit(StoreId(id), limit->type, limit->rate,
                                  ThenOr500(call, "The store's limit is updated."));
}

void SetAllLimits(Api& api, const CallPtr& call) {
  auto limit = ReadLimit(call);
  if (!limit) return;
  const auto ids = api.cluster().Read([&](const ClusterState& s) {
    std::vector<StoreId> out;
    for (const auto& [id, store] : s.stores.all()) {
      const auto has = [&store = store](const auto& label) {
        return store.Label(label.first) == label.second;
      };
      if (!store.removed() && std::ranges::all_of(limit->labels, has)) out.push_back(store.id());
    }
    return out;
  });
  if (limit->ttl_seconds) return SetTemporaryLimit(api, call, ids, *limit);
  api.cluster().settings().Change(
      [&](Config& c) {
        for (StoreId id : ids) c.SetStoreLimit(id, limit->type, limit->rate);
        return absl::OkStatus();
      },
      call->Then("The store's limit is updated."));
}

// Back to limits in bytes.  `only`: nullopt for all stores.
void ResetLimits(Api& api, const CallPtr& call, std::optional<StoreId> only) {
  const absl::Status found = api.cluster().Read([&](const ClusterState& s) {
    return only ? s.stores.Get(*only).status() : absl::OkStatus();
  });
  if (!found.ok()) return call->Message(Message(found), 404);
  api.cluster().settings().Change(
      [&](Config& c) {
        if (only) {
          c.RemoveStoreLimit(*only);
          return absl::OkStatus();
        }
        for (const auto& [id, limit] : std::map(c.schedule().store_limit)) {
          c.RemoveStoreLimit(StoreId(id));
        }
        return c.Update({{"schedule.store-balance-rate", 0}});
      },
      call->Then("The store's limit is updated."));
}

void ResetLimit(Api& api, const CallPtr& call, uint64_t id) { ResetLimits(api, call, StoreId(id)); }

void GetLimits(Api& api, const CallPtr& call) {
  call->Reply(api.cluster().ReadView([](const ClusterState& s, const ClusterView& view) {
    Json out = Json::object();
    for (const auto& [id, store] : s.stores.all()) {
      if (store.removed()) continue;
      Json& limit = out[std::to_string(id)];
      limit["add-peer"] = ReplicasPerMinute(view, store, StoreWork::kAdd);
      limit["remove-peer"] = ReplicasPerMinute(view, store, StoreWork::kRemove);
      if (!s.config.schedule().LimitOf(store.id()).add_peer) {
        limit["bytes-per-second"] = SnapshotRate(store);
      }
    }
    return out;
  }));
}

void RemoveTombstones(Api& api, const CallPtr& call) {
  api.cluster().stores().ForgetTombstones(call->Then("Remove tombstone successfully."));
}

void GetProgress(Api& api, const CallPtr& call) {
  constexpr char kError[] = "[PD:progress:ErrProgressNotFound]no progress found for the ";
  const std::string id_text = call->Query("id"), action = call->Query("action");
  if (!id_text.empty()) {
    auto id = call->Id(id_text);
    if (!id) return;
    auto p = api.cluster().Read([&](const ClusterState& s) { return s.progress.Of(StoreId(*id)); });
    if (!p) return call->Message(fmt::format("{}given store ID: {}", kError, *id), 404);
    Json reply = ProgressJson(*p);
    reply["store_id"] = *id;
    return call->Reply(std::move(reply));
  }
  if (action.empty()) return call->Message("need query parameters", 400);
  auto p = api.cluster().Read([&](const ClusterState& s) { return s.progress.Overall(action); });
  if (p) return call->Reply(ProgressJson(*p));
  call->Message(fmt::format("{}action: {}", kError, action.substr(0, 64)), 404);
}

Json GetLabels(const ClusterState& s) {
  std::set<std::pair<std::string, std::string>> seen;
  for (const auto& [id, store] : s.stores.all()) {
    for (const auto& l : store.meta.labels()) seen.emplace(l.key(), l.value());
  }
  Json out = Json::array();
  for (const auto& [key, value] : seen) out.push_back({{"key", key}, {"value", value}});
  return out;
}

void StoresByLabel(Api& api, const CallPtr& call) {
  const std::string name = call->Query("name"), value = call->Query("value");
  call->Reply(StoreList(api, [&](const StoreInfo& s, const ClusterView&) {
    const std::string_view label = s.Label(name);
    return value.empty() ? !label.empty() : label == value;
  }));
}

}  // namespace

void RegisterStoreRoutes(Api& api) {
  const Served c = Served::kCluster;
  api.Route("GET", "stores", c, GetStores);
  api.Route("GET", "stores/check", c, CheckStores);
  api.Route("GET", "stores/progress", c, GetProgress);
  api.Route("GET", "stores/limit", c, GetLimits);
  api.Route("POST", "stores/limit", c, SetAllLimits);
  api.Route("DELETE", "stores/limit", c,
            [](Api& a, const CallPtr& call) { ResetLimits(a, call, std::nullopt); });
  api.Route("DELETE", "store/{id}/limit", c, WithId(ResetLimit, /*typed=*/true));
  api.Route("DELETE", "stores/remove-tombstone", c, RemoveTombstones);
  api.Route("GET", "store/{id}", c, WithId(GetStore, /*typed=*/true));
  api.Route("DELETE", "store/{id}", c, WithId(DeleteStore, /*typed=*/true));
  api.Route("POST", "store/{id}/state", c, WithId(SetState, /*typed=*/true));
  api.Route("POST", "store/{id}/label", c, WithId(SetLabels, /*typed=*/true));
  api.Route("DELETE", "store/{id}/label", c, WithId(DeleteLabel, /*typed=*/true));
  api.Route("POST", "store/{id}/weight", c, WithId(SetWeight, /*typed=*/true));
  api.Route("POST", "store/{id}/limit", c, WithId(SetLimit, /*typed=*/true));
  api.Route("GET", "labels", c, ShowState(GetLabels));
  api.Route("GET", "labels/stores", c, StoresByLabel);
}

}  // namespace tikv::pd
