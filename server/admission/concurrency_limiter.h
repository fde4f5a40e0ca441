// ConcurrencyLimiter: bounds the requests in flight, so that replies come before clients time out.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include "lib/env/clock.h"

namespace tikv::server {

// Where admitted requests wait.
enum class WaitStage : uint8_t {
  kWork,   // Reads for a thread, writes for replication.
  kReply,  // Replies to be encoded and sent.
};

// Requests that arrive faster than they complete queue up until all of them time out.  So when even
// the shortest wait of an interval is long, the limit becomes the number of requests that lately
// completed in 200 ms.  The signal is CoDel's (RFC 8289): after a burst or a hiccup of the disk,
// some requests still wait little.  Thread-safe, without locks.
class ConcurrencyLimiter {
 public:
  static constexpr size_t kMaxInFlight = 20'000;

  // A stream that had `before` requests in flight has `after`.
  void OnInFlight(size_t before, size_t after);
  // `disk`: how long the Raft log write of its batch took.  Requests that did not have to wait are
  // not reported.
  void OnWaited(WaitStage stage, Duration waited, MonotonicTime now, Duration disk);

  // Whether a stream with so many requests in flight may start more.
  bool Admit(size_t stream_in_flight, MonotonicTime now);
  // Of all streams.
  size_t in_flight() const { return in_flight_.load(std::memory_order_relaxed); }

 private:
  // The minima of one stage since they were last used.
  struct Samples {
    std::atomic<int64_t> shortest{INT64_MAX};
    std::atomic<int64_t> disk{INT64_MAX};
    std::atomic<uint64_t> count{0};
  };

  static constexpr Duration kInterval = std::chrono::milliseconds(100);
  static constexpr Duration kTarget = std::chrono::milliseconds(200);
  static constexpr Duration kNormalDisk = kTarget / 4;  // Only what exceeds it is discounted.
  // The limit applies for so long after the last sign of overload.
  static constexpr Duration kLimitFor = std::chrono::seconds(2);
  static constexpr uint64_t kMinSamples = 16;

  void AdjustLimit(Duration elapsed, MonotonicTime now);

  std::array<Samples, 2> samples_;  // By WaitStage.
  std::atomic<size_t> in_flight_{0};
  std::atomic<size_t> streams_{0};    // With a request in flight.
  std::atomic<size_t> completed_{0};  // Since `adjusted_`.
  std::atomic<int64_t> adjusted_{0};
  std::atomic<double> capacity_{0};  // Completions per kTarget; a moving average.
  std::atomic<size_t> limit_{kMaxInFlight};
  std::atomic<int64_t> limited_until_{0};
};

}  // namespace tikv::server
