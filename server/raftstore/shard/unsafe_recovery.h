// UnsafeRecovery: a shard's part in reviving regions that have lost their quorum for good.
// pd/recovery/README.md describes the protocol.
#pragma once

#include <vector>

#include "proto/pdpb.pb.h"
#include "server/raftstore/shard/context.h"
#include "server/raftstore/shard/hibernation.h"
#include "server/raftstore/shard/lifecycle.h"
#include "server/raftstore/shard/replica_set.h"

namespace tikv::server {

// Keeps no state.  An order that does not fit the replica's present state is skipped: PD sees that
// in the next report, and plans again.
class UnsafeRecovery {
 public:
  UnsafeRecovery(ShardContext* context, ReplicaSet* replicas, Hibernation* hibernation,
                 Lifecycle* lifecycle)
      : context_(*context),
        replicas_(*replicas),
        hibernation_(*hibernation),
        lifecycle_(*lifecycle) {}

  // Starts the orders that concern this shard.
  void Execute(const pdpb::RecoveryPlan& plan);
  // Adds the replicas that have data.
  void Report(pdpb::StoreReport* report) const;

 private:
  void CommitLog(Replica* replica);
  void Replace(const metapb::Region& expected, std::vector<RegionPtr> successors);
  void CreateEmpty(const RegionPtr& region);
  bool IsLeaderless(const Peer& peer) const;
  uint64_t LastUsableIndex(const Peer& peer) const;

  ShardContext& context_;
  ReplicaSet& replicas_;
  Hibernation& hibernation_;
  Lifecycle& lifecycle_;
};

}  // namespace tikv::server
