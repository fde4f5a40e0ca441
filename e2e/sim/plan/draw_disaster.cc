#include <algorithm>

#include "e2e/sim/plan/draw.h"
#include "lib/env/random.h"

namespace tikv::sim {

Plan DrawDisaster(uint64_t seed) {
  const bool loses_pd = seed % 3 == 0;
  Plan plan = DrawPlan(seed, false, loses_pd ? Api::kAny : Api::kRaw);
  Options& o = plan.options;
  o.disaster = loses_pd ? Disaster::kLostPd : Disaster::kLostStores;
  o.rule_changes = 0;
  o.lock_wait_bound = {};
  o.two_sites = o.rehearsals = o.watch = o.imports = o.careless = o.access_control = false;
  plan.at_least.clear();
  std::erase_if(plan.faults, [](const Episode& e) {
    constexpr Fault kExcluded[] = {Fault::kBitRot,      Fault::kAddPd,      Fault::kRemovePd,
                                   Fault::kRemoveStore, Fault::kClockAhead, Fault::kClockBehind};
    return std::ranges::count(kExcluded, e.what) > 0;
  });
  for (Workload& workload : plan.workloads) {
    if (workload.what == Load::kSafePoints) workload.what = Load::kTimestamps;
  }
  if (loses_pd) return plan;

  o.stores = std::max(o.stores, 3u);
  o.storm = std::min<Duration>(o.storm, std::chrono::seconds(15));
  const Duration end = o.warm_up + o.storm;
  std::erase_if(plan.faults, [end](const Episode& e) { return e.at >= end; });
  plan.workloads = {{.what = Load::kSet, .pause = std::chrono::milliseconds(40)}};
  // Regions are changing at that moment.
  uint32_t stream = 1'000'000;
  for (const int before_ms : {2'000, 500, 100, 20, 5}) {
    for (const Fault order : {Fault::kSplit, Fault::kMerge, Fault::kMoveReplica}) {
      plan.faults.push_back(
          {.what = order,
           .at = std::max<Duration>(end - std::chrono::milliseconds(before_ms), {}),
           .stream = ++stream});
    }
  }
  return plan;
}

Plan DrawDrill(uint64_t seed, bool forces_pd) {
  Random random(seed, "plan");
  Plan plan{.seed = seed};
  Options& o = plan.options;
  o.disaster = forces_pd ? Disaster::kForcedPd : Disaster::kDrill;
  o.stores = o.replicas = random.OneIn(4) ? 3 : 1;
  o.tick = std::chrono::milliseconds(200);
  o.merge_keys = random.OneIn(3) ? 100 : 0;
  o.region_split_size = config::Size::KiB(32);
  o.gc_lifetime = std::chrono::seconds(random.OneIn(2) ? 0 : random.Between(10, 40));
  o.clock_offset = std::chrono::milliseconds(random.OneIn(4) ? 3'000 : 10);
  o.storm = std::chrono::seconds(random.Between(30, 100));
  return plan;
}

}  // namespace tikv::sim
