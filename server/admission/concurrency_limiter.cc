#include "server/admission/concurrency_limiter.h"

#include <algorithm>

#include "lib/base/check.h"

namespace tikv::server {
namespace {

void LowerTo(std::atomic<int64_t>* least, Duration value) {
  int64_t known = least->load(std::memory_order_relaxed);
  while (value.count() < known && !least->compare_exchange_weak(known, value.count())) {
  }
}

}  // namespace

// Unary calls report from several threads at once, so the sums may be off for a moment.
void ConcurrencyLimiter::OnInFlight(size_t before, size_t after) {
  if (after < before) completed_.fetch_add(before - after, std::memory_order_relaxed);
  in_flight_.fetch_add(after - before, std::memory_order_relaxed);
  if ((before == 0) == (after == 0)) return;
  streams_.fetch_add(after == 0 ? size_t{0} - 1 : 1, std::memory_order_relaxed);
}

void ConcurrencyLimiter::OnWaited(WaitStage stage, Duration waited, MonotonicTime now,
                                  Duration disk) {
  Samples& samples = samples_[static_cast<size_t>(stage)];
  // So few writes share a sync: they wait for the disk, and rejecting some would speed up none.
  constexpr size_t kOneBatch = 64;
  if (disk > kNormalDisk && in_flight() <= kOneBatch) waited = Duration(0);
  LowerTo(&samples.shortest, waited);
  LowerTo(&samples.disk, disk);
  if (samples.count.fetch_add(1, std::memory_order_relaxed) + 1 < kMinSamples) return;
  int64_t adjusted = adjusted_.load(std::memory_order_relaxed);
  if (now.nanos - adjusted < kInterval.count()) return;
  if (!adjusted_.compare_exchange_strong(adjusted, now.nanos)) return;
  AdjustLimit(now - MonotonicTime{adjusted}, now);
}

bool ConcurrencyLimiter::Admit(size_t stream_in_flight, MonotonicTime now) {
  if (now.nanos >= limited_until_.load(std::memory_order_relaxed)) return true;
  const size_t limit = limit_.load(std::memory_order_relaxed);
  CHECK_GE(limit, 2u) << "the store could not make progress";
  if (in_flight() < limit) return true;
  // A stream below its fair share does not suffer for the others.
  const size_t streams = streams_.load(std::memory_order_relaxed) + (stream_in_flight == 0 ? 1 : 0);
  if ((stream_in_flight + 1) * streams <= limit) return true;
  limited_until_.store((now + kLimitFor).nanos, std::memory_order_relaxed);
  return false;
}

void ConcurrencyLimiter::AdjustLimit(Duration elapsed, MonotonicTime now) {
  CHECK(elapsed >= kInterval);
  // Averaged, because completions come in bursts and the process may be paused.
  const auto completed = static_cast<double>(completed_.exchange(0)) * (kTarget / 1.0 / elapsed);
  const double capacity = 0.75 * capacity_.load(std::memory_order_relaxed) + 0.25 * completed;
  capacity_.store(capacity, std::memory_order_relaxed);
  const size_t affordable = 2 + static_cast<size_t>(capacity);  // One at work, and the next one.
  bool late = false;
  for (Samples& samples : samples_) {
    if (samples.count.load(std::memory_order_relaxed) < kMinSamples) continue;
    samples.count.store(0, std::memory_order_relaxed);
    // A slow disk is not overload.  A write waits for four syncs: the one before it, its own, the
    // next one, behind which its reply queues, and a follower's.
    const Duration slow =
        std::clamp<Duration>(Duration(samples.disk.exchange(INT64_MAX)) - kNormalDisk, Duration(0),
                             std::chrono::minutes(1));
    const Duration shortest = Duration(samples.shortest.exchange(INT64_MAX)) - 4 * slow;
    // At the start of a flood, the requests in flight show how long the waits will become.
    const bool soon = shortest > kTarget / 4 && in_flight_ > 2 * affordable;
    late = late || soon || shortest > kTarget;
  }
  const size_t limit = limit_.load(std::memory_order_relaxed);
  if (late) {
    limit_.store(affordable, std::memory_order_relaxed);
    limited_until_.store((now + kLimitFor).nanos, std::memory_order_relaxed);
  } else {
    limit_.store(std::min(limit + limit / 8 + 1, kMaxInFlight), std::memory_order_relaxed);
  }
}

}  // namespace tikv::server
