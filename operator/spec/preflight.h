// The pod that tests a change before any running pod is touched.
#pragma once

#include <string>

#include "operator/api/cluster.h"

namespace tikv_operator::spec {

// A pod that gets as far as `successor` would, without its effects: it passes admission, is
// scheduled, pulls every image, mounts the secrets and config maps, and runs the server with
// --config-check.  It mounts no persistent volume, no service selects it, and the containers that
// the user added are created but never run.  It runs only where `claims` can be used.
api::Json PreflightPod(const api::TikvCluster& cluster, const std::string& name,
                       api::Json successor, const std::vector<std::string>& claims);

// Makes the pod fail without the previous master key's secret.  Servers may restart without it, but
// a rotation must not begin.
void RequirePreviousKey(api::Json* preflight);

// `preflight` with only the CPU and memory that it needs beyond those of `running`, the pod that is
// to be replaced and still holds its share of the node.  `running` may be null.
api::Json WithExtraRequestsOnly(api::Json preflight, const api::Json& running);

}  // namespace tikv_operator::spec
