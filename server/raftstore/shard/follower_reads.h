// FollowerReads: the leaders' part in their followers' reads.
#pragma once

#include "server/raftstore/peer/read_context.h"
#include "server/raftstore/shard/context.h"
#include "server/raftstore/shard/hibernation.h"
#include "server/raftstore/shard/replica_set.h"

namespace tikv::server {

// Has the ReadFencer carry out a request's ReadFence, and then the leader answer it.  A request
// that is dropped is repeated by its sender.
class FollowerReads {
 public:
  static constexpr size_t kMaxFencing = 4096;

  FollowerReads(ShardContext* context, ReplicaSet* replicas, Hibernation* hibernation)
      : context_(*context), replicas_(*replicas), hibernation_(*hibernation) {}

  // False if the message is Raft's to handle.
  bool Take(Replica* replica, const eraftpb::Message& message);

 private:
  void Answer(Replica* replica, const ReadContext& read);

  ShardContext& context_;
  ReplicaSet& replicas_;
  Hibernation& hibernation_;
  size_t fencing_ = 0;  // Requests that are with the fencer.
};

}  // namespace tikv::server
