// cdcpb.ChangeData: connects its streams to the store's change feed.
#pragma once

#include "lib/rpc/server.h"
#include "server/cdc/change_feed.h"

namespace tikv::server {

struct TenantDependencies;

// `feed` and `tenants` must outlive the server.  A subscription that the tenant gate refuses ends
// its whole stream.
void RegisterChangeData(rpc::Server* server, cdc::ChangeFeed* feed,
                        const TenantDependencies* tenants = nullptr);

}  // namespace tikv::server
