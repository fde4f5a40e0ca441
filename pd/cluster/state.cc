#include "pd/cluster/state.h"

#include <algorithm>

#include "pd/core/region_health.h"
#include "protocol/key_kinds.h"

namespace tikv::pd {

const SchedulerEntry* ClusterState::FindScheduler(std::string_view name) const {
  const auto it = std::ranges::find_if(
      schedulers, [&](const SchedulerEntry& e) { return e.scheduler->name() == name; });
  return it == schedulers.end() ? nullptr : &*it;
}

uint32_t ClusterState::key_kinds() const {
  uint32_t kinds = 0;
  for (const auto& [kind, name] : protocol::kKeyKindNames) {
    if (markers.contains(std::string(kKeyKindMarker).append(name))) kinds |= kind;
  }
  return kinds;
}

bool ClusterState::decodable() const { return (key_kinds() & protocol::kTxnKeys) != 0; }

bool ClusterState::Initialized() const {
  if (regions.size() != 1) return regions.size() > 1;
  RegionPtr only = regions.ByKey("");
  return only != nullptr && only->reported && only->Healthy() &&
         static_cast<uint64_t>(only->meta.peers_size()) >= rules.index().At("").Voters();
}

uint64_t ClusterState::SingleGcSafePoint() const {
  // Later formats announce themselves in this field.
  const auto of_format_1 = [](const auto& store) {
    return !store.second.removed() && store.second.meta.git_hash().empty();
  };
  return std::ranges::any_of(stores.all(), of_format_1) ? gc.LowestGcSafePoint()
                                                        : gc.unified().gc_safe_point();
}

void RefreshCounts(const StoreTable& stores, const Config& config, int64_t now_ms,
                   int64_t leader_since_ms, RegionTable* regions) {
  const std::vector<std::string>& location_labels = config.replication().location_labels;
  std::map<uint64_t, StoreFacts> facts = DescribeStores(
      stores, location_labels, config.schedule().max_store_down_ms, now_ms, leader_since_ms);
  if (config.dr().active()) {
    for (const auto& [id, store] : stores.all()) {
      facts[id].site = config.dr().SiteOf(store);
      facts[id].timed_out = store.silent_ms(now_ms) > config.dr().wait_store_ms;
    }
  }
  regions->SetStores(facts, location_labels.size());
}

}  // namespace tikv::pd
