// SnapshotThrottle: makes snapshots give way when they slow clients' requests down.
#pragma once

#include <cstdint>

namespace tikv::server {

// Compares the mean latency of requests with what it is without snapshots.  Halves the snapshots'
// share of their rate while it is much higher, and otherwise raises the share step by step.  Pure.
class SnapshotThrottle {
 public:
  // So that a repair ends whatever the load.
  static constexpr double kLeastShare = 1.0 / 32;
  // A store that serves requests starts with this, since it has not tried what they can bear.
  static constexpr double kFirstShare = 1.0 / 8;

  // Since the process started.
  struct Totals {
    uint64_t requests = 0;
    double seconds = 0;
  };

  // About once a second.  `copying`: a snapshot has been under way since the last call.
  void OnRound(const Totals& totals, bool copying);
  double share() const { return share_; }

 private:
  bool IsSlow(double latency) const;

  Totals judged_;
  int rounds_ = 0;       // Since `judged_`.
  bool copied_ = false;  // Since `judged_`.
  double usual_ = 0;     // In seconds; 0: not known.
  double share_ = 1;
};

}  // namespace tikv::server
