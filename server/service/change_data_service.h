// cdcpb.ChangeData: connects its streams to the store's change feed.
#pragma once

#include "lib/rpc/server.h"
#include "server/cdc/change_feed.h"

namespace tikv::server {

// `feed` must outlive the server.
void RegisterChangeData(rpc::Server* server, cdc::ChangeFeed* feed);

}  // namespace tikv::server
