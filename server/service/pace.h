// Pace: how much clients may have under way, so that answers come while they are wanted.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include "lib/env/clock.h"
#include "server/service/intake.h"

namespace tikv::server {

// What a server takes in faster than it can work waits in it, until clients have given up and all
// work is for nothing.  So when even what waited least of many waited long, no more may be under
// way than was lately answered in a fifth of a second, and what comes beyond that is refused at
// once.  (The signal is CoDel's, RFC 8289: a burst or a hiccup of the disk leaves some that waited
// little.)  Thread-safe.
class Pace {
 public:
  static constexpr size_t kMost = 20'000;  // Of one stream, at any time.

  // Where things wait.
  enum Place {
    kWork,     // Reads for a thread, writes for all that they need.
    kAnswers,  // To be encoded and sent.
  };

  // A stream that had `before` requests under way has `after`.
  void OnUnderWay(size_t before, size_t after) {
    if (after < before) answered_.fetch_add(before - after, std::memory_order_relaxed);
    under_way_.fetch_add(after - before, std::memory_order_relaxed);
    if ((before == 0) == (after == 0)) return;
    streams_.fetch_add(after == 0 ? size_t{0} - 1 : 1, std::memory_order_relaxed);
  }

  // Requests of all streams that have no answer yet.
  size_t under_way() const { return under_way_.load(std::memory_order_relaxed); }

  // Something waited there for so long, and `disk` is what a write of its batch took.  What need
  // not wait is not told.
  void OnWaited(Place place, Duration waited, MonotonicTime now, Duration disk = Duration(0)) {
    Queue& queue = queues_[place];
    Lower(&queue.shortest, waited);
    Lower(&queue.disk, disk);
    if (queue.samples.fetch_add(1, std::memory_order_relaxed) + 1 < kSamples) return;
    int64_t judged = judged_.load(std::memory_order_relaxed);
    if (now.nanos - judged < kInterval.count()) return;
    if (judged_.compare_exchange_strong(judged, now.nanos)) Judge(now - MonotonicTime{judged}, now);
  }

  // Whether a stream with so much under way gets no more, whose messages wait for so long to be
  // read.
  bool IsFull(size_t in_flight, Duration behind, MonotonicTime now) {
    if (!intake_.Takes(behind, now)) return true;
    if (now.nanos >= strict_until_.load(std::memory_order_relaxed)) return false;
    const size_t limit = limit_.load(std::memory_order_relaxed);
    if (under_way_.load(std::memory_order_relaxed) < limit) return false;
    // Whoever has less than its share does not suffer for the others.
    const size_t streams = streams_.load(std::memory_order_relaxed) + (in_flight == 0 ? 1 : 0);
    if ((in_flight + 1) * streams <= limit) return false;
    strict_until_.store((now + kStrict).nanos, std::memory_order_relaxed);
    return true;
  }

 private:
  struct Queue {
    // The least since it was last judged; so many told theirs.
    std::atomic<int64_t> shortest{INT64_MAX};
    std::atomic<int64_t> disk{INT64_MAX};
    std::atomic<uint64_t> samples{0};
  };

  static constexpr Duration kInterval = std::chrono::milliseconds(100);
  static constexpr Duration kTarget = std::chrono::milliseconds(200);
  static constexpr Duration kDisk = kTarget / 4;  // It may take so long, which is not told apart.
  static constexpr Duration kStrict = std::chrono::seconds(2);  // After anything was too much.
  static constexpr uint64_t kSamples = 16;

  static void Lower(std::atomic<int64_t>* least, Duration value) {
    int64_t known = least->load(std::memory_order_relaxed);
    while (value.count() < known && !least->compare_exchange_weak(known, value.count())) {
    }
  }

  // `took`: since the last time.
  void Judge(Duration took, MonotonicTime now) {
    // What is answered in the target time, on average: answers come in bursts, and pauses happen.
    const auto answered = static_cast<double>(answered_.exchange(0)) * (kTarget / 1.0 / took);
    const double able = 0.75 * able_.load(std::memory_order_relaxed) + 0.25 * answered;
    able_.store(able, std::memory_order_relaxed);
    const size_t affordable = 2 + static_cast<size_t>(able);  // One at work, and the next one.
    bool late = false;
    for (Queue& queue : queues_) {
      if (queue.samples.load(std::memory_order_relaxed) < kSamples) continue;
      queue.samples.store(0, std::memory_order_relaxed);
      // A slow disk is no crowd.  A write waits for those before it, its own, those after it, for
      // which its answer waits, and other stores'.
      const Duration slow = std::clamp<Duration>(Duration(queue.disk.exchange(INT64_MAX)) - kDisk,
                                                 Duration(0), std::chrono::minutes(1));
      const Duration shortest = Duration(queue.shortest.exchange(INT64_MAX)) - 4 * slow;
      // When the flood has only begun, what it will come to shows in what is under way.
      const bool soon = shortest > kTarget / 4 && under_way_ > 2 * affordable;
      late = late || soon || shortest > kTarget;
    }
    const size_t limit = limit_.load(std::memory_order_relaxed);
    if (late) {
      limit_.store(affordable, std::memory_order_relaxed);
      strict_until_.store((now + kStrict).nanos, std::memory_order_relaxed);
    } else {
      limit_.store(std::min(limit + limit / 8 + 1, kMost), std::memory_order_relaxed);
    }
  }

  Intake intake_;
  std::array<Queue, 2> queues_;
  std::atomic<size_t> under_way_{0};
  std::atomic<size_t> streams_{0};   // With something under way.
  std::atomic<size_t> answered_{0};  // Since the last judgement.
  std::atomic<int64_t> judged_{0};
  std::atomic<double> able_{0};
  std::atomic<size_t> limit_{kMost};  // Of what may be under way, while it is strict.
  std::atomic<int64_t> strict_until_{0};
};

}  // namespace tikv::server
