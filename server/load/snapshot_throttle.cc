#include "server/load/snapshot_throttle.h"

#include <algorithm>
#include <utility>

namespace tikv::server {
namespace {

// Fewer say little, so rounds are joined.  A store that does not get so many is idle.
constexpr uint64_t kEnoughRequests = 50;
constexpr int kMostRounds = 5;
constexpr double kGrowth = 1.15, kSmoothing = 0.1;
// For each round without a snapshot.  Short gaps between snapshots cost little.
constexpr double kDecay = 0.9;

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
  if (!copied || latency < usual_) usual_ += kSmoothing * (latency - usual_);
  if (!copied) {
    share_ = std::max(kFirstShare, share_ * kDecay);
  } else if (!IsSlow(latency)) {
    share_ = std::min(1.0, share_ * kGrowth);
  } else if (share_ > kLeastShare) {
    share_ = std::max(kLeastShare, share_ / 2);
  } else {
    usual_ *= kGrowth;  // The cause is another.  In steps, so that one stall sets no standard.
  }
}

}  // namespace tikv::server
