// DamageRepair: gets a store rid of damaged table files, at the cost of the replicas in them.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>

#include "lib/base/mutex.h"
#include "lib/engine/table_damage.h"
#include "lib/env/executor.h"
#include "lib/log/logger.h"
#include "lib/metrics/metrics.h"
#include "server/raftstore/router/region_map.h"

namespace tikv::server {

// All must outlive the repair; both runners are stopped before it goes.
struct DamageRepairDependencies {
  engine::TableDamage* damage = nullptr;
  RegionMap* regions = nullptr;
  Executor* timers = nullptr;
  TaskRunner* background = nullptr;  // May block.
  log::Logger log;
  metrics::Registry* metrics = nullptr;
  std::function<void()> on_change;  // Of damaged_regions().  Runs on `background`.
  // Ends the process, for damage that only opening the engine anew can repair.
  std::function<void(const absl::Status&)> on_fatal;
};

// For each damaged file:
//
//  1. Closes its unreadable range to snapshots, so that no new replica gets data there.
//  2. Lists the regions in the range for PD, which moves their leaders away and removes their
//     replicas from this store.  They keep voting and applying until then.
//  3. When none is left, discards the range and opens it again.
//
// It stores nothing: after a restart the engine lists the same files.
class DamageRepair {
 public:
  explicit DamageRepair(DamageRepairDependencies deps);

  // Runs Step every second while there is damage.
  void Start();
  // Calls must not overlap.
  void Step();
  // Thread-safe.
  std::set<RegionId> damaged_regions() const;

 private:
  struct Repair {
    RegionMap::Region closed;  // In user keys; null if the file cannot be discarded.
    bool only_copy = false;
  };

  Repair Begin(const engine::DamagedFile& file);
  void Advance(const engine::DamagedFile& file, Repair* repair);
  void Publish();

  const DamageRepairDependencies deps_;
  metrics::Gauge& files_;
  metrics::Counter& files_deleted_;
  std::map<std::string, Repair> repairs_;  // By file name.
  mutable Mutex mutex_;
  std::set<RegionId> damaged_regions_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tikv::server
