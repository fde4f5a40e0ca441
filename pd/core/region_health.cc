#include "pd/core/region_health.h"

#include <algorithm>
#include <tuple>

#include "lib/base/check.h"

namespace tikv::pd {
namespace {

bool SendsHeartbeats(const StoreInfo& store, int64_t now_ms, int64_t leader_since_ms) {
  if (store.removed()) return false;
  if (!store.disconnected(now_ms)) return true;
  return now_ms - leader_since_ms <= kDisconnectedMs &&
         store.silent_ms(leader_since_ms) <= kPersistHeartbeatMs + kDisconnectedMs;
}

}  // namespace

std::map<uint64_t, StoreFacts> DescribeStores(const StoreTable& stores,
                                              const std::vector<std::string>& location_labels,
                                              int64_t max_store_down_ms, int64_t now_ms,
                                              int64_t leader_since_ms) {
  std::map<uint64_t, StoreFacts> described;
  for (const auto& [id, store] : stores.all()) {
    StoreFacts& facts = described[id];
    facts.up = store.up();
    facts.live = SendsHeartbeats(store, now_ms, leader_since_ms);
    facts.down =
        store.SilentFor(std::min(kUnhealthyMs, max_store_down_ms), now_ms, leader_since_ms);
    for (const std::string& label : location_labels)
      facts.location.emplace_back(store.Label(label));
  }
  return described;
}

RegionHealth SummarizeHealth(const RegionTable& regions,
                             const std::vector<std::string>& location_labels) {
  const RegionCounts& counts = regions.counts();
  CHECK_EQ(counts.levels.size(), location_labels.size());
  RegionHealth health;
  health.regions = regions.size();
  health.incomplete = !regions.Covered();
  health.without_quorum = counts.without_quorum;
  health.fewest_voters = counts.voters.Smallest();
  for (size_t i = 0; i < location_labels.size(); ++i) {
    const std::string& label = location_labels[i];
    if (!health.colocated_by_label.emplace(label, counts.levels[i].colocated).second) continue;
    for (const auto& [value, count] : counts.levels[i].colocated_on) {
      health.colocated.push_back({label, value, count});
    }
  }
  std::sort(health.colocated.begin(), health.colocated.end(), [](const auto& a, const auto& b) {
    return std::tie(b.regions, a.label, a.value) < std::tie(a.regions, b.label, b.value);
  });
  health.colocated.resize(std::min(health.colocated.size(), RegionHealth::kMaxColocated));
  return health;
}

}  // namespace tikv::pd
