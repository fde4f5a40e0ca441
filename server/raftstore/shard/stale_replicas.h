// StaleReplicaCheck: finds replicas that never heard of their removal, or of their region's merge.
#pragma once

#include <map>
#include <vector>

#include "server/raftstore/shard/context.h"
#include "server/raftstore/shard/hibernation.h"
#include "server/raftstore/shard/lifecycle.h"
#include "server/raftstore/shard/replica_set.h"

namespace tikv::server {

// Anybody can tell a replica that it was removed, so one that has data goes only on PD's word.
class StaleReplicaCheck {
 public:
  StaleReplicaCheck(ShardContext* context, ReplicaSet* replicas, Hibernation* hibernation,
                    Lifecycle* lifecycle)
      : context_(*context),
        replicas_(*replicas),
        hibernation_(*hibernation),
        lifecycle_(*lifecycle) {}

  // PD will be asked about the replica soon.
  void Doubt(Replica* replica);
  // The peer has applied a membership change: tells those whom it removed.
  void TellRemoved(const Peer& peer, const metapb::Region& before);
  // Raises doubts about replicas that have been without a leader for long.
  void Tick(MonotonicTime now);
  // After the tick of a replica that is awake.
  void TickAwake(Replica* replica, MonotonicTime now);

 private:
  // A walk over PD's regions, to see whether newer ones own all of a replica's keys.
  struct RangeCheck {
    RegionPtr region;                  // The replica's when the walk began.
    std::vector<metapb::Region> left;  // Ranges not seen yet, each with the version to exceed.
  };
  struct Notice {
    raft_serverpb::RaftMessage message;
    Duration pause;  // Since it was last sent.
  };
  void RepeatNotices(MonotonicTime now);
  void CheckMergedAway(const Replica& replica);
  void AskNextRange(RangeCheck check);
  void OnRangeAnswer(RangeCheck check, const absl::StatusOr<metapb::Region>& owner);
  void OnAnswer(RegionId region, const absl::StatusOr<metapb::Region>& known);
  bool IsStale(const Replica& replica, const absl::StatusOr<metapb::Region>& known) const;

  ShardContext& context_;
  ReplicaSet& replicas_;
  Hibernation& hibernation_;
  Lifecycle& lifecycle_;
  std::multimap<MonotonicTime, Notice> notices_;  // By when they are due.
  Period leaderless_check_;
  size_t leaderless_ = 0;  // At the last check.
  size_t questions_ = 0;   // Not answered yet.
};

}  // namespace tikv::server
