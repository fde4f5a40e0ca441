// Pacer: spreads pieces of work evenly over time, at a rate in bytes.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include "lib/env/clock.h"

namespace tikv {

// Gives out turns in the order in which they are asked for.  Not thread-safe.
class Pacer {
 public:
  // So much lost time is made up for.  More would come as a burst that delays clients.
  static constexpr Duration kMaxCatchUp = std::chrono::milliseconds(20);

  // 0: no limit.
  explicit Pacer(uint64_t bytes_per_second) : bytes_per_second_(bytes_per_second) {}

  // Turns that were given out at another rate do not hold up later ones.
  void SetRate(uint64_t bytes_per_second) {
    if (bytes_per_second != bytes_per_second_) *this = Pacer(bytes_per_second);
  }

  // Takes the next turn for `bytes`, and returns how long it is until then.
  Duration Reserve(size_t bytes, MonotonicTime now) {
    if (bytes_per_second_ == 0) return Duration::zero();
    const Duration wait = std::max<Duration>(next_ - now, -kMaxCatchUp);
    const std::chrono::duration<double> length(static_cast<double>(bytes) /
                                               static_cast<double>(bytes_per_second_));
    next_ = now + (wait + std::chrono::duration_cast<Duration>(length));
    return std::max(wait, Duration::zero());
  }

 private:
  uint64_t bytes_per_second_;
  MonotonicTime next_;
};

}  // namespace tikv
