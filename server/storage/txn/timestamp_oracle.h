// TimestampOracle: what a store knows of PD's time.
#pragma once

#include <absl/status/statusor.h>

#include <atomic>
#include <chrono>
#include <functional>

#include "lib/env/clock.h"
#include "lib/env/executor.h"

namespace tikv::server {

// Asks PD for a timestamp; answers once, on any thread, perhaps very late.
using TimestampSource = std::function<void(Callback<absl::StatusOr<uint64_t>>)>;

// A timestamp from the future would hide later commits, or block a key, until its time has come.
// PD's time is carried forward by the store's clock, so that it is asked only about timestamps that
// look wrong.  That is only an estimate, on which no other client's correctness may depend.
// Thread-safe; `strand` is stopped before it goes.
class TimestampOracle {
 public:
  static constexpr std::chrono::milliseconds kSlack{500};  // By which a timestamp may be ahead.
  static constexpr std::chrono::seconds kPatience{3};

  TimestampOracle(TimestampSource source, Clock* clock, Executor* strand)
      : source_(std::move(source)), clock_(clock), strand_(strand) {}

  // False also while PD has never been asked.
  bool Plausible(uint64_t ts) const;
  // An estimate of the milliseconds in PD's next timestamp; 0 while PD has never been asked.
  uint64_t NowMs() const;
  // A timestamp newer than all that were given out before this call; `done` runs on the strand.
  void Fetch(Callback<absl::StatusOr<uint64_t>> done);
  // Whether the latest Fetch to end has failed.
  bool failing() const { return failing_; }

 private:
  int64_t OwnMs() const { return clock_->Now().nanos / 1'000'000; }

  const TimestampSource source_;
  Clock* const clock_;
  Executor* const strand_;
  std::atomic<int64_t> pd_ahead_ms_{INT64_MIN};  // Of the store's clock.
  std::atomic<bool> failing_{false};
};

}  // namespace tikv::server
