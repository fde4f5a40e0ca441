// Limits on frames that cost the server work and carry no request.
#pragma once

#include <cstdint>

#include "lib/rpc/options.h"
#include "lib/rpc/token_bucket.h"

namespace tikv::rpc {

// Counts the resets, control frames and cancellations of one connection.  An Allow method that
// returns false means that the connection must end.  Not thread-safe.
class FloodGuard {
 public:
  // A `suspect` has lately flooded another connection, and starts with a hundredth of the bursts.
  FloodGuard(const ServerLimits& limits, bool suspect, int64_t now_ns)
      : resets_(limits.reset_burst, limits.resets_per_second),
        controls_(limits.control_burst, limits.controls_per_second) {
    resets_.Start(now_ns, suspect ? kSuspectShare : 1);
    controls_.Start(now_ns, suspect ? kSuspectShare : 1);
    cancels_.Start(now_ns, 1);
  }

  bool AllowReset(int64_t now_ns) { return resets_.Take(now_ns); }
  bool AllowControl(int64_t now_ns) { return controls_.Take(now_ns); }
  // HEADERS and DATA, in either direction, earn room for the control frames that go with them.
  void OnPayloadFrame() { controls_.Give(2); }

  // The client cancelled a call before its response began.
  void OnCancel(int64_t now_ns) {
    if (!cancels_.Take(now_ns)) cancelling_until_ns_ = now_ns + 1'000'000'000;
  }
  // Whether it exceeded its rate of those within the last second: see ServerLimits::max_lateness.
  bool CancelsTooOften(int64_t now_ns) const { return now_ns < cancelling_until_ns_; }

 private:
  static constexpr double kSuspectShare = 0.01;
  static constexpr uint64_t kCancels = 50;  // At once, and per second.

  TokenBucket resets_;
  TokenBucket controls_;
  TokenBucket cancels_{kCancels, kCancels};
  int64_t cancelling_until_ns_ = 0;
};

}  // namespace tikv::rpc
