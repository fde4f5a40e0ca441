// Unsafe recovery of regions that have lost their quorum.
#include <absl/time/time.h>
#include <fmt/format.h>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "pd/service/http/api.h"

namespace tikv::pd {
namespace {

using RecoveryState = UnsafeRecovery::State;

constexpr std::string_view kInvalidRecovery =
    "[PD:unsaferecovery:ErrUnsafeRecoveryInvalidInput]invalid input ";

Json RecoveryStage(const std::string& info, int64_t time_ms) {
  return {{"info", info},
          {"time", absl::FormatTime("%Y-%m-%d %H:%M:%E3S", absl::FromUnixMillis(time_ms),
                                    absl::UTCTimeZone())},
          {"details", Json::array()}};
}

// The first and the latest stage.  Besides upstream's fields, the latest has `state` and `ranges`.
Json RecoveryStages(const UnsafeRecovery& recovery, int64_t now_ms) {
  if (recovery.state() == RecoveryState::kIdle)
    return Json::array({{{"info", "No on-going recovery."}}});
  const std::string subject = recovery.request().dry_run ? "Dry run" : "Unsafe recovery";
  Json first = RecoveryStage(subject + " enters collect report stage", recovery.started_ms());
  first["details"].push_back(
      fmt::format("Failed stores {}", fmt::join(recovery.request().failed_stores, ", ")));

  const bool running = recovery.state() == RecoveryState::kRunning,
             failed = recovery.state() == RecoveryState::kFailed;
  const std::string detail = recovery.Detail();
  Json last = running ? RecoveryStage(subject + " is running", now_ms)
                      : RecoveryStage(subject + (failed ? " Failed: " + detail : " Finished"),
                                      recovery.ended_ms());
  if (!detail.empty()) last["details"].push_back(detail);
  last["state"] = running ? "running" : failed ? "failed" : "finished";
  last["dry-run"] = recovery.request().dry_run;
  last["stores"] = recovery.request().failed_stores;
  Json& ranges = last["ranges"] = Json::array();
  for (const auto& [start, range] : recovery.damaged()) {
    ranges.push_back({{"start_key", Hex(start)},
                      {"end_key", Hex(range.end)},
                      {"loss", range.region == 0 ? "all data" : "recent writes"},
                      {"region", range.region},
                      {"store", range.store}});
  }
  return Json::array({std::move(first), std::move(last)});
}

void ShowRecovery(Api& api, const CallPtr& call) {
  call->Reply(api.cluster().Read(
      [&](const ClusterState& s) { return RecoveryStages(s.recovery, api.cluster().NowMs()); }));
}

// An unknown field is refused: it may be a misspelled dry-run.
absl::Status ReadRecoveryField(const std::string& name, const Json& value,
                               RecoveryRequest* request) {
  constexpr double kMaxSeconds = 30 * 24 * 3600;
  if (name == "stores") {
    if (!value.is_array() || !std::all_of(value.begin(), value.end(), AsUint))
      return InvalidArgument("Store ids are invalid");
    for (const Json& id : value) request->failed_stores.insert(*AsUint(id));
  } else if (name == "timeout") {
    if (!value.is_number() || value.get<double>() <= 0 || value.get<double>() > kMaxSeconds)
      return InvalidArgument("timeout must be a positive number of seconds");
    request->timeout_ms = static_cast<int64_t>(value.get<double>() * 1000);
  } else if (name == "dry-run" || name == "auto-detect") {
    if (!value.is_boolean()) return InvalidArgument("{} must be true or false", name);
    if (name == "dry-run") request->dry_run = value.get<bool>();
  } else {
    return InvalidArgument(
        "{} is not supported; the fields are stores, auto-detect, timeout and dry-run",
        name.substr(0, 64));
  }
  return absl::OkStatus();
}

void StartRecovery(Api& api, const CallPtr& call, Json& body) {
  if (!body.is_object()) return call->Message("Store ids are invalid", 400);
  RecoveryRequest request;
  for (const auto& [name, value] : body.items()) {
    if (const absl::Status s = ReadRecoveryField(name, value, &request); !s.ok())
      return call->Message(Message(s), 400);
  }
  // Stores that PD does not know always count as failed, which is all that auto-detect asks for.
  if (request.failed_stores.empty() && !body.value("auto-detect", false))
    return call->Message(fmt::format("{}no store specified", kInvalidRecovery), 500);
  api.cluster().recovery().Start(request, [call](const absl::Status& s) {
    if (s.ok()) return call->Message("Request has been accepted.");
    if (absl::IsUnavailable(s)) return call->Error(s);
    call->DeclareReason(absl::IsAlreadyExists(s) ? protocol::Reasons::RECOVERY_RUNNING
                                                 : protocol::DeclaredReason(s));
    call->Message(
        fmt::format("{}{}",
                    absl::IsAlreadyExists(s) ? "[PD:unsaferecovery:ErrUnsafeRecoveryIsRunning]"
                                             : kInvalidRecovery,
                    Message(s)),
        500);
  });
}

void AbortRecovery(Api& api, const CallPtr& call) {
  const bool aborted = api.cluster().recovery().Abort();
  aborted ? call->Message("Request has been accepted.")
          : call->Message("no ongoing unsafe recovery", 400);
}

}  // namespace

void RegisterRecoveryRoutes(Api& api) {
  const std::string path = "admin/unsafe/remove-failed-stores";
  api.Route("POST", path, Served::kCluster, WithBody(StartRecovery));
  api.Route("GET", path + "/show", Served::kCluster, ShowRecovery);
  api.Route("POST", path + "/abort", Served::kCluster, AbortRecovery);
}

}  // namespace tikv::pd
