// What the allocator keeps for later, bounded in time.
#pragma once

#include <cstddef>
#include <optional>

#include "lib/env/executor.h"
#include "server/process/large_pages.h"

namespace tikv::server {

// Every second; what has lain free for five of them goes back to the system, so that a burst (an
// attack, a scan, a backup) leaves no footprint, while memory in steady use is not given away,
// and kept in large pages.  Lives on `executor`, which it may block, and which must be stopped
// before it goes.
class MemoryKeeper {
 public:
  MemoryKeeper(Executor* executor, bool large_pages) : executor_(executor) {
    if (large_pages) large_pages_.emplace();
  }
  void Start();

 private:
  void Tick();

  Executor* executor_;
  std::optional<LargePageJoiner> large_pages_;
  size_t least_ = 0;  // Free in every second so far of this round.
  int seconds_ = 0;
};

}  // namespace tikv::server
