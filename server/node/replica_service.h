// The service replicapb.Replicas, and Debug's CheckRegionConsistency.
#pragma once

#include "lib/base/strong_id.h"
#include "server/raftstore/store/raft_store.h"

namespace tikv::server {

// `regions` must outlive the server's calls.
void RegisterReplicaService(rpc::Server* server, ClusterId cluster, RaftStore* regions);

}  // namespace tikv::server
