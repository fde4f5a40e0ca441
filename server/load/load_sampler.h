// LoadSampler: picks the requests that are measured, and collects their samples.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "lib/base/mutex.h"
#include "lib/env/clock.h"
#include "server/load/load_sample.h"

namespace tikv::server {

// Picks one request in 2^n, and adapts n so that about kTargetSamples are picked between two calls
// of Take. Its lock and its memory are therefore used at the same low rate under any load.
// Thread-safe.
class LoadSampler {
 public:
  static constexpr size_t kTargetSamples = 1024;
  static constexpr size_t kMaxSamples = 8192;  // Kept until the next Take; more are dropped.

  // The weight of the request that arrived at `begin`, or 0 if it is not picked. The nanoseconds of
  // the arrival serve as dice, so threads write nothing that they share.
  uint32_t Pick(MonotonicTime begin) const {
    const uint32_t stride = stride_.load(std::memory_order_relaxed);
    const uint64_t dice = (static_cast<uint64_t>(begin.nanos) * 0x9E3779B97F4A7C15u) >> 32;
    return (dice * stride) >> 32 == 0 ? stride : 0;
  }

  // Every picked request is added once it has its answer. One that was not `served` by its region
  // is no load of that region, and counts only towards the rate of picking.
  void Add(LoadSample sample, bool served) ABSL_LOCKS_EXCLUDED(mutex_);

  // The samples since the last call, in the order of their answers.
  std::vector<LoadSample> Take() ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  void SetStride(uint64_t at_least) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  // On a cache line of its own: every request reads it.
  alignas(64) std::atomic<uint32_t> stride_{1};
  alignas(64) Mutex mutex_;
  std::vector<LoadSample> samples_ ABSL_GUARDED_BY(mutex_);
  uint64_t picked_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t requests_ ABSL_GUARDED_BY(mutex_) = 0;  // That the picked ones stand for.
};

}  // namespace tikv::server
