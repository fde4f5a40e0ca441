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
    if (waited <= kFresh || !strict_.load(std::memory_order_relaxed)) return true;
    return stale_.fetch_add(1, std::memory_order_relaxed) % kStalePerTaken == kStalePerTaken - 1;
  }

 private:
  static constexpr Duration kInterval = std::chrono::milliseconds(100);
  // A mean wait.  A process with a limit on its processors stands still for most of 100 ms at
  // times.
  static constexpr Duration kLate = std::chrono::milliseconds(100);
  // Sockets have to hold what comes in this time, or it waits with the clients after all.
  static constexpr Duration kFresh = std::chrono::milliseconds(25);
  static constexpr Duration kReview = std::chrono::seconds(1);  // Of whether it stays strict.
  // Even to refuse may take all the time.  Something is done then, too.
  static constexpr int64_t kStalePerTaken = 64;

  // `quiet`: for how long after an interval nothing came.
  void Judge(Duration quiet, MonotonicTime now) {
    const int64_t messages = std::max<int64_t>(messages_.exchange(0), 1);
    const bool late = Duration(waited_.exchange(0) / messages) > kLate && quiet <= kInterval;
    const bool was_late = late_.exchange(late);  // A pause of the process is over by then.
    messages_to_review_ += messages;
    if (late && was_late) {
      Review(true, now);
    } else if (quiet > kReview / 2) {
      Review(false, now);
    } else if (now.nanos >= next_review_) {
      // A few are stale without overload, whenever the process stands still.
      Review(stale_ - stale_reviewed_ > 4 + messages_to_review_ / 8, now);
    }
  }

  void Review(bool strict, MonotonicTime now) {
    strict_ = strict;
    next_review_ = (now + kReview).nanos;
    stale_reviewed_ = stale_.load();
    messages_to_review_ = 0;
  }

  std::atomic<int64_t> waited_{0};  // Since the last judgement, as `messages_`.
  std::atomic<int64_t> messages_{0};
  std::atomic<int64_t> next_{0};
  std::atomic<bool> late_{false};
  std::atomic<bool> strict_{false};
  std::atomic<int64_t> stale_{0};  // Messages that had waited while it was strict, ever.
  std::atomic<int64_t> stale_reviewed_{0};
  std::atomic<int64_t> messages_to_review_{0};
  std::atomic<int64_t> next_review_{0};
};

}  // namespace tikv::server
