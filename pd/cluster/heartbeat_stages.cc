#include "pd/cluster/heartbeat_stages.h"

#include <string>

namespace tikv::pd {

HeartbeatStages::HeartbeatStages(metrics::Registry* registry)
    : registry_(registry),
      collector_(registry->AddCollector([this](metrics::Samples* samples) { Collect(samples); })) {}

void HeartbeatStages::Add(Stage stage, Duration took, uint64_t times) {
  const auto nanos = static_cast<uint64_t>(took.count());
  sums_[stage].nanos.fetch_add(nanos * times, std::memory_order_relaxed);
  sums_[stage].count.fetch_add(times, std::memory_order_relaxed);
}

void HeartbeatStages::Collect(metrics::Samples* samples) const {
  constexpr const char* kNames[kStages] = {"PreCheck", "WaitRegionsLock", "SaveCache_InvalidRegion",
                                           "SaveCache_SetRegion", "Other"};
  for (size_t stage = 0; stage < kStages; ++stage) {
    const bool lock = stage == kLock;
    const std::string metric = lock ? "pd_core_acquire_regions_lock_wait_duration_seconds"
                                    : "pd_core_region_heartbeat_breakdown_handle_duration_seconds";
    const char* help = lock ? "Time that region heartbeats wait for the cluster state lock."
                            : "Duration of the stages of region heartbeats.";
    // The original has two labels for one thing.
    samples->AddCounter(metric + "_sum", help, {{lock ? "type" : "name", kNames[stage]}},
                        static_cast<double>(sums_[stage].nanos) / 1e9);
    samples->AddCounter(metric + "_count", help, {{"name", kNames[stage]}},
                        static_cast<double>(sums_[stage].count));
  }
}

}  // namespace tikv::pd
