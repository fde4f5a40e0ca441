#include <absl/strings/ascii.h>
#include <fmt/core.h>

#include "lib/base/cluster_format.h"
#include "operator/reconcile/steps.h"
#include "operator/spec/grants.h"

namespace tikv_operator::reconcile {
namespace {

constexpr char kAccessStep[] = "SetAccess";

std::string ModeInPd(const std::string& mode) {
  return mode == api::kAccessDisabled ? pdapi::kModeOff : absl::AsciiStrToLower(mode);
}

std::string ModeInStatus(const std::string& mode) {
  if (mode == pdapi::kModeOff) return "";
  return mode == pdapi::kModeLog ? api::kAccessLog : api::kAccessEnforce;
}

bool HasRole(const pdapi::GrantState* actual, const std::string& role) {
  return actual == nullptr ? role == api::kNoRole
                           : actual->grant.role == absl::AsciiStrToLower(role);
}

// Issued certificates, except for the monitor's, stay the administrators that they are without
// access control.  All of it comes from the user's spec: the accepted one may still have a client
// whose lower role is gone.
api::Roles WantedRoles(const Pass& pass) {
  const api::TikvCluster& wanted = pass.seen.cluster;
  api::Roles roles = wanted.spec.access.roles;
  for (const std::string& name : spec::ClientCommonNames(wanted))
    roles.emplace(name, name == spec::kMonitorCommonName ? api::kMonitorRole : api::kAdminRole);
  if (wanted.spec.tidb && spec::OperatorIssuesCertificates(wanted))
    roles.emplace(spec::kTidbCommonName, api::kAdminRole);
  const bool tidb_runs = std::ranges::any_of(pass.seen.pods, [](const api::Pod& pod) {
    return pod.meta.Label(api::kComponentLabel) == spec::kTidb;
  });
  for (const auto& [name, role] : pass.cluster.status.access.roles)
    roles.emplace(name, name == spec::kTidbCommonName && tidb_runs ? role : api::kNoRole);
  return roles;
}

// A grant from tikv-ctl gives way only to spec.access.roles, and a tenant's not even to that.
bool MayReplaceGrant(const Pass& pass, const std::string& name, const pdapi::GrantState& actual) {
  if (actual.grant.role == pdapi::kTenantRole) return false;
  const api::Roles& ours = pass.cluster.status.access.roles;
  return pass.cluster.spec.access.roles.contains(name) ||
         (ours.contains(name) && HasRole(&actual, ours.at(name)));
}

// Records whether the name's grant is the operator's, and returns the change that it needs.
std::optional<pdapi::Call> PlanRole(Pass& pass, const std::string& name, const std::string& role) {
  api::Roles& ours = pass.cluster.status.access.roles;
  const pdapi::GrantState* actual = pass.seen.pd->access->Find(name);
  const bool replaceable = actual != nullptr && MayReplaceGrant(pass, name, *actual);
  if (!replaceable) ours.erase(name);
  if (role == api::kNoRole) {
    if (replaceable) return pdapi::RevokeGrant{name};
    return std::nullopt;
  }
  if (actual == nullptr || HasRole(actual, role)) ours[name] = role;
  if (HasRole(actual, role)) return std::nullopt;
  if (actual == nullptr || replaceable)
    return pdapi::SetGrant{name, {.role = absl::AsciiStrToLower(role)}};
  if (pass.cluster.spec.access.roles.contains(name)) {
    pass.failures.push_back(
        {name, "GrantConflict",
         fmt::format("spec.access.roles: {} has a tenant's grant from tikv-ctl: revoke that, or "
                     "remove the entry",
                     name)});
  }
  return std::nullopt;
}

// In an order that locks nobody out: roles before the checks begin, and after they end.
std::vector<pdapi::Call> PlanAccess(Pass& pass) {
  std::vector<pdapi::Call> calls;
  for (const auto& [name, role] : WantedRoles(pass)) {
    if (auto call = PlanRole(pass, name, role)) calls.push_back(*std::move(call));
  }
  const api::AccessSpec& wanted = pass.cluster.spec.access;
  if (const std::string mode = ModeInPd(wanted.mode); mode != pass.seen.pd->access->mode)
    calls.insert(wanted.enabled() ? calls.end() : calls.begin(), pdapi::SetAccessMode{mode});
  return calls;
}

void AwaitAccess(Pass& pass, std::string what) {
  pass.Wait(absl::Seconds(2));
  pass.Step(kAccessStep, pass.cluster.meta.name, std::move(what));
}

}  // namespace

std::string WhyNoAccessTable(const Pass& pass) {
  if (pass.cluster.spec.stopped) return "the cluster to be started";
  if (!pass.seen.pd) return "PD to answer";
  if (pass.seen.pd->stores.empty()) return "a store to be up";
  if (pass.seen.pd->cluster_format < tikv::kAccessControlFormat) {
    return fmt::format("cluster format {}, which needs version 0.2.0 and must not be held",
                       tikv::kAccessControlFormat);
  }
  return pass.seen.pd->access ? "" : "PD's access table: " + pass.seen.pd->access_error;
}

void ObserveAccess(Pass& pass) {
  if (!pass.seen.pd || !pass.seen.pd->access) return;
  api::AccessStatus& status = pass.cluster.status.access;
  const std::string mode = ModeInStatus(pass.seen.pd->access->mode);
  if (std::exchange(status.mode, mode) != mode) status.pending = true;
  if (!pass.seen.pd->access->stores_behind) status.pending.reset();
}

void ManageAccess(Pass& pass) {
  const std::optional<Failure> failure = pass.TakeFailure(kAccessStep);
  const api::ClusterSpec& wanted = pass.cluster.spec;
  if (wanted.access.mode.empty() || wanted.stopped || !pass.seen.pd) return;
  // AcceptSpec reports it.  Turning access control off must work all the same.
  if (wanted.access.enabled() && !spec::CheckAccess(pass.seen.cluster).ok()) return;
  if (const std::string why = WhyNoAccessTable(pass); !why.empty()) {
    if (wanted.access.enabled() || pass.cluster.status.access.enabled()) AwaitAccess(pass, why);
    return;
  }
  std::vector<pdapi::Call> calls = PlanAccess(pass);
  if (calls.empty()) {
    if (pass.cluster.status.access.pending) AwaitAccess(pass, "the stores to confirm the mode");
    return;
  }
  if (wanted.paused) return AwaitAccess(pass, "the cluster to be resumed");
  pass.BeginRefusableTask(kAccessStep);
  for (pdapi::Call& call : calls) pass.Do(PdCall{std::move(call)});
  AwaitAccess(pass, "PD to accept spec.access" + (failure ? ": " + failure->message : ""));
}

}  // namespace tikv_operator::reconcile
