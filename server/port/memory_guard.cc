#include "server/port/memory_guard.h"

#include <algorithm>
#include <chrono>

namespace tikv::server {

void MemoryGuard::Measure(MonotonicTime now) {
  constexpr Duration kInterval = std::chrono::milliseconds(1);
  int64_t due = due_.load(std::memory_order_relaxed);
  // One thread does; the others go by the last figure.
  if (now.nanos < due || !due_.compare_exchange_strong(due, (now + kInterval).nanos)) return;
  uint64_t resident = memory_->Resident();
  const uint64_t high = high_.load(std::memory_order_relaxed);
  if (resident > high) {
    memory_->GiveBack(resident - high);
    resident = memory_->Resident();
  }
  resident_.store(resident, std::memory_order_relaxed);
  // Far from the limit, even the fastest growth leaves time.
  constexpr uint64_t kBytesPerInterval = 32 << 20, kMostIntervals = 50;
  const auto intervals = static_cast<int64_t>(
      std::min((high - std::min(high, resident)) / kBytesPerInterval, kMostIntervals));
  if (intervals > 1) due_.store((now + intervals * kInterval).nanos, std::memory_order_relaxed);
}

}  // namespace tikv::server
