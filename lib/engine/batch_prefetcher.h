// BatchPrefetcher: has the disk work on many lookups at once, without further threads.
#pragma once

#include <absl/functional/function_ref.h>

#include <cstddef>
#include <cstdint>
#include <vector>

#include "lib/base/callback.h"
#include "lib/env/disk_waits.h"

namespace tikv::engine {

// For a thread that looks items up one after another.  Once it has waited for the disk, the next
// items are tried from the cache only, and each miss starts a read.  When those reads have ended,
// the items that missed are tried again and get one block further.  So a batch waits about as often
// as two lookups do, and one that is cached pays nothing.
class BatchPrefetcher {
 public:
  explicit BatchPrefetcher(size_t items) : items_(items) {}

  // Call it before each lookup.  `probe` looks an item up with `cache_only`, has no other effect,
  // and returns false after a miss.
  void Before(size_t item, absl::FunctionRef<bool(size_t)> probe) {
    if (item >= prefetched_ && DiskWaits::count() != waits_) Prefetch(item, probe);
  }

  // For engines.  While this is not null, a cache-only read that misses starts the disk read, and
  // adds a task that waits for it.
  static std::vector<Task>* started_reads() { return started_reads_; }

 private:
  void Prefetch(size_t first, absl::FunctionRef<bool(size_t)> probe);

  static inline thread_local std::vector<Task>* started_reads_ = nullptr;
  const size_t items_;
  size_t prefetched_ = 0;
  uint64_t waits_ = DiskWaits::count();
};

}  // namespace tikv::engine
