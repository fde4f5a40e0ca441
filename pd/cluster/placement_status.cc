#include "pd/cluster/placement_status.h"

#include <algorithm>

#include "pd/schedule/filter.h"
#include "pd/schedule/fit.h"

namespace tikv::pd {

PlacementStatus ReadPlacementStatus(const ClusterState& state, const ClusterView& view,
                                    size_t max_regions) {
  constexpr size_t kMaxListedRules = 1'000;
  PlacementStatus status;
  status.unsatisfiable_rules = FindUnsatisfiableRules(view, kMaxListedRules);
  const std::vector<uint64_t>& ids = state.patrol.violating().ids();
  status.violating_regions = ids.size();
  status.regions_missing_voters = state.patrol.missing_voters().size();
  for (size_t i = 0; i < std::min(ids.size(), max_regions); ++i) {
    const RegionPtr region = state.regions.ById(RegionId(ids[i]));
    if (region == nullptr) continue;
    const RegionFit fit(view, *region);
    if (const std::optional<RuleViolation> v = fit.Violation()) {
      status.regions.push_back({region->id(), v->rule->group, v->rule->id, fit.Explain(*v)});
    }
  }
  std::ranges::sort(status.regions, {}, [](const auto& region) { return region.id.value; });
  status.checking = !state.patrol.checked_all() || !state.regions.Covered() ||
                    state.regions.reported() < state.regions.size();
  // The patrol needs a moment to get to the regions of such a store.
  const bool on_failed_store = std::ranges::any_of(state.stores.all(), [&](const auto& entry) {
    const StoreInfo& s = entry.second;
    return (!s.up() || IsLost(view, s)) && state.regions.OfStore(s.id()).region_count() > 0;
  });
  status.satisfied = !status.checking && !on_failed_store && ids.empty() &&
                     status.unsatisfiable_rules.empty() && state.rules.index().status().ok();
  return status;
}

}  // namespace tikv::pd
