// Pacer: spreads pieces of work evenly over time, at a rate in bytes.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

#include "lib/env/token_bucket.h"

namespace tikv {

// Gives out turns in the order in which they are asked for.  Not thread-safe.
class Pacer {
 public:
  // So much lost time is made up for.  More would come as a burst that delays clients.
  static constexpr Duration kMaxCatchUp = std::chrono::milliseconds(20);

  // 0: no limit.
  explicit Pacer(uint64_t bytes_per_second)
      : bucket_(static_cast<double>(bytes_per_second),
                static_cast<double>(bytes_per_second) *
                    std::chrono::duration<double>(kMaxCatchUp).count()) {}

  // Turns that were given out at another rate do not hold up later ones.
  void SetRate(uint64_t bytes_per_second) {
    if (static_cast<double>(bytes_per_second) != bucket_.per_second())
      *this = Pacer(bytes_per_second);
  }

  // Takes the next turn for `bytes`, and returns how long it is until then.
  Duration Reserve(size_t bytes, MonotonicTime now) {
    if (bucket_.per_second() == 0) return Duration::zero();
    const Duration wait = bucket_.Debt(now);
    bucket_.Take(static_cast<double>(bytes), now);
    return wait;
  }

 private:
  TokenBucket<MonotonicTime> bucket_;
};

}  // namespace tikv
