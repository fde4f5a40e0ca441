#include "server/disk/space_reclaimer.h"

#include <algorithm>
#include <chrono>

namespace tikv::server {

SpaceReclaimer::SpaceReclaimer(SpaceReclaimerDependencies deps)
    : deps_(std::move(deps)),
      seconds_(deps_.metrics->AddHistogramFamily(
          "tikv_auto_compaction_duration_seconds",
          "Time to look for deleted data, and to compact it away.", {"type"},
          metrics::ExponentialBounds(0.0001, 2, 26))) {}

void SpaceReclaimer::StepAfter(Duration pause) {
  deps_.timers->PostAfter(pause,
                          [this] { deps_.compactions->Post([this] { StepAfter(Step()); }); });
}

Duration SpaceReclaimer::Step() {
  constexpr Duration kLongestRest = std::chrono::minutes(1);
  if (deps_.interval() == Duration(0)) return std::chrono::seconds(1);
  const MonotonicTime begin = deps_.clock->Now();
  const auto now = static_cast<uint64_t>(deps_.clock->Wall().seconds());
  absl::StatusOr<engine::ReclaimStep> step =
      deps_.has_room() ? deps_.engine->ReclaimSpace(now, deps_.bytes_until_full())
                       : deps_.engine->ReclaimWhatFits(now);
  if (!step.ok()) {
    // Unavailable: the store is stopping and has ended the compaction.
    if (!absl::IsUnavailable(step.status())) {
      LOG_WARN(deps_.log, "deleted data could not be compacted", {"error", step.status()});
    }
    return deps_.interval();
  }
  const Duration took = deps_.clock->Now() - begin;
  seconds_.With({step->compacted ? "compact" : "initial_evaluation"}).Observe(took);
  if (!step->changed.empty()) deps_.on_shrunk(std::move(step->changed));
  const Duration rest = step->compacted && !step->idle && !step->urgent
                            ? std::min(2 * took, kLongestRest)
                            : Duration(0);
  return step->more ? rest : std::max(rest, deps_.interval());
}

}  // namespace tikv::server
