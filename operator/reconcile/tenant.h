// One TikvTenant within a pass: what granting and removing it have in common.
#pragma once

#include <optional>
#include <string>

#include "operator/reconcile/health.h"
#include "operator/reconcile/pass.h"

namespace tikv_operator::reconcile {

// A tenant, and what PD has for it.  Changes to `status` are written at the end.
struct Tenant : api::TikvTenant {
  const pdapi::GrantState* grant = nullptr;   // Null if it has none.
  const pdapi::Keyspace* keyspace = nullptr;  // The one that has its spec's name, or null.
  std::optional<Failure> failure;             // Of the last pass's request.
  std::optional<pdapi::Call> request;         // To be sent to PD.
};

// Whether it has, or has had, a grant in this very cluster.
inline bool WasGranted(const Pass& pass, const api::TikvTenant& tenant) {
  return !tenant.status.cluster_id.empty() &&
         tenant.status.cluster_id == pass.cluster.status.cluster_id;
}

// Whether it is being deleted together with its data.
inline bool IsBeingPurged(const Pass& pass, const api::TikvTenant& tenant) {
  return tenant.meta.being_deleted() && tenant.spec.deletion_policy == "Delete" &&
         WasGranted(pass, tenant);
}

// A restore or a standby brings grants and keyspaces of its own.
inline bool IsLoadingData(const Pass& pass) {
  return pass.IsRestoring() || api::IsStandby(pass.cluster);
}

// These take the next step, and return the tenant's condition Ready.
// REQUIRES: PD's access table is known, and its keyspaces if the tenant names one.
Finding GrantTenant(Pass& pass, Tenant* tenant);
// nullopt once the object may go.
std::optional<Finding> RemoveTenant(Pass& pass, Tenant* tenant);

}  // namespace tikv_operator::reconcile
