// Which members a region's leader can count on at the moment.
#pragma once

#include "proto/extensions.pb.h"
#include "server/raftstore/shard/context.h"

namespace tikv::server {

// REQUIRES: the peer leads, and Hibernation::RefreshMembers was called.
replicapb::LeaderView LeaderViewOf(const Peer& leader, const ShardContext& context);

}  // namespace tikv::server
