#include "server/process/memory_keeper.h"

#include <algorithm>
#include <chrono>

#include "server/process/heap_profile.h"

namespace tikv::server {

void MemoryKeeper::Start() {
  executor_->PostAfter(std::chrono::seconds(1), [this] {
    Tick();
    Start();
  });
}

void MemoryKeeper::Tick() {
  constexpr int kRound = 5;
  constexpr size_t kWorthIt = 1 << 20;
  const size_t free = FreeHeapBytes();
  least_ = seconds_ == 0 ? free : std::min(least_, free);
  if (++seconds_ < kRound) return;
  seconds_ = 0;
  if (least_ >= kWorthIt) ReleaseFreeMemory(least_);
}

}  // namespace tikv::server
