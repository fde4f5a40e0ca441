// Intake: which of the messages that clients send a server works on when it has no time for all.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>

#include "lib/env/clock.h"

namespace tikv::server {

// A server that reads more slowly than clients send does not notice: the rest waits with the
// clients, until they give up.  So once messages keep waiting to be read, it works only on those
// that have hardly waited.  It thus works for a moment, refuses what has come besides until nothing
// is left, and begins anew: never idle, and never further behind than a socket shows.  Thread-safe.
class Intake {
 public:
  // Whether a message is worked on whose connection has had messages wait for so long.
  bool Takes(Duration waited, MonotonicTime now) {
    waited_.fetch_add(waited.count(), std::memory_order_relaxed);
    messages_.fetch_add(1, std::memory_order_relaxed);
    int64_t next = next_.load(std::memory_order_relaxed);
    if (now.nanos >= next && next_.compare_exchange_strong(next, (now + kInterval).nanos)) {
      Judge(now - MonotonicTime{next}, now);
    }
    if (waited <= kFresh || now.nanos >= strict_until_.load(std::memory_order_relaxed)) return true;
    return stale_.fetch_add(1, std::memory_order_relaxed) % kStalePerTaken == kStalePerTaken - 1;
  }

 private:
  static constexpr Duration kInterval = std::chrono::milliseconds(100);
  // A mean wait.  A process with a limit on its processors stands still for most of 100 ms at
  // times.
  static constexpr Duration kLate = std::chrono::milliseconds(100);
  // Sockets have to hold what comes in this time, or it waits with the clients after all.
  static constexpr Duration kFresh = std::chrono::milliseconds(25);
  static constexpr Duration kStrict = std::chrono::seconds(1);  // After anything was too much.
  // Even to refuse may take all the time.  Something is done then, too.
  static constexpr int64_t kStalePerTaken = 64;

  // `quiet`: for how long after an interval nothing came.
  void Judge(Duration quiet, MonotonicTime now) {
    const int64_t messages = std::max<int64_t>(messages_.exchange(0), 1);
    const int64_t stale = stale_.load(std::memory_order_relaxed);
    const bool refuses = (stale - stale_judged_.exchange(stale)) * 16 > messages;
    const bool late = Duration(waited_.exchange(0) / messages) > kLate && quiet <= kInterval;
    const bool was_late = late_.exchange(late);  // A pause of the process is over by then.
    if (quiet > kInterval) return;
    if (refuses || (late && was_late)) {
      strict_until_.store((now + kStrict).nanos, std::memory_order_relaxed);
    }
  }

  std::atomic<int64_t> waited_{0};  // Since the last judgement, as `messages_`.
  std::atomic<int64_t> messages_{0};
  std::atomic<int64_t> stale_{0};  // Messages that had waited while it was strict, ever.
  std::atomic<int64_t> stale_judged_{0};
  std::atomic<int64_t> next_{0};
  std::atomic<bool> late_{false};
  std::atomic<int64_t> strict_until_{0};
};

}  // namespace tikv::server
