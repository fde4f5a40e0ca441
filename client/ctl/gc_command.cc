#include "client/ctl/gc_command.h"

#include <nlohmann/json.hpp>
#include <thread>

#include "client/ctl/cluster_status.h"
#include "lib/base/status.h"
#include "protocol/backup.h"

namespace tikv::client {
namespace {

using nlohmann::json;

constexpr char kGcStatusPath[] = "/pd/api/v1/gc/status";

// `missing` also stands for an empty text.
std::string GcText(const json& object, const char* name, const char* missing = "") {
  const json& value = MemberOf(object, name);
  return value.is_null() || value == "" ? missing : CellOf(value);
}

absl::StatusOr<json> PostGc(const PdApi& pd, const char* route, const GcCommand& command) {
  json body = json::object();
  for (const auto& [name, value] : command.fields) {
    if (!value.empty()) body[name] = value;
  }
  return pd.Call("POST", fmt::format("/pd/api/v1/gc/{}", route), body);
}

std::string GcNotes(const json& scope, const std::string& name) {
  std::string notes;
  const auto note = [&](const char* member, const char* what) {
    const std::string text = GcText(scope, member);
    if (!text.empty()) notes += fmt::format("{}: {} {}\n", name, what, text);
  };
  note("tidb_key", "PD leaves it to TiDB, because of the etcd key");
  note("blocked_by", "the last run was held back by");
  note("error", "the last run failed:");
  if (GcText(scope, "run_by") == "nobody") {
    notes += name + ": old versions stay until a lifetime is set or a client collects them\n";
  }
  return notes;
}

std::string FormatGcStatus(const json& status) {
  std::vector<std::vector<std::string>> scopes = {
      {"KEYSPACE", "RUN BY", "LIFETIME", "TXN SAFE POINT", "GC SAFE POINT", "PHASE"}};
  std::vector<std::vector<std::string>> barriers = {{"BARRIER", "KEYSPACE", "HOLDS", "EXPIRES"}};
  const auto add_barriers = [&](const json& list, const std::string& where) {
    for (const json& barrier : list) {
      barriers.push_back({GcText(barrier, "id"), where, GcText(barrier, "time", "-"),
                          GcText(barrier, "expires", "never")});
    }
  };
  std::string notes;
  for (const json& scope : MemberOf(status, "scopes")) {
    const std::string name = GcText(scope, "keyspace", "(unified)");
    const std::string runner = GcText(scope, "run_by");
    scopes.push_back({name, runner, runner == "pd" ? GcText(scope, "lifetime") : "-",
                      GcText(scope, "txn_safe_point_time", "-"),
                      GcText(scope, "gc_safe_point_time", "-"), GcText(scope, "phase")});
    add_barriers(MemberOf(scope, "barriers"), name);
    notes += GcNotes(scope, name);
  }
  add_barriers(MemberOf(status, "global_barriers"), "(all)");
  return Align(scopes) + (barriers.size() > 1 ? "\n" + Align(barriers) : "") +
         (notes.empty() ? "" : "\n" + notes);
}

absl::StatusOr<json> FetchGcScope(const PdApi& pd, const GcCommand& command) {
  const auto named = command.fields.find("keyspace");
  const std::string keyspace = named == command.fields.end() ? "" : named->second;
  ASSIGN_OR_RETURN(const json status, pd.Read(kGcStatusPath));
  for (const json& scope : MemberOf(status, "scopes")) {
    if (GcText(scope, "keyspace") == keyspace) return scope;
  }
  return NotFound("PD does not list keyspace {}", keyspace);
}

// A healthy continuous backup moves its chain's hold as soon as that is in GC's way.
bool WaitsForIncrement(const PdApi& pd, const json& scope) {
  if (GcText(scope, "blocked_by").find(protocol::kChainGcHolderPrefix) == std::string::npos)
    return false;
  const json status = pd.Read("/pd/api/v1/backup/status").value_or(json());
  const json& lag = MemberOf(MemberOf(status, "log"), "lag_seconds");
  return lag.is_number() && lag < 30;
}

// Why a run that has ended did not reach its target.
absl::Status WhyShortOfTarget(const json& scope) {
  if (const std::string error = GcText(scope, "error"); !error.empty()) return Aborted("{}", error);
  if (const std::string blocker = GcText(scope, "blocked_by"); !blocker.empty()) {
    return Aborted("the GC safe point stopped at {}: it is held back by {}",
                   GcText(scope, "gc_safe_point_time", "0"), blocker);
  }
  return Aborted("the run was interrupted by a change of PD's leader: run it again");
}

}  // namespace

absl::StatusOr<std::string> ShowGc(const PdApi& pd, const GcCommand& command) {
  ASSIGN_OR_RETURN(const json status, pd.Read(kGcStatusPath));
  return command.json ? Indented(status) : FormatGcStatus(status);
}

absl::StatusOr<std::string> SetGcLifetime(const PdApi& pd, const GcCommand& command) {
  RETURN_IF_ERROR(PostGc(pd, "lifetime", command).status());
  return ShowGc(pd, command);
}

absl::StatusOr<std::string> RunGc(const PdApi& pd, const GcCommand& command,
                                  absl::FunctionRef<void(std::string_view)> progress) {
  constexpr std::chrono::milliseconds kPollInterval{250};
  constexpr int kMaxFailedPolls = 40;
  ASSIGN_OR_RETURN(const json run, PostGc(pd, "run", command));
  if (command.no_wait) {
    if (command.json) return Indented(run);
    return fmt::format("PD is advancing the safe points to {}.\n", GcText(run, "target_time", "0"));
  }
  std::string shown;
  int repeats = 20;
  for (int failures = 0;; std::this_thread::sleep_for(kPollInterval)) {
    const absl::StatusOr<json> scope = FetchGcScope(pd, command);
    failures = scope.ok() ? 0 : failures + 1;
    if (failures == kMaxFailedPolls) return scope.status();
    if (!scope.ok()) continue;
    if (MemberOf(*scope, "gc_safe_point") >= MemberOf(run, "target")) {
      if (command.json) return Indented(*scope);
      return fmt::format("The GC safe point is {}; the stores now delete older versions.\n",
                         GcText(*scope, "gc_safe_point_time", "0"));
    }
    const std::string phase = GcText(*scope, "phase");
    if (phase == "idle" && --repeats > 0 && WaitsForIncrement(pd, *scope)) {
      std::this_thread::sleep_for(std::chrono::seconds(1));
      GcCommand again = command;
      again.fields["to"] = CellOf(MemberOf(run, "target"));
      RETURN_IF_ERROR(PostGc(pd, "run", again).status());
      continue;
    }
    if (phase == "idle") return WhyShortOfTarget(*scope);
    if (std::exchange(shown, phase) != phase) progress(phase);
  }
}

absl::StatusOr<std::string> SetGcBarrier(const PdApi& pd, const GcCommand& command) {
  ASSIGN_OR_RETURN(const json barrier, PostGc(pd, "barriers", command));
  if (command.json) return Indented(barrier);
  return fmt::format("Data from {} on is kept until {}.\n", GcText(barrier, "time", "0"),
                     GcText(barrier, "expires", "the barrier is deleted"));
}

absl::StatusOr<std::string> DeleteGcBarrier(const PdApi& pd, const GcCommand& command) {
  std::string query;
  for (const auto& [name, value] : command.fields) {
    if (value.empty()) continue;
    query += fmt::format("{}{}={}", query.empty() ? '?' : '&', name, http::PercentEncode(value));
  }
  return pd.Change("DELETE", "/pd/api/v1/gc/barriers" + query, nullptr, command.json);
}

}  // namespace tikv::client
