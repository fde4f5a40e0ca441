// SchedulingLoop: the leader's periodic work.
#pragma once

#include "pd/cluster/parts.h"

namespace tikv::pd {

// Ticks every 100 ms on the executor, and takes the cluster's lock anew for each step.
// Invariant: a member without the lease schedules nothing and sends no commands.
class SchedulingLoop {
 public:
  explicit SchedulingLoop(ClusterParts* parts) : parts_(*parts) {}

  // Runs until the term ends.  Only on the executor.
  void Start(uint64_t term);

 private:
  void TickLater(uint64_t term);
  void Tick();
  void Prepare();
  void CheckStores();
  void FlushRegions(int64_t now_ms);

  ClusterParts& parts_;
  int64_t next_store_check_ms_ = 0;
  int64_t next_flush_ms_ = 0;
};

}  // namespace tikv::pd
