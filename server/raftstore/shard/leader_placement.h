// LeaderPlacement: moves leaders off this store, on PD's orders or for reasons of its own.
#pragma once

#include <optional>

#include "server/raftstore/shard/context.h"
#include "server/raftstore/shard/hibernation.h"
#include "server/raftstore/shard/replica_set.h"

namespace tikv::server {

// A store gives up its leaders when it is about to stop, when its disk is full or hangs, and when
// it is slow (StoreHealth).  It also says how reluctant it is to take leaders (DiskTable).
class LeaderPlacement {
 public:
  // Giving up many leaders is spread out, since each one wakes its region.
  static constexpr size_t kTransfersPerSecond = 10'000;

  LeaderPlacement(ShardContext* context, ReplicaSet* replicas, Hibernation* hibernation)
      : context_(*context), replicas_(*replicas), hibernation_(*hibernation) {}

  // After a restart, others avoid this store for `return_time`.
  void OnRestart(MonotonicTime now);
  // To the first of PD's candidates that can take over.  If none can, the order comes again.
  void TransferByOrder(Replica* replica, const pdpb::TransferLeader& order);
  // Takes no more leaders from now on, and begins to hand over those that it has.  Returns how many
  // could still be handed over.
  size_t Leave();
  void Tick(MonotonicTime now, PipelineHealth health);

 private:
  void UpdateReluctance(MonotonicTime now, PipelineHealth health);
  size_t Evict(DiskUsage fullest);
  PeerId Successor(const Replica& replica, DiskUsage fullest, MonotonicTime now) const;

  ShardContext& context_;
  ReplicaSet& replicas_;
  Hibernation& hibernation_;
  std::optional<MonotonicTime> restarted_at_;
  bool leaving_ = false;
  Period evictions_;
};

}  // namespace tikv::server
