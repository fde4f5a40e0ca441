// The objects of a cluster's TiDB servers, apart from their pods (pods.h).
#pragma once

#include <absl/status/statusor.h>

#include <string>

#include "operator/api/cluster.h"

namespace tikv_operator::spec {

constexpr char kPasswordEntry[] = "password";  // In the secret with root's password.

// Where SQL clients connect: any server that is ready.
api::Json TidbService(const api::TikvCluster& cluster);
// Where the other servers reach the pod `name`, by a host name that the cluster's certificate has.
api::Json TidbPeerService(const api::TikvCluster& cluster, const std::string& name);

// Fails if root has a password, but only the user knows which certificates may use the status port.
absl::Status CheckTidbStatusPort(const api::TikvCluster& cluster);

// Like ConfigMapObject.  REQUIRES: cluster.spec.tidb.
absl::StatusOr<api::Json> TidbConfigMap(const api::TikvCluster& cluster);

}  // namespace tikv_operator::spec
