// What the allocator keeps for later, bounded in time.
#pragma once

#include <cstddef>

#include "lib/env/executor.h"

namespace tikv::server {

// Every second; what has lain free for five of them goes back to the system, so that a burst (an
// attack, a scan, a backup) leaves no footprint, while memory in steady use is not given away.
// Lives on `executor`, which it may block, and which must be stopped before it goes.
class MemoryKeeper {
 public:
  explicit MemoryKeeper(Executor* executor) : executor_(executor) {}
  void Start();

 private:
  void Tick();

  Executor* executor_;
  size_t least_ = 0;  // Free in every second so far of this round.
  int seconds_ = 0;
};

}  // namespace tikv::server
