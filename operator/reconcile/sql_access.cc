#include <fmt/core.h>

#include <algorithm>

#include "operator/reconcile/health.h"
#include "operator/reconcile/steps.h"
#include "operator/spec/objects.h"
#include "operator/spec/tidb.h"

namespace tikv_operator::reconcile {
namespace {

constexpr char kPasswordStep[] = "SetRootPassword", kPasswordNotSet[] = "RootPasswordNotSet";

void SendRootPassword(Pass& pass, const std::string& secret, const std::string& version) {
  const std::vector<const api::Pod*> pods = TidbPods(pass);
  const auto ready = std::ranges::find_if(pods, &api::Pod::ready);
  if (ready == pods.end()) return;
  pass.Do(SetRootPassword{spec::HostOf(pass.cluster, (*ready)->meta.name), secret, version});
  pass.Step(kPasswordStep, spec::TidbGroupName(pass.cluster), "TiDB to accept the password");
  if (pass.block_reason.empty()) pass.Wait(absl::Seconds(1));
}

// A pass that ended early has brought no answer, which must not look like progress.
void KeepRefusal(Pass& pass) {
  const api::ClusterStatus& before = pass.seen.cluster.status;
  const api::Condition* blocked = api::FindCondition(before.conditions, "Blocked");
  const bool refused = blocked != nullptr && blocked->reason == kPasswordNotSet &&
                       before.current_step && before.current_step->name == kPasswordStep;
  if (refused && pass.failures.empty()) pass.Block(kPasswordNotSet, blocked->message);
}

void SyncRootPassword(Pass& pass) {
  const std::string& secret = pass.cluster.spec.tidb->root_password_secret_name;
  std::string& in_force = pass.cluster.status.root_password_version;
  if (secret.empty()) return in_force.clear();
  const auto found = pass.seen.dependencies.find({"Secret", secret, spec::kPasswordEntry});
  if (found == pass.seen.dependencies.end())
    return pass.Step(kPasswordStep, spec::TidbGroupName(pass.cluster), "secret " + secret);
  const DependencyState& state = found->second;
  if (!state.problem.empty()) {
    return pass.Block(kPasswordNotSet,
                      fmt::format("Secret {0} {1}: create it with `kubectl create secret generic "
                                  "{0} --from-file=password=FILE`",
                                  secret, state.problem));
  }
  for (const Configured& answer : pass.seen.configured) {
    if (answer.who != SetRootPassword::kWho || answer.config != state.version) continue;
    if (answer.refusal.empty()) {
      in_force = state.version;
    } else {
      pass.Block(kPasswordNotSet, answer.refusal);
    }
  }
  if (in_force == state.version) return;
  KeepRefusal(pass);
  SendRootPassword(pass, secret, state.version);
}

void EnsureSqlService(Pass& pass) {
  const std::optional<api::SqlService>& wanted = pass.cluster.spec.tidb->external_service;
  const std::string name = spec::TidbGroupName(pass.cluster) + spec::kExternalSuffix;
  const api::Service* there = FindByName(pass.seen.services, name);
  if (!wanted) {
    if (there != nullptr) pass.EnsureDeleted(*there);
    return;
  }
  if (there == nullptr && pass.cluster.status.root_password_version.empty()) return;
  const api::ExternalAccess access{"", wanted->type, wanted->annotations, wanted->source_ranges};
  pass.Ensure(spec::ExternalService(spec::TidbService(pass.cluster), access, {}),
              pass.seen.services);
}

}  // namespace

void ManageSqlAccess(Pass& pass) {
  if (!pass.cluster.spec.paused) SyncRootPassword(pass);
  pass.BeginTask();
  EnsureSqlService(pass);
}

}  // namespace tikv_operator::reconcile
