// DrReplication: a shard's part in the replication mode dr-auto-sync.
#pragma once

#include "server/raftstore/shard/context.h"
#include "server/raftstore/shard/replica_set.h"

namespace tikv::server {

// Keeps the shard's CommitRule, and tells PD how each region that it leads fares under it:
//   INTEGRITY_OVER_LABEL  both sites have all that is committed or, in kAsync, follow closely;
//   SIMPLE_MAJORITY       an entry has waited for a site for the whole timeout, or would forever;
//   UNKNOWN               neither.
class DrReplication {
 public:
  DrReplication(ShardContext* context, ReplicaSet* replicas)
      : context_(*context), replicas_(*replicas) {}

  // Returns whether the state is new, so that PD waits for a heartbeat of every region.
  bool SetRule(CommitRule rule, MonotonicTime now);
  void Tick(MonotonicTime now);
  // Before Hibernation's, so that a leader reports before it sleeps.
  void TickAwake(Replica* replica, MonotonicTime now);
  // REQUIRES: the replica leads.
  void AddStatus(Replica* replica, MonotonicTime now,
                 pdpb::RegionHeartbeatRequest* heartbeat) const;

 private:
  bool enabled() const { return context_.commit_rule.mode != CommitRule::Mode::kMajority; }
  replication_modepb::RegionReplicationState Measure(Replica* replica, MonotonicTime now) const;
  bool HasStalled(const Peer& leader, Duration waited) const;

  ShardContext& context_;
  ReplicaSet& replicas_;
};

}  // namespace tikv::server
