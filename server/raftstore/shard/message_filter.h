// MessageFilter: decides which replica an incoming Raft message is for, if any.
#pragma once

#include <vector>

#include "server/raftstore/shard/context.h"
#include "server/raftstore/shard/early_messages.h"
#include "server/raftstore/shard/lifecycle.h"
#include "server/raftstore/shard/replica_set.h"
#include "server/raftstore/shard/stale_replicas.h"

namespace tikv::server {

// Refuses what no member of the region can have sent, creates replicas that a leader has added,
// and tells removed ones that they are gone.  No message alone destroys a replica that has data.
class MessageFilter {
 public:
  MessageFilter(ShardContext* context, ReplicaSet* replicas, Lifecycle* lifecycle,
                StaleReplicaCheck* stale)
      : context_(*context), replicas_(*replicas), lifecycle_(*lifecycle), stale_(*stale) {}

  // The replica that is to step the message; null if none.
  Replica* Route(const raft_serverpb::RaftMessage& message);
  // The sender says that the receiver was removed.
  void OnTombstone(const raft_serverpb::RaftMessage& message);

  // What came for the child of a split before the split was applied here.
  std::vector<raft_serverpb::RaftMessage> TakeEarly(const metapb::Region& child) {
    return early_.Take(child.id());
  }
  void ExpireEarly() { early_.Expire(); }

 private:
  Replica* RouteTo(Replica* replica, const raft_serverpb::RaftMessage& message);
  bool IsPlausible(const raft_serverpb::RaftMessage& message, const Replica* replica) const;
  bool IsBelowVoteFloor(const raft_serverpb::RaftMessage& message) const;
  bool MayCreate(const raft_serverpb::RaftMessage& message);
  bool IsForDestroyed(const raft_serverpb::RaftMessage& message);
  void KeepIfEarly(const raft_serverpb::RaftMessage& message);
  void SendTombstone(const raft_serverpb::RaftMessage& cause, const metapb::RegionEpoch& epoch);
  Replica* Refuse() const;

  ShardContext& context_;
  ReplicaSet& replicas_;
  Lifecycle& lifecycle_;
  StaleReplicaCheck& stale_;
  EarlyMessages early_;
};

}  // namespace tikv::server
