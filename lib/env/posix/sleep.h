// Waiting, for the threads of long jobs such as backups.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <algorithm>
#include <functional>
#include <future>
#include <memory>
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

// Calls start(done) and blocks until done(result) is called, or returns Cancelled earlier.  The
// operation may therefore outlive this call, and must own all that it uses.
template <class T, class Start>
absl::StatusOr<T> AwaitUnless(const CancelCheck& cancelled, Start start) {
  const auto promise = std::make_shared<std::promise<absl::StatusOr<T>>>();
  auto future = promise->get_future();
  start([promise](absl::StatusOr<T> result) { promise->set_value(std::move(result)); });
  while (future.wait_for(kCancelCheckInterval) != std::future_status::ready) {
    if (cancelled()) return absl::CancelledError("interrupted");
  }
  return future.get();
}

}  // namespace tikv
