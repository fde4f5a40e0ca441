// The service replicapb.Replicas, and Debug's CheckRegionConsistency.
#pragma once

#include "lib/base/strong_id.h"
#include "server/raftstore/store/raft_store.h"
#include "server/storage/txn/safe_points.h"

namespace tikv::server {

// `regions` must outlive the server's calls.
void RegisterReplicaService(rpc::Server* server, ClusterId cluster, RaftStore* regions);

// RefreshSafePoints, with which PD puts new safe points into effect before the next poll.  `guard`
// must outlive the server's calls.
void RegisterSafePointRefresh(rpc::Server* server, SafePointGuard* guard);

}  // namespace tikv::server
