// Waiting, for the threads of long jobs such as backups.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <algorithm>
#include <thread>

#include "lib/env/clock.h"
#include "lib/env/threads.h"

namespace tikv {

// Blocks for `time`, or returns Cancelled earlier.
inline absl::Status SleepUnless(const CancelCheck& cancelled, Duration time) {
  for (; !cancelled(); time -= kCancelCheckInterval) {
    if (time <= Duration::zero()) return absl::OkStatus();
    std::this_thread::sleep_for(std::min(time, kCancelCheckInterval));
  }
  return absl::CancelledError("interrupted");
}

}  // namespace tikv
