// The [quota] section: slows clients down to what the operator grants them.
#pragma once

#include <atomic>
#include <cstdint>

#include "lib/base/mutex.h"
#include "lib/env/token_bucket.h"

namespace tikv::server {

// Per second, for all clients of a store together; 0: no limit.
struct QuotaLimits {
  uint64_t cpu_millis = 0;
  uint64_t write_bytes = 0;
  uint64_t read_bytes = 0;
  Duration max_delay{0};  // Of one reply; 0 or more than a minute: a minute.
};

// What one request has used.
struct QuotaUsage {
  Duration cpu{0};
  uint64_t write_bytes = 0;
  uint64_t read_bytes = 0;
};

// A token bucket for each resource.  Requests are never refused: they are charged when they are
// done, and their replies wait until the debt is paid.  Debt beyond max_delay is forgiven, so a
// quota is soft, as TiKV's is.  Thread-safe.
class Quota {
 public:
  // What was not used during this time may be used at once.
  static constexpr Duration kBurst = std::chrono::milliseconds(100);

  // A resource whose limit changes starts without debt.
  void SetLimits(const QuotaLimits& limits);
  // One load: without limits requests pay nothing more.
  bool enabled() const { return enabled_.load(std::memory_order_relaxed); }

  // Returns how long the request's reply is to be held back.  Every request waits for the debt of
  // CPU time, but only writes for that of written bytes, and only reads for that of read bytes.
  Duration Charge(const QuotaUsage& usage, MonotonicTime now);

 private:
  using Bucket = TokenBucket<MonotonicTime>;  // Its rate is 0 without a limit.

  std::atomic<bool> enabled_{false};
  Mutex mutex_;
  Bucket cpu_ ABSL_GUARDED_BY(mutex_) = Bucket(0, 0);
  Bucket write_ ABSL_GUARDED_BY(mutex_) = Bucket(0, 0);
  Bucket read_ ABSL_GUARDED_BY(mutex_) = Bucket(0, 0);
  MonotonicTime latest_ ABSL_GUARDED_BY(mutex_);  // Of all charges.
  Duration max_delay_ ABSL_GUARDED_BY(mutex_) = Duration(0);
};

}  // namespace tikv::server
