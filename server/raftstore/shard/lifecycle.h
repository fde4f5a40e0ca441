// Lifecycle: how a shard's replicas are created and destroyed.
#pragma once

#include <functional>

#include "server/raftstore/shard/context.h"
#include "server/raftstore/shard/replica_set.h"

namespace tikv::server {

// Each change takes several writes, in an order that a crash may interrupt anywhere (recovery.h).
// Meanwhile the RegionMap keeps everybody else from creating a replica of the same region.
class Lifecycle {
 public:
  // `on_child` hears of each replica that a split has created.
  Lifecycle(ShardContext* context, ReplicaSet* replicas, std::function<void(Replica*)> on_child)
      : context_(*context), replicas_(*replicas), on_child_(std::move(on_child)) {}

  // A replica without data.  Null if it cannot be created yet; a later message will try again.
  Replica* CreateUninitialized(RegionId region, PeerId peer);

  // The parent has applied a split, of which `children` are in the engine.
  void FinishSplit(Replica* parent, const RegionPtr& before, const RegionSplit& split,
                   const std::vector<RegionPtr>& children);
  void AdoptChild(SplitChild child);
  // Whether an adopted child still waits for its log.
  bool starts_children() const { return starting_ > 0; }

  // False if the replica is busy with its data, or about to get it from a split.
  bool Destroy(Replica* replica);
  // Removes the source of a merge, whose target has taken its keys and written its tombstone.
  void DropMerged(Replica* source);

  // ---- unsafe recovery; both do nothing if something is in the way ----
  // Gives the replica's data to new regions, and deletes what lies outside of them.
  // REQUIRES: they ascend within its range, and each has one member, on this store.
  void Replace(Replica* replica, std::vector<RegionPtr> successors);
  // Starts such a region on keys that no replica here has.
  void CreateEmpty(const RegionPtr& region);

 private:
  Replica* AddPeer(RegionPtr region, PeerId id, ApplyState state, bool restarted);
  void StartChild(const SplitChild& child, PeerId id);
  bool Reserve(const std::vector<RegionPtr>& regions, engine::WriteBatch* records);
  void DeleteGaps(const metapb::Region& whole, const std::vector<RegionPtr>& kept);
  void RemoveLog(RegionId region, RegionPtr range);
  void DeleteData(const RegionPtr& range);

  ShardContext& context_;
  ReplicaSet& replicas_;
  const std::function<void(Replica*)> on_child_;
  size_t starting_ = 0;
};

}  // namespace tikv::server
