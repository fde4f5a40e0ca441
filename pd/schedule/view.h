// What schedulers and checkers see of the cluster.
#pragma once

#include <cstdint>
#include <functional>

#include "lib/base/cluster_format.h"
#include "pd/core/config.h"
#include "pd/core/keyspace.h"
#include "pd/core/label_table.h"
#include "pd/core/region_table.h"
#include "pd/core/rule_table.h"
#include "pd/core/store.h"
#include "pd/schedule/observer.h"

namespace tikv {
class Random;
}

namespace tikv::pd {

class HotStatistics;

// The state at one moment, by reference: valid only while its owner keeps it still.
struct ClusterView {
  const RegionTable& regions;
  const StoreTable& stores;
  const Config& config;
  const RuleTable& rules;
  int64_t now_ms = 0;
  Random* random = nullptr;
  // A fresh peer id, or 0 when none can be had just now: then no operator is made this time.
  std::function<uint64_t()> new_id;
  ScheduleObserver* observer = nullptr;      // Null: nobody.
  const KeyspaceTable* keyspaces = nullptr;  // Null unless the stores use API V2.
  const LabelTable* labels = nullptr;        // Null: there are no rules.
  const HotStatistics* hot = nullptr;        // Null: no region is hot.
  int64_t leader_since_ms = 0;               // When this PD began to lead.
  int cluster_format = kCurrentFormat;
  const FixedBounds* granted = nullptr;  // Null: there are no grants.
  bool decodable = false;  // Transactional clients must be able to decode all boundaries.

  // Whether the label schedule=deny keeps balancing schedulers away from the region.
  bool Pinned(const RegionInfo& region) const {
    return labels != nullptr && labels->DeniesScheduling(region);
  }
};

}  // namespace tikv::pd
