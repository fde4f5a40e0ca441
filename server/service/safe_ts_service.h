// The store's safe timestamp, for clients and for operators.
#pragma once

#include "lib/http/router.h"
#include "lib/rpc/server.h"
#include "server/resolved_ts/resolver.h"

namespace tikv::server {

// GetStoreSafeTS.  Its answer covers all replicas, and so holds for whatever range is asked for.
// The resolver must outlive the server.
void RegisterSafeTs(rpc::Server* server, const Resolver* resolver);
// GET /safe-ts: the same, with what holds it back.
void RegisterSafeTs(http::Router* router, Resolver* resolver);

}  // namespace tikv::server
