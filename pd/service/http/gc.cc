// Built-in garbage collection: its status, lifetimes, runs on request, barriers, and the start of
// history.
#include <absl/strings/numbers.h>
#include <absl/time/time.h>

#include <atomic>

#include "lib/base/status.h"
#include "lib/rpc/typed.h"
#include "pd/cluster/handover.h"
#include "pd/core/duration.h"
#include "pd/gc/policy.h"
#include "pd/service/http/api.h"
#include "pd/tso/tso.h"
#include "proto/extensions.pb.h"
#include "protocol/backup.h"
#include "protocol/reason.h"

namespace tikv::pd {
namespace {

constexpr int64_t kNanosPerMs = 1'000'000;

// Null for 0, and for what is too far away to be a date.
Json DateOfMs(int64_t ms) {
  return ms <= 0 || ms > INT64_MAX / kNanosPerMs ? Json() : Json(FormatTime(ms * kNanosPerMs));
}

Json DateOfTimestamp(uint64_t ts) { return DateOfMs(tso::Timestamp::Decompose(ts).physical); }

Json BarrierJson(const std::string& id, const ServiceSafePoint& point) {
  return {{"id", id},
          {"ts", point.safe_point},
          {"time", DateOfTimestamp(point.safe_point)},
          {"expires", DateOfMs(std::min(point.expired_at_s, INT64_MAX / 1000) * 1000)}};
}

Json BarriersJson(const std::map<std::string, ServiceSafePoint>& barriers, int64_t now_s) {
  Json list = Json::array();
  for (const auto& [id, point] : barriers) {
    if (id != GcState::kGcWorker && point.expired_at_s >= now_s) {
      list.push_back(BarrierJson(id, point));
    }
  }
  return list;
}

const char* PhaseName(const GcRun& run) {
  switch (run.phase) {
    case GcRun::Phase::kIdle:
      return run.requested != 0 ? "starting" : "idle";
    case GcRun::Phase::kAdvancing:
      return "starting";
    case GcRun::Phase::kWaiting:
      return "waiting-for-clients";
    case GcRun::Phase::kResolving:
      break;
  }
  return "resolving-locks";
}

Json ScopeJson(const ClusterState& s, const GcScope& scope, const GcConfig& config, int64_t now_s) {
  const GcState& state = scope.state;
  const GcRun& run = scope.run;
  const int64_t lifetime_ms = std::min(LifetimeMs(scope, config), INT64_MAX / kNanosPerMs);
  return {{"keyspace", s.keyspaces.ById(scope.id).value_or(Keyspace()).name()},
          {"keyspace_id", scope.id},
          {"run_by", lifetime_ms > 0 ? "pd" : "nobody"},
          {"tidb_key", ""},
          {"lifetime", FormatDuration(lifetime_ms * kNanosPerMs)},
          {"has_own_lifetime", state.lifetime_ms().has_value()},
          {"txn_safe_point", state.txn_safe_point()},
          {"txn_safe_point_time", DateOfTimestamp(state.txn_safe_point())},
          {"gc_safe_point", state.gc_safe_point()},
          {"gc_safe_point_time", DateOfTimestamp(state.gc_safe_point())},
          {"phase", PhaseName(run)},
          {"last_run", DateOfMs(run.started_ms.value_or(0))},
          {"blocked_by", run.blocker},
          {"error", run.error},
          {"barriers", BarriersJson(state.services(), now_s)}};
}

void GetGcStatus(Api& api, const CallPtr& call) {
  Cluster& cluster = api.cluster();
  const int64_t now_s = cluster.NowMs() / 1000;
  Json status = cluster.Read([&](const ClusterState& s) -> Json {
    const GcConfig config = GcConfig::Of(s.config.Section("gc"));
    Json scopes = Json::array();
    for (const GcScope& scope : s.gc.All()) {
      scopes.push_back(ScopeJson(s, scope, config, now_s));
    }
    return {{"config", s.config.Section("gc")},
            {"scopes", std::move(scopes)},
            {"global_barriers", BarriersJson(s.gc.unified().global_barriers(), now_s)}};
  });
  for (Json& scope : status["scopes"]) {
    const auto mark = FindTidbMark(&cluster, scope["keyspace_id"].get<uint32_t>());
    if (!mark.ok()) return call->Error(mark.status());
    if (mark->empty()) continue;
    scope["run_by"] = "tidb";
    scope["tidb_key"] = *mark;
  }
  call->Reply(std::move(status));
}

// The fields of a request.  All are strings, since JSON numbers cannot hold every timestamp.
using GcFields = std::map<std::string, std::string>;

// nullopt after a 400.
std::optional<GcFields> ReadGcFields(const CallPtr& call, GcFields known) {
  const std::optional<Json> body = call->Body(false);
  if (!body) return std::nullopt;
  if (!body->is_object()) return call->Refuse("expected a JSON object");
  for (const auto& [name, value] : body->items()) {
    if (!known.contains(name) || !value.is_string()) {
      return call->Refuse(
          fmt::format("field \"{}\" is unknown or not a string", name.substr(0, 64)));
    }
    known[name] = value.get<std::string>();
  }
  return known;
}

// For a change that is refused before it reaches the cluster.
void RefuseGcChange(Api& api, const CallPtr& call, const absl::Status& why) {
  call->DependOn(&api);
  call->Error(why);
}

// "" names the unified scope.
absl::StatusOr<uint32_t> ScopeNamed(Api& api, const std::string& name) {
  if (name.empty()) return kNullKeyspace;
  const auto find = [&](const ClusterState& s) { return s.keyspaces.ByName(name); };
  ASSIGN_OR_RETURN(const Keyspace keyspace, api.cluster().Read(find));
  if (HasOwnSafePoints(keyspace)) return keyspace.id();
  return InvalidArgument(
      "keyspace {} shares the cluster's safe points, because it was not created with "
      "gc_management_type keyspace_level; leave the keyspace out to change them",
      name);
}

// In milliseconds, rounded up.
absl::StatusOr<int64_t> ParseSpan(const char* what, const std::string& text) {
  const int64_t nanos = ParseDuration(text).value_or(-1);
  if (nanos >= 0) return nanos / kNanosPerMs + (nanos % kNanosPerMs != 0);
  return InvalidArgument("{} \"{}\" is not a duration such as 24h", what, text.substr(0, 64));
}

// A timestamp, a date, or a duration before `now`.
absl::StatusOr<uint64_t> ParseMoment(const std::string& text, uint64_t now) {
  if (uint64_t ts = 0; absl::SimpleAtoi(text, &ts)) return ts;
  if (const auto ms = ParseSpan("", text); ms.ok()) return TimestampBefore(now, *ms);
  absl::Time date;
  if (absl::ParseTime(absl::RFC3339_full, text, &date, nullptr)) {
    const int64_t ms = absl::ToUnixMillis(date);
    if (ms >= 0 && ms <= INT64_MAX / kNanosPerMs) return tso::Timestamp{ms, 0}.Compose();
  }
  return InvalidArgument(
      "\"{}\" is not a timestamp, a date such as 2026-01-02T15:04:05Z or an age such as 1h",
      text.substr(0, 64));
}

absl::StatusOr<uint64_t> CurrentTimestamp(Api& api) {
  ASSIGN_OR_RETURN(const tso::Timestamp now, api.cluster().host().tso->Allocate(1));
  return now.Compose();
}

void SetGcLifetime(Api& api, const CallPtr& call) {
  const auto fields = ReadGcFields(call, {{"keyspace", ""}, {"lifetime", ""}});
  if (!fields) return;
  const std::string& lifetime = fields->at("lifetime");
  if (lifetime.empty()) return call->Message("field \"lifetime\" is missing", 400);
  Callback<absl::Status> done = call->Then("The GC lifetime is updated.", 400);
  if (const absl::Status s = CheckNotHandingOver(&api.meta()); !s.ok()) return std::move(done)(s);
  if (fields->at("keyspace").empty()) {
    return api.cluster().settings().Change(
        [&](Config& c) {
          return c.Update({{"gc.lifetime", lifetime}});
        },
        std::move(done));
  }
  const absl::StatusOr<uint32_t> scope = ScopeNamed(api, fields->at("keyspace"));
  if (!scope.ok()) return RefuseGcChange(api, call, scope.status());
  std::optional<int64_t> ms;
  if (lifetime != "default") {
    const absl::StatusOr<int64_t> parsed = ParseSpan("lifetime", lifetime);
    if (!parsed.ok()) return RefuseGcChange(api, call, parsed.status());
    ms = *parsed;
  }
  api.cluster().safe_points().SetLifetime(*scope, ms, std::move(done));
}

absl::StatusOr<uint64_t> TargetOfRun(const GcFields& fields, const GcScope& scope,
                                     const GcConfig& config, uint64_t now) {
  if (fields.at("to").empty()) {
    const int64_t lifetime_ms = LifetimeMs(scope, config);
    if (lifetime_ms > 0) return TimestampBefore(now, lifetime_ms);
    return InvalidArgument("no GC lifetime is set: set one, or name the time to advance to");
  }
  ASSIGN_OR_RETURN(const uint64_t target, ParseMoment(fields.at("to"), now));
  if (target > now) return InvalidArgument("the safe point cannot be in the future");
  if (fields.at("force") != "true" && target > TimestampBefore(now, config.min_lifetime_ms)) {
    return InvalidArgument(
        "that time is more recent than gc.min-lifetime allows, so running transactions would fail; "
        "use force (--force in tikv-ctl) to advance to it anyway");
  }
  return target;
}

// Returns the target.
absl::StatusOr<uint64_t> RequestRun(Api& api, const GcFields& fields) {
  Cluster& cluster = api.cluster();
  ASSIGN_OR_RETURN(const uint32_t id, ScopeNamed(api, fields.at("keyspace")));
  ASSIGN_OR_RETURN(const std::string mark, FindTidbMark(&cluster, id));
  if (!mark.empty()) {
    return InvalidArgument("TiDB collects the garbage here, as the etcd key {} shows", mark);
  }
  ASSIGN_OR_RETURN(const uint64_t now, CurrentTimestamp(api));
  const auto choose = [&](const ClusterState& s) -> absl::StatusOr<uint64_t> {
    ASSIGN_OR_RETURN(const GcScope scope, s.gc.Find(s.keyspaces, id));
    return TargetOfRun(fields, scope, GcConfig::Of(s.config.Section("gc")), now);
  };
  ASSIGN_OR_RETURN(const uint64_t target, cluster.Read(choose));
  cluster.safe_points().RequestRun(id, target);
  return target;
}

void PostGcRun(Api& api, const CallPtr& call) {
  const auto fields = ReadGcFields(call, {{"keyspace", ""}, {"to", ""}, {"force", ""}});
  if (!fields) return;
  const absl::StatusOr<uint64_t> target = RequestRun(api, *fields);
  if (!target.ok()) return call->Error(target.status());
  call->Reply({{"target", *target}, {"target_time", DateOfTimestamp(*target)}});
}

// Where a barrier is.
struct BarrierPlace {
  GcState::Barrier kind;
  uint32_t scope;
};

absl::StatusOr<BarrierPlace> PlaceOfBarrier(Api& api, const GcFields& fields) {
  const bool global = fields.at("global") == "true";
  if (global && !fields.at("keyspace").empty()) {
    return InvalidArgument("a global barrier has no keyspace");
  }
  ASSIGN_OR_RETURN(const uint32_t scope, ScopeNamed(api, fields.at("keyspace")));
  return BarrierPlace{global ? GcState::Barrier::kGlobal : GcState::Barrier::kOfKeyspace, scope};
}

// Answers the call unless it returns an error.
absl::Status StartSettingBarrier(Api& api, const CallPtr& call, const GcFields& fields) {
  ASSIGN_OR_RETURN(const uint64_t now, CurrentTimestamp(api));
  ASSIGN_OR_RETURN(const BarrierPlace place, PlaceOfBarrier(api, fields));
  ASSIGN_OR_RETURN(const uint64_t ts, ParseMoment(fields.at("at"), now));
  int64_t ttl_s = INT64_MAX;
  if (fields.at("ttl") != "forever") {
    ASSIGN_OR_RETURN(const int64_t ms, ParseSpan("ttl", fields.at("ttl")));
    ttl_s = (ms + 999) / 1000;
  }
  const std::string& id = fields.at("id");
  api.cluster().safe_points().SetBarrier(place.scope, place.kind, id, ts, ttl_s,
                                         api.cluster().NowMs() / 1000,
                                         [call, id](const absl::StatusOr<ServiceSafePoint>& point) {
                                           if (point.ok())
                                             return call->Reply(BarrierJson(id, *point));
                                           call->Error(point.status());
                                         });
  return absl::OkStatus();
}

void SetGcBarrier(Api& api, const CallPtr& call) {
  const auto fields = ReadGcFields(
      call, {{"keyspace", ""}, {"global", ""}, {"id", ""}, {"at", "0s"}, {"ttl", "forever"}});
  if (!fields) return;
  if (const absl::Status s = StartSettingBarrier(api, call, *fields); !s.ok()) {
    RefuseGcChange(api, call, s);
  }
}

void DeleteGcBarrier(Api& api, const CallPtr& call) {
  const absl::StatusOr<BarrierPlace> place = PlaceOfBarrier(
      api, {{"keyspace", call->Query("keyspace")}, {"global", call->Query("global")}});
  if (!place.ok()) return RefuseGcChange(api, call, place.status());
  const std::string id = call->Query("id");
  api.cluster().safe_points().DeleteBarrier(
      place->scope, place->kind, id,
      [call, id](const absl::StatusOr<std::optional<ServiceSafePoint>>& gone) {
        if (!gone.ok()) return call->Error(gone.status());
        if (gone->has_value()) return call->Message("The barrier is deleted.");
        call->Error(NotFound("there is no barrier \"{}\"", id.substr(0, 64)));
      });
}

absl::Status CheckHistoryMayStart(Api& api, uint64_t ts) {
  const auto key = std::string(protocol::kBackupConfigPath).append(protocol::kRestoreItem);
  ASSIGN_OR_RETURN(const meta::RangeResult found,
                   api.meta().RangeLocal(meta::KeySelector::Single(key)));
  const Json restore = found.kvs.empty() ? Json() : ParseJson(found.kvs[0].value).value_or(Json());
  if (JsonMember(restore, "finished", true)) {
    return InvalidArgument("the start of history can be set only during a restore");
  }
  ASSIGN_OR_RETURN(const uint64_t now, CurrentTimestamp(api));
  if (ts <= now) return absl::OkStatus();
  return InvalidArgument("timestamp {} is in the future: PD's current one is {}", ts, now);
}

// A store that does not answer learns of the safe points at its next start or poll.
void ReplyOnceStoresKnow(Api& api, const CallPtr& call) {
  static constexpr char kDone[] = "The safe points are raised.";
  std::vector<std::string> addresses;
  api.cluster().Read([&](const ClusterState& state) {
    for (const auto& [id, store] : state.stores.all()) {
      if (!store.removed()) addresses.push_back(store.meta.address());
    }
  });
  if (addresses.empty()) return call->Message(kDone);
  const auto missing = std::make_shared<std::atomic<size_t>>(addresses.size());
  for (const std::string& address : addresses) {
    rpc::CallUnary<replicapb::RefreshResponse>(
        *api.context().channels->Get(address), "/replicapb.Replicas/RefreshSafePoints",
        replicapb::RefreshRequest(),
        {.timeout = std::chrono::seconds(2), .runner = api.cluster().host().pool},
        [call, missing](const absl::StatusOr<replicapb::RefreshResponse>&) {
          if (--*missing == 0) call->Message(kDone);
        });
  }
}

// A restore tells PD from which timestamp on the cluster's data is complete.
void SetHistoryStart(Api& api, const CallPtr& call, Json& body) {
  uint64_t ts = 0;
  if (!absl::SimpleAtoi(JsonMember(body, "timestamp", std::string()), &ts)) {
    return call->Message("expected an object with \"timestamp\" as a decimal string", 400);
  }
  if (const absl::Status s = CheckHistoryMayStart(api, ts); !s.ok()) return call->Error(s);
  api.cluster().safe_points().StartHistoryAt(ts, [&api, call](const absl::Status& s) {
    s.ok() ? ReplyOnceStoresKnow(api, call) : call->Error(s);
  });
}

}  // namespace

void RegisterGcRoutes(Api& api) {
  api.Route("GET", "gc/status", Served::kCluster, GetGcStatus);
  api.Route("POST", "gc/lifetime", Served::kLeader, SetGcLifetime);
  api.Route("POST", "gc/run", Served::kCluster, PostGcRun);
  api.Route("POST", "gc/barriers", Served::kCluster, SetGcBarrier);
  api.Route("DELETE", "gc/barriers", Served::kCluster, DeleteGcBarrier);
  api.Route("POST", "admin/history-start", Served::kCluster,
            WithBody(SetHistoryStart, /*typed=*/false));
}

}  // namespace tikv::pd
