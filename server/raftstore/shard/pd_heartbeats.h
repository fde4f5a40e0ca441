// PdHeartbeats: tells PD about the regions that a shard leads.
#pragma once

#include <vector>

#include "server/raftstore/shard/context.h"
#include "server/raftstore/shard/dr_replication.h"
#include "server/raftstore/shard/hibernation.h"
#include "server/raftstore/shard/replica_set.h"

namespace tikv::server {

// A leader reports when it changes, and at the heartbeat interval while it is awake or has news.
// Hibernation asks for the heartbeats of the others.
class PdHeartbeats {
 public:
  // The rate at which all leaders report to a new PD leader.
  static constexpr size_t kCatchUpPerSecond = 5000;

  PdHeartbeats(ShardContext* context, ReplicaSet* replicas, const Hibernation* hibernation,
               const DrReplication* dr)
      : context_(*context), replicas_(*replicas), hibernation_(*hibernation), dr_(*dr) {}

  // Sends a heartbeat if the peer has asked for one.
  void SendIfRequested(Replica* replica, MonotonicTime now);
  // Asks for one if it is time.
  void RequestIfDue(Replica* replica, MonotonicTime now);
  // PD has a new leader, which knows no region's leader, or a new replication state.
  void ReportAll();
  void Tick();
  // Whether PD has heard of all that happened before the replica fell asleep.
  static bool IsSettled(const Replica& replica);

 private:
  void Request(Replica* replica);
  void AddMembers(Peer* peer, MonotonicTime now, pdpb::RegionHeartbeatRequest* heartbeat) const;
  void AddFlow(Replica* replica, pdpb::RegionHeartbeatRequest* heartbeat) const;

  ShardContext& context_;
  ReplicaSet& replicas_;
  const Hibernation& hibernation_;
  const DrReplication& dr_;
  std::vector<RegionId> unreported_;  // Since ReportAll.
};

}  // namespace tikv::server
