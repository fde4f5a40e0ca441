#include "lib/engine/batch_prefetcher.h"

#include <algorithm>
#include <numeric>

namespace tikv::engine {

void BatchPrefetcher::Prefetch(size_t first, absl::FunctionRef<bool(size_t)> probe) {
  constexpr size_t kAtOnce = 128;
  constexpr int kMaxRounds = 12;  // The page cache may drop blocks as fast as they come.
  prefetched_ = std::min(items_, first + kAtOnce);
  std::vector<size_t> missing(prefetched_ - first);
  std::iota(missing.begin(), missing.end(), first);
  for (int round = 0; round < kMaxRounds && missing.size() > 1; ++round) {
    std::vector<Task> reads;
    started_reads_ = &reads;
    std::erase_if(missing, probe);
    started_reads_ = nullptr;
    if (reads.empty()) break;
    for (Task& wait : reads) std::move(wait)();
  }
  waits_ = DiskWaits::count();
}

}  // namespace tikv::engine
