// Schedulers, their settings, and pausing of checkers.
#include <cmath>

#include "lib/base/status.h"
#include "pd/service/http/api.h"

namespace tikv::pd {
namespace {

constexpr char kNotFound[] = "[PD:scheduler:ErrSchedulerNotFound]scheduler not found";
constexpr char kApplied[] = "The scheduler has been applied to the store.";

// Seconds of a pause, bounded to what a time can hold.
std::optional<int64_t> Delay(const CallPtr& call, const Json& body) {
  const auto d = body.find("delay");
  if (d == body.end() || !d->is_number() || !(d->get<double>() >= 0) || d->get<double>() > 1e9) {
    return call->Refuse("missing pause time");
  }
  return static_cast<int64_t>(d->get<double>());
}

void ListSchedulers(Api& api, const CallPtr& call) {
  const std::string status = call->Query("status");
  const bool times = call->request().Query("timestamp").has_value();
  const int64_t now = api.cluster().NowMs();
  call->Reply(api.cluster().Read([&](const ClusterState& s) {
    Json out = Json::array();
    for (const SchedulerEntry& e : s.schedulers) {
      if (status == "disabled" || !s.prepared) continue;
      if (status == "paused" && !e.Paused(now)) continue;
      if (status == "paused" && times) {
        out.push_back({{"name", e.scheduler->name()},
                       {"paused_at", e.paused_at_ms / 1000},
                       {"resume_at", e.paused_until_ms / 1000}});
      } else {
        out.push_back(e.scheduler->name());
      }
    }
    return out;
  }));
}

void AddScheduler(Api& api, const CallPtr& call, Json& body) {
  const std::string name = JsonMember(body, "name", std::string());
  if (name.empty()) return call->Message("missing scheduler name", 400);
  auto fresh = std::shared_ptr<Scheduler>(NewScheduler(name));
  if (fresh == nullptr) return call->Message("unknown scheduler", 400);
  std::optional<StoreId> store;
  if (fresh->PerStore()) {
    const auto id = body.contains("store_id") ? AsUint(body["store_id"]) : std::nullopt;
    if (!id) return call->Message("missing store id", 400);
    store.emplace(*id);
  }
  api.cluster().schedulers().Add(name, store, [call](const absl::StatusOr<bool>& is_new) {
    if (is_new.ok()) return call->Message(*is_new ? "The scheduler is created." : kApplied);
    call->Error(is_new.status(), absl::IsAlreadyExists(is_new.status()) ? 400 : 500);
  });
}

// "evict-leader-scheduler-7" names one store of a scheduler.
std::optional<std::pair<std::string, uint64_t>> StoreForm(const std::string& name) {
  for (const char* base : {"evict-leader-scheduler", "grant-leader-scheduler"}) {
    const std::string prefix = std::string(base) + "-";
    if (!name.starts_with(prefix)) continue;
    const std::string digits = name.substr(prefix.size());
    const std::optional<uint64_t> id = digits.size() < 20 ? ParseDecimal(digits) : std::nullopt;
    if (id) return std::pair(std::string(base), *id);
  }
  return std::nullopt;
}

void Remove(Api& api, const CallPtr& call) {
  const std::string name = call->Param("name");
  auto done = [call](const absl::Status& s) {
    if (s.ok()) return call->Message("The scheduler is removed.");
    absl::IsNotFound(s) ? call->Message(kNotFound, 404) : call->Error(s);
  };
  const auto form = StoreForm(name);
  if (!form) return api.cluster().schedulers().Remove(name, std::move(done));
  api.cluster().schedulers().RemoveStore(form->first, StoreId(form->second), std::move(done));
}

void Pause(Api& api, const CallPtr& call, Json& body) {
  auto delay = Delay(call, body);
  if (!delay) return;
  const bool found = api.cluster().schedulers().Pause(call->Param("name"), *delay * 1000);
  found ? call->Message("Pause or resume the scheduler successfully.")
        : call->Message(kNotFound, 500);
}

void Diagnostic(Api& api, const CallPtr& call) {
  const std::string name = call->Param("name");
  const int64_t now = api.cluster().NowMs();
  const bool known = name == "balance-leader-scheduler" || name == "balance-region-scheduler";
  if (!known) {
    return call->Message(
        fmt::format("[PD:schedule:ErrSchedulerUndiagnosable]scheduler {} is not diagnosable",
                    name.substr(0, 64)),
        500);
  }
  call->Reply(api.cluster().Read([&](const ClusterState& s) -> Json {
    const SchedulerEntry* e = s.FindScheduler(name);
    std::string status = "disabled", summary;
    if (e != nullptr) {
      status = e->Paused(now) ? "paused" : e->found_work ? "scheduling" : "normal";
      if (s.halted()) status = "halted";
    }
    return {{"name", name}, {"status", status}, {"summary", summary}, {"timestamp", now / 1000}};
  }));
}

void NoRoute(const CallPtr& call) { call->Plain("404 page not found\n", 404); }

void GetConfig(Api& api, const CallPtr& call) {
  const std::string name = call->Param("name");
  auto config = api.cluster().Read([&](const ClusterState& s) -> std::optional<Json> {
    const SchedulerEntry* e = s.FindScheduler(name);
    if (e == nullptr) return std::nullopt;
    return e->scheduler->ConfigJson();
  });
  config ? call->Reply(*config) : NoRoute(call);
}

void SetConfig(Api& api, const CallPtr& call) {
  const std::string name = call->Param("name");
  const auto per_store = api.cluster().Read([&](const ClusterState& s) -> std::optional<bool> {
    const SchedulerEntry* e = s.FindScheduler(name);
    if (e == nullptr) return std::nullopt;
    return e->scheduler->PerStore();
  });
  if (!per_store) return NoRoute(call);
  const auto body = call->Body();
  if (!body) return;
  const char* text = *per_store ? kApplied : "Config is updated.";
  api.cluster().schedulers().Configure(
      name, *body, [&api, call, text](const absl::StatusOr<Config::Notes>& notes) {
        notes.ok() ? ReplyChanged(api, call, text, *notes) : call->Error(notes.status());
      });
}

void DeleteConfig(Api& api, const CallPtr& call) {
  auto store = call->Id(call->Param("store"));
  if (!store) return;
  api.cluster().schedulers().RemoveStore(
      call->Param("name"), StoreId(*store),
      call->Then("The scheduler has been removed from the store."));
}

void GetChecker(Api& api, const CallPtr& call) {
  const std::string name = call->Param("name");
  if (!RegionChecker::Known(name)) {
    return call->Message("[PD:checker:ErrCheckerNotFound]checker not found", 500);
  }
  const int64_t now = api.cluster().NowMs();
  const bool paused =
      api.cluster().Read([&](const ClusterState& s) { return s.checker.Paused(name, now); });
  call->Reply({{"paused", paused}});
}

void PauseChecker(Api& api, const CallPtr& call, Json& body) {
  auto delay = Delay(call, body);
  if (!delay) return;
  const std::string name = call->Param("name");
  if (!RegionChecker::Known(name)) {
    return call->Message("[PD:checker:ErrCheckerNotFound]checker not found", 500);
  }
  const int64_t until = api.cluster().NowMs() + *delay * 1000;
  api.cluster().checkers().Pause(name, *delay == 0 ? 0 : until);
  call->Message(*delay == 0 ? "Resume the checker successfully."
                            : "Pause the checker successfully.");
}

}  // namespace

void RegisterSchedulerRoutes(Api& api) {
  const Served c = Served::kCluster;
  api.Route("GET", "schedulers", c, ListSchedulers);
  api.Route("POST", "schedulers", c, WithObject(AddScheduler));
  api.Route("DELETE", "schedulers/{name}", c, Remove);
  api.Route("POST", "schedulers/{name}", c, WithBody(Pause));
  api.Route("GET", "schedulers/diagnostic/{name}", c, Diagnostic);
  api.Route("GET", "scheduler-config/{name}/list", c, GetConfig);
  api.Route("GET", "scheduler-config/{name}/config", c, GetConfig);
  api.Route("POST", "scheduler-config/{name}/config", c, SetConfig);
  api.Route("DELETE", "scheduler-config/{name}/delete/{store}", c, DeleteConfig);
  api.Route("GET", "checker/{name}", c, GetChecker);
  api.Route("POST", "checker/{name}", c, WithBody(PauseChecker));
}

}  // namespace tikv::pd
