// SendBacklog: replies that were sent on a stream and wait for its client to read them.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <deque>

#include "lib/env/clock.h"

namespace tikv::server {

// Estimates how long the reply to a new request will queue behind them.  Not thread-safe.
class SendBacklog {
 public:
  void OnSent(size_t requests, size_t bytes, MonotonicTime now) {
    bytes_ += bytes;
    messages_.push_back({bytes, bytes_, now});
    if (requests > 0) bytes_per_reply_ = bytes / requests;
  }

  // Of all that was sent, `left` bytes are still here.
  void OnLeft(size_t left, MonotonicTime now) {
    while (!messages_.empty() && left <= bytes_ - messages_.front().bytes) {
      const Message& message = messages_.front();
      // A short queue says nothing about the bandwidth.
      if (message.queued >= kQueue) {
        bytes_per_second_ = static_cast<double>(message.queued) / Seconds(now - message.sent);
      }
      bytes_ -= message.bytes;
      messages_.pop_front();
    }
    if (messages_.empty()) bytes_per_second_ = 0;  // A pause of the client is over by then.
  }

  // `in_flight`: requests whose replies will come first.
  Duration Expected(size_t in_flight) const {
    const size_t bytes = bytes_ + in_flight * bytes_per_reply_;
    if (bytes < kQueue || bytes_per_second_ == 0) return Duration(0);
    const std::chrono::duration<double> wait(static_cast<double>(bytes) / bytes_per_second_);
    return std::chrono::duration_cast<Duration>(wait);
  }

 private:
  static constexpr size_t kQueue = size_t{2} << 20;

  struct Message {
    size_t bytes;
    size_t queued;  // With those before it.
    MonotonicTime sent;
  };

  static double Seconds(Duration d) {
    return std::max(std::chrono::duration<double>(d).count(), 1e-6);
  }

  std::deque<Message> messages_;
  size_t bytes_ = 0;
  size_t bytes_per_reply_ = 0;   // Of the last message.
  double bytes_per_second_ = 0;  // That the client read lately; 0: not known.
};

}  // namespace tikv::server
