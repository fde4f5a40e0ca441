// The password of TiDB's root user.
#pragma once

#include <absl/status/statusor.h>

#include <functional>
#include <string>

#include "operator/kube/client.h"
#include "operator/reconcile/reconcile.h"

namespace tikv_operator::node {

// Logs in to the TiDB on `host` as root, and runs `statement` unless it is empty.  Unauthenticated
// if the password is wrong, FailedPrecondition for TiDB's other refusals.
using SqlAsRoot = std::function<absl::Status(const std::string& host, const std::string& password,
                                             const std::string& statement)>;

// Returns why the password cannot be set, or "" once a login with it has succeeded.  Changing it
// takes the old one, so the secret CLUSTER-tidb-applied-password keeps a copy.
absl::StatusOr<std::string> ApplyRootPassword(kube::Client* client, const SqlAsRoot& sql,
                                              const api::TikvCluster& cluster,
                                              const reconcile::SetRootPassword& request);

}  // namespace tikv_operator::node
