#include "pd/cluster/state.h"

#include <algorithm>

namespace tikv::pd {

SchedulerEntry* ClusterState::FindScheduler(std::string_view name) {
  auto it = std::find_if(schedulers.begin(), schedulers.end(),
                         [&](const SchedulerEntry& e) { return e.scheduler->name() == name; });
  return it == schedulers.end() ? nullptr : &*it;
}

bool ClusterState::Initialized() const {
  if (regions.size() != 1) return regions.size() > 1;
  RegionPtr only = regions.ByKey("");
  return only != nullptr && only->reported && only->Healthy() &&
         static_cast<uint64_t>(only->meta.peers_size()) >= rules.index().At("").Voters();
}

const RegionCounts& ClusterState::Counts(int64_t now_ms) {
  const std::vector<std::string>& location_labels = config.replication().location_labels;
  std::map<uint64_t, StoreFacts> facts = DescribeStores(
      stores, location_labels, config.schedule().max_store_down_ms, now_ms, leader_since_ms);
  if (config.dr().active()) {
    for (const auto& [id, store] : stores.all()) {
      facts[id].site = config.dr().SiteOf(store);
      facts[id].timed_out = store.silent_ms(now_ms) > config.dr().wait_store_ms;
    }
  }
  regions.SetStores(facts, location_labels.size());
  return regions.counts();
}

RegionHealth ClusterState::Health(int64_t now_ms) {
  Counts(now_ms);
  return SummarizeHealth(regions, config.replication().location_labels);
}

}  // namespace tikv::pd
