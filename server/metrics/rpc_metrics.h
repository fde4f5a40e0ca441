// What lib/rpc's server counts, for /metrics.
#pragma once

#include "lib/metrics/metrics.h"

namespace tikv::rpc {
class Server;
}

namespace tikv::server {

void CollectRpcServer(const rpc::Server& server, metrics::Samples* samples);

// Counts and times the ImportSST calls that move data.  Call it after they are registered, before
// the server listens.  The registry must outlive the server.
void ObserveImportCalls(rpc::Server* server, metrics::Registry* registry);

}  // namespace tikv::server
