// Where the time of region heartbeats goes.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "lib/env/clock.h"
#include "lib/metrics/metrics.h"

namespace tikv::pd {

// Adds up what stages take, for the original's pd_core_region_heartbeat_breakdown_... and
// pd_core_acquire_regions_lock_wait_...  Thread-safe; the registry must outlive it.
class HeartbeatStages {
 public:
  enum Stage : size_t { kDecode, kLock, kValidate, kPut, kCommands, kStages };

  explicit HeartbeatStages(metrics::Registry* registry);
  ~HeartbeatStages() { registry_->RemoveCollector(collector_); }
  HeartbeatStages(const HeartbeatStages&) = delete;
  HeartbeatStages& operator=(const HeartbeatStages&) = delete;

  // `times`: how many heartbeats this one stands for.
  void Add(Stage stage, Duration took, uint64_t times);

 private:
  struct Sum {
    std::atomic<uint64_t> nanos{0}, count{0};
  };
  void Collect(metrics::Samples* samples) const;

  metrics::Registry* const registry_;
  std::array<Sum, kStages> sums_;
  uint64_t collector_;
};

// Follows one heartbeat.
class StageTimer {
 public:
  // `stages` is null for a heartbeat that is not timed: then nothing here costs anything.
  StageTimer(HeartbeatStages* stages, uint64_t times, Clock* clock)
      : stages_(stages), times_(times), clock_(clock) {
    if (stages_ != nullptr) begin_ = last_ = clock_->Now();
  }
  void End(HeartbeatStages::Stage stage) {
    if (stages_ == nullptr) return;
    const MonotonicTime now = clock_->Now();
    stages_->Add(stage, now - last_, times_);
    last_ = now;
  }
  // From the beginning to the end of the last stage.
  Duration total() const { return last_ - begin_; }

 private:
  HeartbeatStages* const stages_;
  const uint64_t times_;
  Clock* const clock_;
  MonotonicTime begin_, last_;
};

}  // namespace tikv::pd
