// SplitChecker: keeps the sizes of led regions up to date, and splits those that are too large.
#pragma once

#include <string_view>

#include "server/raftstore/shard/context.h"
#include "server/raftstore/shard/replica_set.h"
#include "server/raftstore/shard/splitter.h"

namespace tikv::server {

// It looks only at recent replicas.  The measuring is done in the background (split_check.h).
class SplitChecker {
 public:
  SplitChecker(ShardContext* context, ReplicaSet* replicas, Splitter* splitter)
      : context_(*context), replicas_(*replicas), splitter_(*splitter) {}

  // True if it has made a pass.
  bool Tick(MonotonicTime now);
  // Measures a new region next to a raw boundary without waiting for the pass.  PD needs its size
  // to remove that boundary (pd/schedule/boundary_repair.h), and clients wait for PD meanwhile.
  void TickAwake(Replica* replica, MonotonicTime now);
  // Splits the region in two whatever its size, unless it is being measured.
  void SplitInHalf(Replica* replica);
  // Has the regions of this shard between these user keys measured again.
  void OnDataShrunk(std::string_view start, std::string_view end);
  // The region has become one of so many parts.
  static void OnSplit(Replica* replica, size_t parts);
  // The region has taken over a neighbour.
  void OnMerged(Replica* replica);
  // Whether nothing is left to do for the replica until it is written to.
  bool IsSettled(const Replica& replica) const;

 private:
  bool HasChanged(const Replica& replica) const;
  void Refresh(Replica* replica, MonotonicTime now);
  void Measure(Replica* replica, bool forced);
  void OnMeasured(const SplitCheckResult& result);

  ShardContext& context_;
  ReplicaSet& replicas_;
  Splitter& splitter_;
  Period passes_;
};

}  // namespace tikv::server
