// Intake: how much of what clients send a server works on when it has no time for all.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>

#include "lib/env/clock.h"

namespace tikv::server {

// A server that reads more slowly than clients send does not notice: the rest waits with the
// clients, until they give up.  So once messages wait to be read, it refuses nearly all until none
// does, and from then on the share that it was seen to have no time for.  While it refuses nearly
// all it is soon idle, so it takes a little less than it can before it comes to that again.
// Thread-safe.
class Intake {
 public:
  // Whether a message is worked on whose connection has had messages wait for so long.
  bool Takes(Duration waited, MonotonicTime now) {
    waited_.fetch_add(waited.count(), std::memory_order_relaxed);
    messages_.fetch_add(1, std::memory_order_relaxed);
    int64_t next = next_.load(std::memory_order_relaxed);
    if (now.nanos >= next && next_.compare_exchange_strong(next, (now + kInterval).nanos)) {
      Judge(now - MonotonicTime{next});
    }
    const int64_t share = share_.load(std::memory_order_relaxed);
    // Evenly spread: whenever the sum of shares reaches the next whole.
    const int64_t sum = share == kAll ? 0 : sum_.fetch_add(share, std::memory_order_relaxed);
    const bool takes = share == kAll || sum / kAll != (sum + share) / kAll;
    if (takes) taken_.fetch_add(1, std::memory_order_relaxed);
    return takes;
  }

 private:
  static constexpr int64_t kAll = 1 << 12, kLeast = kAll / 64;
  static constexpr Duration kInterval = std::chrono::milliseconds(100);
  // Mean waits.  A process with a limit on its processors stands still for most of 100 ms at times.
  static constexpr Duration kLate = std::chrono::milliseconds(100);
  static constexpr Duration kCalm = std::chrono::milliseconds(25);

  // `quiet`: for how long after an interval nothing came.
  void Judge(Duration quiet) {
    const int64_t messages = std::max<int64_t>(messages_.exchange(0), 1),
                  taken = taken_.exchange(0);
    const int64_t able = std::max(taken, taken_before_.exchange(taken));  // If it was busy.
    const Duration mean(waited_.exchange(0) / messages);
    const bool was_late = late_.exchange(mean > kLate);
    const int64_t share = share_.load(std::memory_order_relaxed);
    if (quiet > kInterval) {
      share_.store(kAll, std::memory_order_relaxed);  // Whatever was before.
    } else if (mean < kCalm) {
      offered_.store(messages, std::memory_order_relaxed);
      const int64_t affordable = kAll * able_.load(std::memory_order_relaxed) / messages;
      share_.store(std::clamp(std::max(affordable, share + share / 32), kLeast, kAll));
    } else if (late_ && was_late && share > kLeast) {  // A pause of the process is over by then.
      able_.store(able, std::memory_order_relaxed);
      share_.store(kLeast, std::memory_order_relaxed);
    } else if (share < kAll && share > kLeast) {
      able_.store(able, std::memory_order_relaxed);
      const int64_t affordable = kAll * able / offered_.load(std::memory_order_relaxed);
      const int64_t less = std::clamp(affordable - affordable / 10, share - share / 10, share);
      share_.store(std::max(less, kLeast), std::memory_order_relaxed);
    }
  }

  std::atomic<int64_t> waited_{0};  // Since the last judgement, as `messages_` and `taken_`.
  std::atomic<int64_t> messages_{0};
  std::atomic<int64_t> taken_{0};
  std::atomic<int64_t> taken_before_{0};  // In the interval before that.
  std::atomic<int64_t> next_{0};
  std::atomic<bool> late_{false};
  std::atomic<int64_t> able_{INT32_MAX};  // Messages in an interval without a pause.
  std::atomic<int64_t> offered_{1};       // Messages in the last interval in which none had waited.
  std::atomic<int64_t> share_{kAll};
  std::atomic<int64_t> sum_{0};
};

}  // namespace tikv::server
