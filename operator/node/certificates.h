// A cluster's TLS secrets: reading the user's, or issuing and renewing the operator's own.
//
// The operator's are <cluster>-ca, <cluster>-tls for PD members and stores, <cluster>-tls-tidb,
// <cluster>-client, <cluster>-client-<name> and <cluster>-tenant-<name>.  A certificate or CA is
// renewed after two thirds of its lifetime.  A new CA is first only added to every ca.crt, and
// signs once that has had time to reach the pods and the clients.
#pragma once

#include <absl/status/status.h>

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "operator/api/cluster.h"
#include "operator/api/tenant.h"
#include "operator/kube/client.h"
#include "operator/node/x509.h"

namespace tikv_operator::node {

// On a TikvCluster, with a new value: its certificates are renewed at once, but not its CA.
constexpr char kRenewAnnotation[] = "tikv.org/renew-certificates";

// The result of reading the secrets.
struct ClusterCertificates {
  std::optional<Credentials> in_use;  // What the pods and the operator use.
  absl::Status problem;               // Why the user's spec cannot be carried out.
  absl::Status lost;                  // Why the secret in use is certainly unfit for a pod.
  std::map<std::string, absl::Status> tenants;  // By UID: whether its secret is in order.
};

// Writes the operator's own secrets, also those of `tenants`, if they are missing or due.
// REQUIRES: cluster.spec.tls.
ClusterCertificates LoadCertificates(kube::Client* client, const api::TikvCluster& cluster,
                                     absl::Time now,
                                     const std::vector<api::TikvTenant>& tenants = {});

}  // namespace tikv_operator::node
