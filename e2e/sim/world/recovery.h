// Disasters, and what an administrator does about them.  Not thread-safe; the cluster outlives
// both.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "e2e/sim/world/cluster.h"
#include "lib/base/range_set.h"

namespace tikv::sim {

// All members lose their disks, and start again with --await-recovery.
void LosePd(Cluster* cluster);
// What `tikv-ctl recover-pd` does.  Call it until it returns ""; it says what it waits for.
std::string RebuildPd(Cluster* cluster);

// I47.  REQUIRES: the workloads are raw, and delete nothing.
class LostStores {
 public:
  explicit LostStores(Cluster* cluster)
      : cluster_(cluster), random_(cluster->plan().seed, "lost stores") {}

  // A majority of the stores loses power for good.
  void Strike();
  // Call each of these in turn until it returns "".  It says what it waits for.
  std::string DryRun();
  std::string Recover();  // Meanwhile, survivors and PD lose power now and then.
  std::string Replace();
  std::string ReadAll();
  // A key that a survivor had, or that the dry run called safe, and that is gone; "" if none.
  std::string FindLoss() const;

 private:
  std::string RunRecovery(bool dry_run);
  void CutPowerNowAndThen();

  Cluster* const cluster_;
  Random random_;
  std::set<std::string> lost_addresses_;
  std::set<std::string> keys_on_lost_, keys_on_survivors_, keys_read_;
  RangeSet safe_{KeyRange()};
  int power_cuts_ = 0;
  bool begun_ = false, recovered_ = false, replaced_ = false, reading_ = false, read_all_ = false;
};

}  // namespace tikv::sim
