// SnapshotInstaller: replaces a replica's data by a snapshot from its leader.
#pragma once

#include <map>
#include <memory>

#include "server/raftstore/shard/context.h"
#include "server/raftstore/shard/ready_loop.h"
#include "server/raftstore/shard/replica_set.h"

namespace tikv::server {

// The steps, each durable before the next:
//   1. the region's state becomes Applying, so that a crash from here on starts the replica over;
//   2. a background thread replaces the data, and writes the new region and apply states;
//   3. the Raft log is reset to follow the snapshot.
// The snapshot's range is claimed in the RegionMap from Accept until the end.
class SnapshotInstaller {
 public:
  SnapshotInstaller(ShardContext* context, ReplicaSet* replicas, ReadyLoop* loop)
      : context_(*context), replicas_(*replicas), loop_(*loop) {}

  // Whether a snapshot with this message could be accepted if its data came now.
  bool MayAccept(const raft_serverpb::RaftMessage& message) const;
  // True: the peer may step the message.  False: its leader will send another one.
  bool Accept(const Peer& peer, const raft_serverpb::RaftMessage& message,
              std::shared_ptr<SnapshotFiles> files);
  bool HasAccepted(RegionId region) const { return accepted_.contains(region); }
  // Raft has asked for the accepted snapshot to be installed.
  void Begin(Replica* replica, raft::Ready ready);
  // After a round: gives up the snapshots that Raft did not want.
  void DropUnused();

 private:
  struct Accepted {
    Applier state;
    std::shared_ptr<SnapshotFiles> files;
  };
  struct Install {
    Replica* replica;  // Cannot be destroyed while it installs.
    Applier snapshot;
    raftlog::HardState hard;
    raft::Ready ready;
  };
  void ResetLogFor(std::unique_ptr<Install> install);
  void Finish(Install* install);

  ShardContext& context_;
  ReplicaSet& replicas_;
  ReadyLoop& loop_;
  std::map<RegionId, Accepted> accepted_;  // Since the last round.
};

}  // namespace tikv::server
