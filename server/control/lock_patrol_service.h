// Replicas.PatrolLocks, the store's side of PD's lock patrol.
#pragma once

#include "lib/base/strong_id.h"
#include "lib/rpc/server.h"
#include "server/resolved_ts/resolver.h"

namespace tikv::server {

inline constexpr char kLockPatrolPath[] = "/replicapb.Replicas/PatrolLocks";

// `resolver` must outlive the server's calls.  It is null on a store without transactions.
void RegisterLockPatrol(rpc::Server* server, ClusterId cluster, Resolver* resolver);

}  // namespace tikv::server
