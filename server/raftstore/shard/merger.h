// Merger: takes a shard's replicas through merges.  ../merge.md describes the protocol.
#pragma once

#include <map>

#include "server/raftstore/shard/context.h"
#include "server/raftstore/shard/hibernation.h"
#include "server/raftstore/shard/lifecycle.h"
#include "server/raftstore/shard/merge_progress.h"
#include "server/raftstore/shard/replica_set.h"
#include "server/raftstore/shard/stale_replicas.h"

namespace tikv::server {

// Level-triggered: each step follows from the replica's MergeState, its partner's status and the
// members' votes, and the last two are sent again at every tick.  So restarts, elections and lost
// messages need no handling of their own.
class Merger {
 public:
  Merger(ShardContext* context, ReplicaSet* replicas, Hibernation* hibernation,
         Lifecycle* lifecycle, StaleReplicaCheck* stale)
      : context_(*context),
        replicas_(*replicas),
        hibernation_(*hibernation),
        lifecycle_(*lifecycle),
        stale_(*stale) {}

  // PD's order to the source's leader.  It is dropped unless the merge is likely to succeed.
  void Start(RegionId source, const metapb::RegionEpoch& epoch, const metapb::Region& target);
  // Takes the replica's next step, if it is in a merge.  Call after anything has happened to it.
  void Advance(Replica* replica);
  void Tick();
  void TickAwake(Replica* replica);

  // May destroy the replica that it is for.
  void OnNotice(const MergeNotice& notice);
  // Ignores what is not about merges.  REQUIRES: the sender is a member of the replica's region.
  void OnExtraMessage(Replica* replica, const raft_serverpb::RaftMessage& message);
  // The replica's leader offers this snapshot.
  void OnSnapshotOffered(Replica* replica, const eraftpb::Message& offer);
  // The target, which was `before`, has applied its commit.
  void OnMerged(Replica* target, const RegionPtr& before, const RegionMerged& merged);

 private:
  struct Order {
    metapb::RegionEpoch epoch;
    metapb::Region target;
    int waited_ticks = 0;  // For the HandoverCheck.
  };
  void StartOrDefer(RegionId source, Order order);
  bool CanStart(const Peer& source, const Order& order) const;
  bool CanVoteSoon(uint64_t store) const;
  void PrepareTarget(Replica* replica, const MergeState& merge);
  MergeProgress* Track(Replica* replica);
  void AdvanceSource(Replica* replica, MergeProgress* progress);
  void AdvanceTarget(Replica* replica, MergeProgress* progress);
  void TakeOverSource(Replica* replica, const MergeProgress& progress);
  void AskForRemoval(Peer* peer);
  void OnRemovalRequest(Replica* replica, const raft_serverpb::RaftMessage& message);
  MergeStatus StatusOf(RegionId region, const MergeState& merge) const;
  void Announce(const Peer& peer, const MergePtr& merge, MergeStatus status);
  void Vote(const Peer& peer, MergeProgress* progress);
  void Propose(Replica* replica, raft_cmdpb::AdminCmdType step);
  void Send(const Peer& peer, const metapb::Peer& to, raft_serverpb::ExtraMessageType type);

  ShardContext& context_;
  ReplicaSet& replicas_;
  Hibernation& hibernation_;
  Lifecycle& lifecycle_;
  StaleReplicaCheck& stale_;
  std::map<RegionId, Order> deferred_;  // By source.
};

}  // namespace tikv::server
