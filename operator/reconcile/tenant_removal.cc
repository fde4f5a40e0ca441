#include <fmt/core.h>

#include "operator/reconcile/follower.h"
#include "operator/reconcile/jobs.h"
#include "operator/reconcile/tenant.h"
#include "operator/spec/grants.h"
#include "operator/spec/revision.h"

namespace tikv_operator::reconcile {
namespace {

std::string PurgeJobKind(const Tenant& tenant) {
  return "purge-" + spec::HashOf(tenant.meta.uid).substr(8);
}

// What is to be deleted with the tenant: only what it was granted, and nobody else has.
pdapi::Grant DataToPurge(const Pass& pass, const Tenant& tenant) {
  if (!IsBeingPurged(pass, tenant)) return {};
  pdapi::Grant data = spec::GrantOf(tenant.spec);
  for (const auto& [name, other] : pass.seen.pd->access->grants)
    data = spec::WithoutSharedData(std::move(data), other.grant);
  for (const api::TikvTenant& other : pass.seen.tenants) {
    if (WasGranted(pass, other) && !IsBeingPurged(pass, other))
      data = spec::WithoutSharedData(std::move(data), spec::GrantOf(other.spec));
  }
  if (tenant.keyspace == nullptr || tenant.keyspace->id != tenant.status.keyspace_id)
    data.keyspaces.clear();
  return data;
}

// nullopt once they are deleted.
std::optional<Finding> PurgePrefixes(Pass& pass, const Tenant& tenant, const pdapi::Grant& data) {
  const JobRequest request{.kind = PurgeJobKind(tenant),
                           .args = spec::PurgeArgs(data),
                           .awaited = pass.cluster.spec.paused ? "the cluster to be resumed" : ""};
  if (request.args.empty()) {
    // The policy may have changed.  No successor may get the prefix while that pod runs.
    const api::Pod* pod = LiveJobPod(pass, request.kind);
    if (pod == nullptr) return std::nullopt;
    return Finding{false, "DeletingData", fmt::format("waiting for pod {} to end", pod->meta.name)};
  }
  const Job job = RunJob(pass, request);
  if (job.phase == api::kComplete) return std::nullopt;
  RepeatJob(pass, job);
  if (job.phase == api::kFailed || job.cannot_start) {
    return Finding{false, "DeletionFailed",
                   fmt::format("pod {}: {}. To give up, set spec.deletionPolicy to Retain",
                               job.name, job.message)};
  }
  return Finding{false, "DeletingData",
                 job.message.empty() ? "waiting for pod " + job.name : job.message};
}

}  // namespace

std::optional<Finding> RemoveTenant(Pass& pass, Tenant* tenant) {
  if (tenant->grant != nullptr) {
    tenant->request = pdapi::RevokeGrant{tenant->status.common_name};
    return Finding{false, "Revoking", "waiting for PD to remove the grant"};
  }
  // A job that has begun must not lose its pod whenever another grant changes.
  if (pass.seen.pd->access->stores_behind && LiveJobPod(pass, PurgeJobKind(*tenant)) == nullptr) {
    pass.Wait(absl::Seconds(2));
    return Finding{false, "Revoking", "waiting for the stores to confirm it"};
  }
  const pdapi::Grant data = DataToPurge(pass, *tenant);
  if (!data.keyspaces.empty() && !tenant->keyspace->deleted) {
    tenant->request = pdapi::DeleteKeyspace{tenant->spec.keyspace};
    return Finding{false, "DeletingData", "waiting for PD to delete the keyspace"};
  }
  if (std::optional<Finding> purging = PurgePrefixes(pass, *tenant, data)) return purging;
  if (tenant->spec.deletion_policy == "Delete" && data != spec::GrantOf(tenant->spec)) {
    pass.Announce({api::RefTo(pass.cluster), true, "TenantDataKept",
                   fmt::format("TikvTenant {} leaves data that another grant has, or that it was "
                               "never granted",
                               tenant->meta.name)});
  }
  return std::nullopt;
}

}  // namespace tikv_operator::reconcile
