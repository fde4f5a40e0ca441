// Spreads the replicas and leaders of related regions, such as those of a new table.
#pragma once

#include <absl/status/statusor.h>

#include <map>
#include <string>

#include "pd/schedule/controller.h"
#include "pd/schedule/view.h"

namespace tikv::pd {

// The operator description that clients wait for.
inline constexpr char kScatterRegion[] = "scatter-region";

// How a client wants its regions scattered.
struct ScatterOptions {
  std::string group;  // Regions of one group are spread evenly among themselves.
  bool skip_store_limit = false;
};

// Counts the replicas and leaders that each store has received of each group, and sends the next
// region to the stores with the fewest. Region sizes play no role, because the regions are usually
// still empty. Not thread-safe; Cluster guards it.
class Scatterer {
 public:
  // A group is forgotten when it has been idle this long, or is the oldest of too many.
  static constexpr int64_t kGroupTtlMs = 3 * 60'000;
  static constexpr size_t kMaxGroups = 1'024;

  // Adds a scatter operator to `operators`. Returns false if none is needed, because the region is
  // well placed or is being scattered already. Replicas move only if all of them are up, and only
  // to stores that meet their placement rule and keep them at least as isolated. Errors are
  // temporary: another operator is running, a store limit is used up, or the region has no leader.
  absl::StatusOr<bool> Scatter(const ClusterView& view, const RegionPtr& region,
                               const ScatterOptions& options, OperatorController* operators);

 private:
  struct Group {
    std::map<StoreId, uint64_t> peers, leaders;
    int64_t used_ms = 0;
  };

  Group& FindGroup(const std::string& name, int64_t now_ms);

  std::map<size_t, Group> groups_;  // By hash of the name, whose length clients choose.
};

}  // namespace tikv::pd
