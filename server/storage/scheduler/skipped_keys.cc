#include "server/storage/scheduler/skipped_keys.h"

#include <algorithm>

namespace tikv::server {

void SkippedKeys::Add(RegionId region, uint64_t keys, MonotonicTime now) {
  const MutexLock lock(&mutex_);
  Advance(now);
  current_[region] += keys;
}

std::vector<std::pair<RegionId, uint64_t>> SkippedKeys::Worst(MonotonicTime now) {
  const MutexLock lock(&mutex_);
  Advance(now);
  std::map<RegionId, uint64_t> counts = last_;
  for (const auto& [region, keys] : current_) counts[region] = std::max(counts[region], keys);
  std::vector<std::pair<RegionId, uint64_t>> worst(counts.begin(), counts.end());
  std::ranges::sort(worst, std::greater(), [](const auto& count) { return count.second; });
  worst.resize(std::min(worst.size(), kShown));
  return worst;
}

void SkippedKeys::Advance(MonotonicTime now) {
  if (now < window_end_) return;
  last_ = std::exchange(current_, {});
  if (now >= window_end_ + kWindow) last_.clear();
  window_end_ = now + kWindow;
}

}  // namespace tikv::server
