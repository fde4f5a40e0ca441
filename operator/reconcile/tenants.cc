#include <cmath>
#include <cstdlib>
#include <set>

#include "lib/base/bytes.h"
#include "operator/reconcile/steps.h"
#include "operator/reconcile/tenant.h"
#include "operator/spec/grants.h"
#include "operator/spec/objects.h"

namespace tikv_operator::reconcile {
namespace {

// Each takes PD a while, during which nothing else is done for the cluster.
constexpr int kTenantRequestsPerPass = 16;

bool IsHeld(const api::TikvTenant& tenant) {
  return tenant.meta.HasFinalizer(spec::kDataFinalizer);
}

PutStatus PutTenantStatus(const api::TikvTenant& tenant) {
  return {api::RefTo(tenant), tenant.meta.uid, api::ToJson(tenant.status)};
}

bool IsWorthWriting(const api::TenantUsage& before, const api::TenantUsage& now) {
  if (before.over_quota != now.over_quota) return true;
  if (before.bytes == now.bytes && before.rate == now.rate) return false;
  const bool much = std::abs(now.bytes - before.bytes) > before.bytes / 10;
  return now.time - before.time >= absl::Minutes(much ? 1 : 10);
}

void RecordUsage(const Pass& pass, const pdapi::GrantState& state, api::TenantStatus* status) {
  const api::TenantUsage usage{state.bytes, tikv::HumanBytes(static_cast<uint64_t>(state.bytes)),
                               std::llround(state.units_per_second), state.over_quota, pass.now};
  if (!status->usage || IsWorthWriting(*status->usage, usage)) status->usage = usage;
}

// Finds its grant and keyspace.  Returns what that has to wait for; empty if nothing.
std::string LookUpTenant(const Pass& pass, Tenant* tenant) {
  if (std::string why = WhyNoAccessTable(pass); !why.empty()) return why;
  const pdapi::Picture& pd = *pass.seen.pd;
  tenant->grant = pd.access->Find(tenant->status.common_name);
  if (tenant->spec.keyspace.empty()) return "";
  if (!pd.keyspaces) return "PD to list its keyspaces";
  const auto found = pd.keyspaces->find(tenant->spec.keyspace);
  if (found != pd.keyspaces->end()) tenant->keyspace = &found->second;
  return "";
}

// Returns its condition Ready, or nullopt once the object may go.
std::optional<Finding> AdvanceTenant(Pass& pass, Tenant* tenant) {
  const bool deleted = tenant->meta.being_deleted();
  // A namespace that is being deleted loses its pods first, so PD may never answer again.
  if (deleted && pass.cluster.meta.being_deleted()) return std::nullopt;
  if (const std::string why = LookUpTenant(pass, tenant); !why.empty())
    return Finding{false, "Waiting", "waiting for " + why};
  if (deleted) return RemoveTenant(pass, tenant);
  if (tenant->grant != nullptr) RecordUsage(pass, *tenant->grant, &tenant->status);
  return GrantTenant(pass, tenant);
}

// Returns the condition to show.  Repeated requests do not count, or they could starve the others.
Finding SendTenantRequest(Pass& pass, const Tenant& tenant, Finding progress, int* budget) {
  if (pass.cluster.spec.paused) return {false, "Waiting", "waiting for the cluster to be resumed"};
  if (tenant.failure || --*budget >= 0) {
    pass.BeginRefusableTask(tenant.status.common_name);
    pass.Do(PdCall{*tenant.request});
  }
  if (tenant.failure) return {false, "Refused", tenant.failure->message};
  pass.Wait(absl::Seconds(1));
  return progress;
}

void SetTenantFinalizer(Pass& pass, const api::TikvTenant& tenant, bool held) {
  SetFinalizers action = reconcile::Release(api::RefTo(tenant), tenant.meta);
  if (held) action.finalizers.emplace_back(spec::kDataFinalizer);
  pass.BeginTask();
  pass.Do(std::move(action));
}

void RunTenant(Pass& pass, const api::TikvTenant& object, int* budget) {
  Tenant tenant{object};
  tenant.status.common_name = spec::TenantCommonName(pass.cluster, object);
  if (!spec::OperatorIssuesCertificates(pass.cluster)) tenant.status.secret_name.clear();
  tenant.failure = pass.TakeFailure(tenant.status.common_name);
  std::optional<Finding> ready = AdvanceTenant(pass, &tenant);
  if (!ready) return SetTenantFinalizer(pass, object, false);
  // Not earlier: a tenant that never got anything can be deleted without asking PD.
  if (!IsHeld(object) && (tenant.request || tenant.grant != nullptr))
    return SetTenantFinalizer(pass, object, true);
  if (tenant.request) ready = SendTenantRequest(pass, tenant, *ready, budget);
  SetCondition(pass.now, tenant.meta, "Ready", *ready, &tenant.status.conditions);
  pass.BeginTask();
  if (tenant.status != object.status) pass.Do(PutTenantStatus(tenant));
}

// Certificates from the user's CA may work in a copy of a cluster, which has to serve them after a
// failover even if nobody has copied the TikvTenants.
bool InheritsTenants(const api::TikvCluster& cluster) {
  const bool copy = !cluster.status.restore.phase.empty() || !cluster.status.standby.phase.empty();
  return copy && !spec::OperatorIssuesCertificates(cluster);
}

// They came with a backup or with kept volumes, or somebody has removed a finalizer.
void RevokeOrphanedGrants(Pass& pass, const std::set<std::string>& owned, int budget) {
  if (!pass.seen.tenants_known || pass.cluster.spec.paused || IsLoadingData(pass) ||
      InheritsTenants(pass.cluster) || !WhyNoAccessTable(pass).empty())
    return;
  for (const auto& [name, grant] : pass.seen.pd->access->grants) {
    if (!name.starts_with(spec::kTenantNamePrefix) || owned.contains(name)) continue;
    pass.Wait(absl::Seconds(1));
    if (--budget < 0) return;
    pass.BeginTask();
    pass.Do(PdCall{pdapi::RevokeGrant{name}});
    pass.Do(Event{api::RefTo(pass.cluster), false, "GrantRevoked", name + " has no TikvTenant"});
  }
}

}  // namespace

void RunTenants(Pass& pass) {
  int budget = kTenantRequestsPerPass;
  std::set<std::string> owned;
  for (const api::TikvTenant& tenant : pass.seen.tenants) {
    if (tenant.meta.being_deleted() && !IsHeld(tenant)) continue;
    owned.insert(spec::TenantCommonName(pass.cluster, tenant));
    RunTenant(pass, tenant, &budget);
  }
  RevokeOrphanedGrants(pass, owned, budget);
}

void AbandonTenants(const Observed& seen, Plan* plan) {
  for (const api::TikvTenant& object : seen.tenants) {
    if (IsHeld(object)) {
      plan->tasks.push_back({{Release(api::RefTo(object), object.meta)}});
      continue;
    }
    api::TikvTenant tenant = object;
    tenant.status.secret_name.clear();
    tenant.status.usage.reset();
    SetCondition(seen.now, tenant.meta, "Ready",
                 {false, "NoCluster", "there is no TikvCluster " + seen.cluster.meta.name},
                 &tenant.status.conditions);
    if (tenant.status != object.status) plan->tasks.push_back({{PutTenantStatus(tenant)}});
  }
}

}  // namespace tikv_operator::reconcile
