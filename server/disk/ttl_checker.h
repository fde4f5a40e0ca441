// TtlChecker: purges the expired raw values that are too sparse for the space reclaimer.
#pragma once

#include <atomic>
#include <functional>

#include "lib/engine/rocks/rocks_engine.h"
#include "lib/env/clock.h"
#include "lib/env/executor.h"
#include "lib/log/logger.h"
#include "lib/metrics/metrics.h"

namespace tikv::server {

// Runs an ExpirySweep at an interval.  Other work of `background` runs between its files.  Lives on
// `timers`; both runners are stopped before it goes, and all else outlives it.
class TtlChecker {
 public:
  TtlChecker(engine::RocksKvEngine* engine, std::function<uint64_t()> count_regions, Clock* clock,
             Executor* timers, TaskRunner* background, log::Logger log,
             metrics::Registry* registry);

  // From now on; what is under way goes on.  Any thread.
  void SetInterval(Duration interval);

 private:
  void Wait();
  void Continue(std::unique_ptr<engine::ExpirySweep> sweep);

  engine::RocksKvEngine* const engine_;
  const std::function<uint64_t()> count_regions_;
  Clock* const clock_;
  Executor* const timers_;
  TaskRunner* const background_;
  log::Logger log_;
  Duration interval_{};  // On `timers`, as the next.
  TimerId timer_ = TimerId::kNone;
  std::atomic<bool> sweeping_{false};  // It may take longer than the interval.

  metrics::Gauge& interval_gauge_;
  metrics::Gauge& checked_regions_;
  metrics::Family<metrics::Counter>& actions_;
  metrics::Histogram& seconds_;
};

}  // namespace tikv::server
