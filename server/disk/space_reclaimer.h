// SpaceReclaimer: runs the engine's passes that free deleted and expired data.
#pragma once

#include <functional>
#include <vector>

#include "lib/engine/rocks/rocks_engine.h"
#include "lib/env/clock.h"
#include "lib/env/executor.h"
#include "lib/log/logger.h"
#include "lib/metrics/metrics.h"

namespace tikv::server {

// All must outlive the reclaimer; both runners are stopped before it goes.
struct SpaceReclaimerDependencies {
  engine::RocksKvEngine* engine = nullptr;
  Clock* clock = nullptr;
  Executor* timers = nullptr;
  TaskRunner* compactions = nullptr;  // May block for long.
  log::Logger log;
  metrics::Registry* metrics = nullptr;
  // These run on `compactions`.
  std::function<Duration()> interval;  // Between two passes; 0: none runs.
  std::function<bool()> has_room;      // Whether the disk can take a compaction's output.
  std::function<uint64_t()> bytes_until_full;
  std::function<void(std::vector<KeyRange>)> on_shrunk;
};

// One step runs at a time.  On a store that takes writes, it rests twice as long as it compacted,
// unless the engine calls the work urgent.
class SpaceReclaimer {
 public:
  explicit SpaceReclaimer(SpaceReclaimerDependencies deps);

  void Start() { StepAfter(deps_.interval()); }

 private:
  void StepAfter(Duration pause);
  // Returns the pause before the next step.
  Duration Step();

  SpaceReclaimerDependencies deps_;
  metrics::Family<metrics::Histogram>& seconds_;
};

}  // namespace tikv::server
