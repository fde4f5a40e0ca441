// LoadShedder: drops client messages that have waited too long in their sockets.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>

#include "lib/env/clock.h"

namespace tikv::server {

// A server that reads more slowly than its clients send sees no queue: the backlog stays with the
// clients until they time out.  So once messages keep waiting to be read, the shedder admits only
// fresh ones.  The server works briefly, rejects what has piled up meanwhile, and starts again.  It
// is never idle, and never further behind than a socket buffer holds.  Thread-safe, without locks.
class LoadShedder {
 public:
  // Whether to handle a message whose connection has had unread messages for `waited`.
  bool Admit(Duration waited, MonotonicTime now);

 private:
  static constexpr Duration kInterval = std::chrono::milliseconds(100);
  // A mean wait.  A process with a CPU limit is throttled for most of 100 ms at times.
  static constexpr Duration kLate = std::chrono::milliseconds(100);
  // Socket buffers have to hold what arrives in this time, or it waits at the clients after all.
  static constexpr Duration kFresh = std::chrono::milliseconds(25);
  static constexpr Duration kReview = std::chrono::seconds(1);  // Of whether to keep shedding.
  // Rejecting alone can take all the CPU.  One stale message in so many is handled even then.
  static constexpr int64_t kStalePerAdmitted = 64;

  // `quiet`: how long nothing arrived after the interval ended.
  void EndInterval(Duration quiet, MonotonicTime now);
  void SetShedding(bool shedding, MonotonicTime now);

  std::atomic<int64_t> waited_{0};  // In this interval, as `messages_`.
  std::atomic<int64_t> messages_{0};
  std::atomic<int64_t> interval_end_{0};
  std::atomic<bool> late_{false};  // The last interval.
  std::atomic<bool> shedding_{false};
  std::atomic<int64_t> stale_{0};  // Messages that were not fresh while shedding, ever.
  std::atomic<int64_t> stale_reviewed_{0};
  std::atomic<int64_t> messages_to_review_{0};
  std::atomic<int64_t> next_review_{0};
};

}  // namespace tikv::server
