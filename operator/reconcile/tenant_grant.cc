#include <fmt/core.h>

#include "lib/base/status.h"
#include "operator/reconcile/tenant.h"
#include "operator/spec/grants.h"

namespace tikv_operator::reconcile {
namespace {

bool WasReady(const Tenant& tenant) {
  const api::Condition* ready = api::FindCondition(tenant.status.conditions, "Ready");
  return ready != nullptr && ready->status == "True" &&
         ready->observed_generation == tenant.meta.generation;
}

// While access control is off, a certificate would make its holder an administrator.
void AllowCertificate(const Pass& pass, Tenant* tenant) {
  const api::AccessStatus& access = pass.cluster.status.access;
  if (spec::OperatorIssuesCertificates(pass.cluster) && !access.mode.empty() && !access.pending)
    tenant->status.secret_name = spec::TenantSecretName(*tenant);
}

// What a new tenant wrote meanwhile would be deleted too.
std::optional<Finding> AwaitPurges(const Pass& pass, const Tenant& tenant,
                                   const pdapi::Grant& wanted) {
  if (WasGranted(pass, tenant)) return std::nullopt;
  for (const api::TikvTenant& other : pass.seen.tenants) {
    if (!other.meta.being_deleted() ||
        spec::WithoutSharedData(wanted, spec::GrantOf(other.spec)) == wanted)
      continue;
    return Finding{false, "Waiting",
                   fmt::format("waiting for TikvTenant {} to be deleted", other.meta.name)};
  }
  return std::nullopt;
}

// nullopt if it needs none, or can use it.
std::optional<Finding> EnsureKeyspace(const Pass& pass, Tenant* tenant) {
  const std::string& name = tenant->spec.keyspace;
  if (name.empty()) return std::nullopt;
  const pdapi::Keyspace* keyspace = tenant->keyspace;
  // A rebuilt PD has forgotten the name, and a new keyspace would hide the data.
  if (const std::optional<int64_t>& id = tenant->status.keyspace_id;
      id && WasGranted(pass, *tenant) && (keyspace == nullptr || keyspace->id != *id)) {
    return Finding{false, "KeyspaceLost",
                   fmt::format("PD no longer has keyspace {} with ID {}: after a rebuild of PD, "
                               "create it with that ID; else create this TikvTenant anew",
                               name, *id)};
  }
  if (keyspace == nullptr) {
    tenant->request = pdapi::CreateKeyspace{name};
    return Finding{false, "Granting", "waiting for PD to create the keyspace"};
  }
  if (keyspace->enabled) return std::nullopt;
  return Finding{false, "KeyspaceNotEnabled",
                 fmt::format("to use the keyspace and its data, run `tikv-ctl keyspace {} {}`",
                             keyspace->deleted ? "undelete" : "enable", name)};
}

// nullopt if it needs none yet, or has it.
std::optional<Finding> AwaitSecret(Pass& pass, const Tenant& tenant) {
  if (tenant.status.secret_name.empty()) return std::nullopt;
  const auto problem = pass.seen.tenant_secrets.find(tenant.meta.uid);
  if (problem == pass.seen.tenant_secrets.end()) {
    pass.Wait(absl::Seconds(2));
    return Finding{false, "Granting", "waiting for its secret"};
  }
  if (problem->second.empty()) return std::nullopt;
  return Finding{false, "SecretFailed", problem->second};
}

// REQUIRES: PD has the grant that it should have.
Finding ConfirmGrant(Pass& pass, Tenant* tenant) {
  const api::AccessStatus& access = pass.cluster.status.access;
  // Or each change of one grant would rewrite the status of all tenants, twice.
  const bool in_force = (tenant->grant->ready || WasReady(*tenant)) && !access.pending;
  in_force ? AllowCertificate(pass, tenant) : pass.Wait(absl::Seconds(2));
  if (std::optional<Finding> missing = AwaitSecret(pass, *tenant)) return *missing;
  if (access.mode != api::kAccessEnforce) {
    return {false, "NotEnforced",
            "the cluster does not enforce rights and limits: set its spec.access.mode to Enforce"};
  }
  if (!in_force) return {false, "Granting", "waiting for its regions, and for the stores"};
  if (spec::OperatorIssuesCertificates(pass.cluster)) return {true, "Granted", ""};
  return {true, "GrantedWithoutSecret",
          "the operator cannot sign for the CA of spec.tls.secretName: issue a client certificate "
          "with the common name " +
              tenant->status.common_name};
}

}  // namespace

Finding GrantTenant(Pass& pass, Tenant* tenant) {
  if (const absl::Status valid = spec::CheckTenant(pass.cluster, tenant->spec); !valid.ok())
    return {false, "Invalid", std::string(tikv::Message(valid))};
  if (IsLoadingData(pass)) {
    AllowCertificate(pass, tenant);  // So that applications can be prepared for a failover.
    return {false, "Waiting",
            pass.IsRestoring() ? "waiting for the cluster to be restored"
                               : "waiting for the standby to be promoted"};
  }
  const pdapi::Grant wanted = spec::GrantOf(tenant->spec);
  if (std::optional<Finding> waiting = AwaitPurges(pass, *tenant, wanted)) return *waiting;
  if (std::optional<Finding> missing = EnsureKeyspace(pass, tenant)) return *missing;
  if (tenant->grant == nullptr || tenant->grant->grant != wanted) {
    tenant->request = pdapi::SetGrant{tenant->status.common_name, wanted};
    return {false, "Granting", "waiting for PD to accept the grant"};
  }
  tenant->status.cluster_id = pass.cluster.status.cluster_id;
  if (tenant->keyspace != nullptr) tenant->status.keyspace_id = tenant->keyspace->id;
  return ConfirmGrant(pass, tenant);
}

}  // namespace tikv_operator::reconcile
