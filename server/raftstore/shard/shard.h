// Shard: the replicas that one Raft thread runs.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "proto/pdpb.pb.h"
#include "server/port/region_admin.h"
#include "server/raftstore/shard/catch_up.h"
#include "server/raftstore/shard/context.h"
#include "server/raftstore/shard/dr_replication.h"
#include "server/raftstore/shard/follower_reads.h"
#include "server/raftstore/shard/hibernation.h"
#include "server/raftstore/shard/leader_placement.h"
#include "server/raftstore/shard/lifecycle.h"
#include "server/raftstore/shard/log_gc.h"
#include "server/raftstore/shard/merger.h"
#include "server/raftstore/shard/message_filter.h"
#include "server/raftstore/shard/pd_heartbeats.h"
#include "server/raftstore/shard/readiness.h"
#include "server/raftstore/shard/ready_loop.h"
#include "server/raftstore/shard/replica_check.h"
#include "server/raftstore/shard/replica_set.h"
#include "server/raftstore/shard/snapshot_delegation.h"
#include "server/raftstore/shard/snapshot_installer.h"
#include "server/raftstore/shard/split_checker.h"
#include "server/raftstore/shard/splitter.h"
#include "server/raftstore/shard/stale_replicas.h"
#include "server/raftstore/shard/unsafe_recovery.h"

namespace tikv::server {

// Passes each input to the part that handles it; the parts hold the state.  It owns no thread and
// writes to no disk.  Every call comes from its strand, and whatever a call starts is carried out
// by the next Round.
class Shard : private ReadyLoop::Listener {
 public:
  explicit Shard(ShardOptions options);

  // Adds a replica that recovery found.  Before any other call.
  absl::Status Load(const Applier& state, MonotonicTime now);
  // The store had replicas before this process started, with this RaftStoreConfig::vote_delay.
  void OnRestart(MonotonicTime now, Duration last_vote_delay);

  // ---- requests ----
  void Write(const RequestHeader& header, WriteCommand command, Callback<WriteResult> done);
  void Read(const RequestHeader& header, MonotonicTime now, Callback<ReadResult> done);
  void SplitRegion(const RequestHeader& header, std::vector<std::string> keys,
                   Callback<SplitResult> done);
  void SetFlashback(const RequestHeader& header, bool frozen, Callback<WriteResult> done);
  ReplicaCheck& replica_check() { return replica_check_; }

  // ---- other stores ----
  // A message for one of its regions, or a ping.  `files` comes with a MsgSnapshot.
  void OnMessage(raft_serverpb::RaftMessage message, std::shared_ptr<SnapshotFiles> files,
                 MonotonicTime now);
  // Whether a snapshot with this message would be taken if its data came now.
  bool MayTakeSnapshot(const raft_serverpb::RaftMessage& message);
  void OnUnreachable(StoreId store);
  void OnSnapshotSent(RegionId region, PeerId to, bool success);
  void SendToStore(StoreMessage message);

  // ---- PD ----
  void OnPdOrder(const pdpb::RegionHeartbeatResponse& order);
  void OnPdReconnected() { heartbeats_.ReportAll(); }
  // Every store of the cluster knows the messages of hibernation.
  void AllowHibernation() { hibernation_.Allow(); }
  // Likewise for those of snapshot delegation.
  void AllowSnapshotDelegation() { delegation_.Allow(); }
  // Every release that may open this store recovers from an engine that is ahead of the log.
  void AllowCommandKinds() { context_.peer.command_kinds = true; }
  void AllowApplyUnpersisted() { context_.peer.apply_unpersisted = true; }
  void SetCommitRule(CommitRule rule);
  UnsafeRecovery& unsafe_recovery() { return unsafe_recovery_; }

  // ---- this store ----
  void AdoptChild(SplitChild child) { lifecycle_.AdoptChild(std::move(child)); }
  void OnMergeNotice(const MergeNotice& notice) { merger_.OnNotice(notice); }
  // Has PD asked whether the replica is stale.
  void Doubt(RegionId region);
  // Leaders move away from a disk that is not normal.
  void SetDiskUsage(DiskUsage usage, bool room_to_reclaim) {
    context_.disks.SetOwn(usage, room_to_reclaim);
  }
  // Compactions may have removed data between these data keys.
  void OnDataShrunk(std::string_view begin, std::string_view end);
  void Tick(MonotonicTime now);
  void Round(MonotonicTime now);
  // Asks followers to take its leaders over; returns 0 when none is left that could.
  size_t TransferLeadersAway() { return placement_.Leave(); }
  void FailEverything(absl::FunctionRef<RegionError()> error);

  // ---- views ----
  // While true, they lack children of a split whose proposer has been answered.
  bool starts_children() const { return lifecycle_.starts_children(); }
  std::vector<RegionId> Regions() const;  // Ascending.
  absl::StatusOr<RegionDetails> Describe(RegionId region) const;
  // Adds its part of RegionFeed::CollectPositions.
  void CollectPositions(std::vector<ReplicaPosition>* positions);
  // Adds the regions that it leads.
  void CollectLeaderViews(std::vector<replicapb::LeaderView>* views);
  bool caught_up() const { return readiness_.ready(); }
  Peer* FindPeer(RegionId region) const;
  size_t region_count() const { return replicas_.size(); }
  size_t leader_count() const { return replicas_.leaders(); }
  size_t awake_count() const { return replicas_.awake(); }

 private:
  // The replica that a request is for, or why there is none.
  Replica* FindTarget(const RequestHeader& header, RegionError* error) const;
  void Step(Replica* replica, raft_serverpb::RaftMessage message,
            std::shared_ptr<SnapshotFiles> files, MonotonicTime now);
  bool HearFromMember(const Peer& peer, const raft_serverpb::RaftMessage& message);
  void OnMergeEffect(Replica* replica, const RegionPtr& before, const ApplyEffect& effect);
  void TickAwake(Replica* replica, MonotonicTime now);
  void TickRecent(MonotonicTime now);

  // ReadyLoop::Listener
  void OnSnapshot(Replica* replica, raft::Ready ready) override;
  bool DelegateSnapshot(const Peer& leader, const raft_serverpb::RaftMessage& message) override {
    return delegation_.Delegate(leader, message);
  }
  void OnEffect(Replica* replica, const RegionPtr& before, ApplyTask* task) override;
  void OnRemoved(Replica* replica) override;
  void OnProcessed(Replica* replica, MonotonicTime now) override;

  ShardContext context_;
  ReplicaSet replicas_;
  ReadyLoop loop_{&context_, &replicas_, this};
  Hibernation hibernation_{&context_, &replicas_};
  FollowerReads follower_reads_{&context_, &replicas_, &hibernation_};
  Lifecycle lifecycle_;
  SnapshotInstaller installer_{&context_, &replicas_, &loop_};
  SnapshotDelegation delegation_{&context_, &replicas_};
  StaleReplicaCheck stale_{&context_, &replicas_, &hibernation_, &lifecycle_};
  MessageFilter filter_{&context_, &replicas_, &lifecycle_, &stale_};
  Splitter splitter_{&context_, &replicas_, &hibernation_};
  SplitChecker split_checker_{&context_, &replicas_, &splitter_};
  Merger merger_{&context_, &replicas_, &hibernation_, &lifecycle_, &stale_};
  LogGc log_gc_{&context_, &replicas_, &hibernation_};
  CatchUp catch_up_{&context_, &replicas_};
  Readiness readiness_{&context_, &replicas_};
  ReplicaCheck replica_check_{&context_, &replicas_, &hibernation_};
  DrReplication dr_{&context_, &replicas_};
  PdHeartbeats heartbeats_{&context_, &replicas_, &hibernation_, &dr_};
  LeaderPlacement placement_{&context_, &replicas_, &hibernation_};
  UnsafeRecovery unsafe_recovery_{&context_, &replicas_, &hibernation_, &lifecycle_};
  PipelineHealth health_ = PipelineHealth::kRunning;  // As of the last tick.
  Period recent_passes_;
  Period expiries_;
};

}  // namespace tikv::server
