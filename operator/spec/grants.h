// The names and grants that a cluster's clients and tenants get.
#pragma once

#include <absl/status/status.h>

#include <string>
#include <vector>

#include "operator/api/cluster.h"
#include "operator/api/tenant.h"
#include "operator/pdapi/access.h"

namespace tikv_operator::spec {

// Common names that start with this belong to TikvTenants, and no others do.
constexpr char kTenantNamePrefix[] = "tikvtenant.";

// In a certificate from the operator, it depends on the tenant's UID.  So an earlier tenant's
// certificate is of no use when its name is taken again.
std::string TenantCommonName(const api::TikvCluster& cluster, const api::TikvTenant& tenant);
std::string TenantSecretName(const api::TikvTenant& tenant);  // basic-tenant-shop

// Of the certificate for Prometheus, which a cluster with spec.access.mode has.
constexpr char kMonitorCommonName[] = "monitor";

// Those of the client certificates that the operator issues.  Each is in the secret
// <cluster>-<common name>.
std::vector<std::string> ClientCommonNames(const api::TikvCluster& cluster);

// InvalidArgument if spec.access is invalid, or if the servers would check rights without being
// able to recognize each other.
absl::Status CheckAccess(const api::TikvCluster& cluster);
// InvalidArgument if this cluster cannot have the tenant.  PD checks the rest.
absl::Status CheckTenant(const api::TikvCluster& cluster, const api::TenantSpec& tenant);

pdapi::Grant GrantOf(const api::TenantSpec& tenant);
// `grant` without the prefixes and keyspaces of which `other` has a part.
pdapi::Grant WithoutSharedData(pdapi::Grant grant, const pdapi::Grant& other);
// The arguments with which tikv-ctl deletes the grant's prefixes; empty if it has none.
std::vector<std::string> PurgeArgs(const pdapi::Grant& grant);

}  // namespace tikv_operator::spec
