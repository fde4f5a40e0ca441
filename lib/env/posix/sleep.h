// Waiting, for the threads of long jobs such as backups.
#pragma once

#include <absl/status/status.h>

#include <algorithm>
#include <functional>
#include <thread>

#include "lib/env/clock.h"

namespace tikv {

// Whether a job is no longer wanted.  Thread-safe and quick.
using CancelCheck = std::function<bool()>;
inline constexpr Duration kCancelCheckInterval = std::chrono::milliseconds(50);

// Blocks for `time`, or returns Cancelled earlier.
inline absl::Status SleepUnless(const CancelCheck& cancelled, Duration time) {
  for (; !cancelled(); time -= kCancelCheckInterval) {
    if (time <= Duration::zero()) return absl::OkStatus();
    std::this_thread::sleep_for(std::min(time, kCancelCheckInterval));
  }
  return absl::CancelledError("interrupted");
}

}  // namespace tikv
