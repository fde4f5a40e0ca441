#include "server/load/snapshot_throttle.h"

#include <algorithm>
#include <utility>

namespace tikv::server {
namespace {

// Fewer say little, so rounds are joined.  A store that does not get so many is idle.
constexpr uint64_t kEnoughRequests = 50;
constexpr int kMostRounds = 5;
constexpr double kStep = 0.1, kSmoothing = 0.1;

}  // namespace

bool SnapshotThrottle::IsSlow(double latency) const {
  constexpr double kFactor = 1.5, kUnnoticedSeconds = 100e-6;
  return latency > kFactor * usual_ + kUnnoticedSeconds;
}

void SnapshotThrottle::OnRound(const Totals& totals, bool copying) {
  copied_ |= copying;
  const uint64_t requests = totals.requests - judged_.requests;
  if (++rounds_ < kMostRounds && requests < kEnoughRequests) return;
  const double seconds = totals.seconds - std::exchange(judged_, totals).seconds;
  const bool copied = std::exchange(copied_, false);
  rounds_ = 0;
  if (requests < kEnoughRequests) {
    share_ = 1;
    return;
  }
  const double latency = seconds / static_cast<double>(requests);
  if (usual_ == 0) usual_ = latency;
  const bool slow = copied && IsSlow(latency);
  // What stays slow at the least share has another cause.
  if (!copied || latency < usual_ || (slow && share_ == kLeastShare)) {
    usual_ += kSmoothing * (latency - usual_);
  }
  share_ = slow ? std::max(kLeastShare, share_ / 2) : std::min(1.0, share_ + kStep);
}

}  // namespace tikv::server
