// A connection's allowance for frames of one kind.
#pragma once

#include <cstdint>

#include "lib/env/token_bucket.h"

namespace tikv::rpc {

// A token bucket on the loop's nanoseconds that is refilled only when it has run empty, so a peer
// that has long been quiet gets up to two bursts.  Not thread-safe.
class TokenBucket {
 public:
  TokenBucket(uint64_t burst, uint64_t per_second)
      : bucket_(static_cast<double>(per_second), static_cast<double>(burst)) {}

  // Once, before the others: starts with this share of the burst.
  void Start(int64_t now_ns, double share) {
    refilled_ = {now_ns};
    const double burst = bucket_.Level(refilled_);
    bucket_.Take(burst - burst * share, refilled_);
  }
  // False when there is no token left.
  bool Take(int64_t now_ns) {
    if (bucket_.Level(refilled_) < 1) refilled_ = {now_ns};
    return bucket_.TryTake(refilled_);
  }
  void Give(double n) { bucket_.Give(n); }

 private:
  tikv::TokenBucket<MonotonicTime> bucket_;
  MonotonicTime refilled_;
};

}  // namespace tikv::rpc
