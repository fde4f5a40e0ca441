// Timestamps for stale snapshots, mostly without a round trip to PD.
#pragma once

#include <chrono>

#include "client/txn/context.h"

namespace tikv::client {

// Remembers one timestamp from PD and its age on the monotonic clock.  No result lies above a
// timestamp that PD has handed out, so reads repeat whatever this machine's clock does.
class StaleTimestamps {
 public:
  using Done = Callback<absl::StatusOr<uint64_t>>;

  StaleTimestamps(TimestampSource* source, Clock* clock) : source_(source), clock_(clock) {}

  // The timestamp of `staleness` ago.  Waits for PD only if the remembered timestamp is older than
  // that, and renews it in the background from half that age.  InvalidArgument unless `staleness`
  // is between 0 and kMaxTimeout.
  void Ago(std::chrono::milliseconds staleness, Done done);
  // Gives `timestamp` back, or InvalidArgument for 0 and for the future.  Asks PD only if it lies
  // above the remembered one.
  void Check(uint64_t timestamp, Done done);

 private:
  void Fetch(Done done);

  TimestampSource* const source_;
  Clock* const clock_;
  uint64_t newest_ = 0;
  MonotonicTime asked_at_;  // For `newest_`.
  size_t fetching_ = 0;
};

}  // namespace tikv::client
