// SkippedKeys: the regions whose scans step over the most deleted keys.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "lib/base/mutex.h"
#include "lib/base/strong_id.h"
#include "lib/env/clock.h"

namespace tikv::server {

// Such keys stay until GC reaches them, so only the application or its owner can help. Thread-safe.
class SkippedKeys {
 public:
  static constexpr std::chrono::minutes kWindow{1};
  static constexpr size_t kShown = 5;

  void Add(RegionId region, uint64_t keys, MonotonicTime now);
  // Up to kShown regions, worst first, with their count in the last window or, if that is higher,
  // in this one.
  std::vector<std::pair<RegionId, uint64_t>> Worst(MonotonicTime now);

 private:
  void Advance(MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  Mutex mutex_;
  MonotonicTime window_end_ ABSL_GUARDED_BY(mutex_);
  std::map<RegionId, uint64_t> current_ ABSL_GUARDED_BY(mutex_);
  std::map<RegionId, uint64_t> last_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tikv::server
