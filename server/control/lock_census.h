// Asks all stores which transactions have locks.
#pragma once

#include "lib/rpc/channel.h"
#include "server/pdclient/pd_client.h"
#include "server/storage/txn/range_deletions.h"

namespace tikv::server {

// Every replica reports its locks, so the census tolerates silence from up to half of the stores.
// The arguments must outlive its calls.
LockCensus CensusOfAllStores(PdClient* pd, rpc::ChannelPool* channels, TaskRunner* runner);

}  // namespace tikv::server
