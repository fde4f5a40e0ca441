// replicapb.Replicas/WriteVersions: a standby's rows as plain writes.  For a few rows, staging and
// ingesting a file would cost a hundred times as much.
#pragma once

#include "lib/rpc/server.h"
#include "server/port/replicated_engine.h"
#include "server/service/request_gate.h"

namespace tikv::server {

// Both must outlive the server.
void RegisterWriteVersions(rpc::Server* server, const RequestGate* gate, ReplicatedEngine* engine);

}  // namespace tikv::server
