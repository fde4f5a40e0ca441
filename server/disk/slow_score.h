// SlowScore: how far this store's disk is from keeping up, as PD and clients are told.
#pragma once

#include <atomic>
#include <cstdint>

#include "lib/env/clock.h"

namespace tikv::server {

// From 1 (well) to 100.  Of all writes of a round, those that took too long are counted: one in ten
// or more of them doubles the score, fewer add less; without any it falls, from 100 to 1 in five
// minutes.  So a single slow write means little, and a disk that hangs is told of within a minute.
class SlowScore {
 public:
  explicit SlowScore(Duration too_long = std::chrono::milliseconds(500)) : too_long_(too_long) {}

  // A write of the Raft log, or a look at whether that thread gets on.  Thread-safe.
  void Add(Duration took) {
    total_.fetch_add(1, std::memory_order_relaxed);
    if (took >= too_long_) slow_.fetch_add(1, std::memory_order_relaxed);
  }
  // Ends a round, which has lasted so long.  One thread at a time.
  void EndRound(Duration lasted);

  // Thread-safe.
  int32_t value() const { return static_cast<int32_t>(score_.load(std::memory_order_relaxed)); }
  Duration too_long() const { return too_long_; }

 private:
  const Duration too_long_;
  std::atomic<uint64_t> total_{0};
  std::atomic<uint64_t> slow_{0};
  std::atomic<double> score_{1};
};

}  // namespace tikv::server
