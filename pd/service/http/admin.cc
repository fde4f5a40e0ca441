// Administration: safe points, markers, ids, timestamps, log level.
#include <set>

#include "lib/base/status.h"
#include "lib/config/literal.h"
#include "pd/service/http/api.h"
#include "pd/tso/tso.h"

namespace tikv::pd {
namespace {

Json SafePoints(const ClusterState& s) {
  Json list = Json::array();
  bool worker = false;
  for (const auto& [id, p] : s.gc.unified().services()) {
    worker |= id == GcState::kGcWorker;
    list.push_back(
        {{"service_id", id}, {"expired_at", p.expired_at_s}, {"safe_point", p.safe_point}});
  }
  // gc_worker is there from the start and holds everything back until it has reported.
  if (!worker) {
    list.push_back({{"service_id", GcState::kGcWorker},
                    {"expired_at", std::numeric_limits<int64_t>::max()},
                    {"safe_point", s.gc.unified().txn_safe_point()}});
  }
  return Json{{"service_gc_safe_points", list},
              {"min_service_gc_safe_point", nullptr},
              {"gc_safe_point", s.gc.unified().gc_safe_point()}};
}

void DeleteSafePoint(Api& api, const CallPtr& call) {
  api.cluster().safe_points().RemoveService(
      call->Param("id"), call->Then("Delete service GC safepoint successfully."));
}

void GetMarker(Api& api, const CallPtr& call, const std::string& name) {
  const bool marked =
      api.cluster().Read([&](const ClusterState& s) { return s.markers.contains(name); });
  call->Reply({{"marked", marked}});
}

void SetMarker(Api& api, const CallPtr& call, const std::string& name, bool marked) {
  api.cluster().markers().Set(
      name, marked, [call](absl::Status s) { s.ok() ? call->Plain("", 200) : call->Error(s); });
}

// A restored cluster goes on above the ids of its backup.
void RaiseIds(Api& api, const CallPtr& call, Json& body) {
  const std::optional<uint64_t> base = ParseDecimal(JsonMember(body, "id", std::string()));
  if (!base || *base >= uint64_t{1} << 62) return call->Plain("invalid id value", 400);
  const bool recovering = api.cluster().Read(
      [](const ClusterState& s) { return s.markers.contains("snapshot-recovering"); });
  if (!recovering) {
    return call->Plain("can only recover alloc id when recovering mark marked", 403);
  }
  api.cluster().ids().RaiseTo(
      *base, [call](absl::Status s) { s.ok() ? call->Plain("", 200) : call->Error(s); });
}

void ResetTs(Api& api, const CallPtr& call, Json& body) {
  const uint64_t ts = ParseDecimal(JsonMember(body, "tso", std::string())).value_or(0);
  if (ts == 0) return call->Message("invalid tso value", 400);
  bool force = false;
  if (auto it = body.find("force-use-larger"); it != body.end()) {
    if (!it->is_boolean()) return call->Message("invalid force-use-larger value", 400);
    force = it->get<bool>();
  }
  const int64_t max_gap_ms = force ? INT64_MAX : api.cluster().Read([](const ClusterState& s) {
    return s.config.max_reset_ts_gap_ms();
  });
  api.cluster().host().tso->Reset(ts, max_gap_ms, [call](absl::Status s) {
    if (s.ok()) return call->Message("Reset ts successfully.");
    call->Message(Message(s), absl::IsPermissionDenied(s) ? 403 : 500);
  });
}

void SetLogLevel(Api& api, const CallPtr& call, Json& body) {
  if (!body.is_string()) return call->Message("json: cannot unmarshal into string", 400);
  absl::Status s = ChangeLogLevel(api, body.get<std::string>());
  if (s.ok()) return call->Message("The log level is updated.");
  call->Message(Message(s), absl::IsInvalidArgument(s) ? 400 : 501);
}

// Profiles of the original's runtime, which this server does not have.
void Profile(Api&, const CallPtr& call) {
  call->Plain(fmt::format("{}: no such profile in this server\n", call->Param("name")), 200);
}

void Middleware(Api&, const CallPtr& call) {
  call->Reply({{"audit", {{"enable-audit", "false"}}},
               {"rate-limit", {{"enable-rate-limit", "false"}, {"limiter-config", Json::object()}}},
               {"grpc-rate-limit",
                {{"enable-grpc-rate-limit", "false"}, {"grpc-limiter-config", Json::object()}}}});
}
void RefuseMiddleware(Api&, const CallPtr& call) {
  call->Message("rate limits cannot be changed", 501);
}

}  // namespace

absl::Status CheckLogLevel(Api& api, const std::string& level) {
  static const std::set<std::string>* const kLevels =
      new std::set<std::string>{"debug", "info", "warn", "warning", "error", "fatal", "panic"};
  if (!kLevels->contains(config::Lowercase(level))) {
    return InvalidArgument("log level {} is illegal", level.substr(0, 64));
  }
  if (api.context().set_log_level == nullptr) {
    return Unimplemented("the log level cannot be changed");
  }
  return absl::OkStatus();
}

absl::Status ChangeLogLevel(Api& api, const std::string& level) {
  RETURN_IF_ERROR(CheckLogLevel(api, level));
  api.context().set_log_level(config::Lowercase(level) == "panic" ? "fatal" : level);
  return absl::OkStatus();
}

void RegisterAdminRoutes(Api& api) {
  const Served c = Served::kCluster, l = Served::kLeader;
  api.Route("GET", "gc/safepoint", c, ShowState(SafePoints));
  api.Route("DELETE", "gc/safepoint/{id}", c, DeleteSafePoint);
  for (const std::string name : {"snapshot-recovering", "pitr-restore-mode"}) {
    const std::string path = "admin/cluster/markers/" + name;
    api.Route("GET", path, l, [name](Api& a, const CallPtr& call) { GetMarker(a, call, name); });
    api.Route("POST", path, l,
              [name](Api& a, const CallPtr& call) { SetMarker(a, call, name, true); });
    api.Route("DELETE", path, l,
              [name](Api& a, const CallPtr& call) { SetMarker(a, call, name, false); });
  }
  api.Route("POST", "admin/base-alloc-id", l, WithBody(RaiseIds));
  api.Route("POST", "admin/reset-ts", l, WithBody(ResetTs));
  api.Route("POST", "admin/log", Served::kHere, WithBody(SetLogLevel, /*typed=*/false));
  api.Route("GET", "debug/pprof/{name}", Served::kHere, Profile);
  api.Route("GET", "service-middleware/config", l, Middleware);
  api.Route("POST", "service-middleware/config", l, RefuseMiddleware);
  api.Route("POST", "service-middleware/config/rate-limit", l, RefuseMiddleware);
  api.Route("POST", "service-middleware/config/grpc-rate-limit", l, RefuseMiddleware);
}

}  // namespace tikv::pd
