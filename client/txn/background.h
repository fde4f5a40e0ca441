// Counts the work that no caller waits for, so that a client can finish it before it closes.
#pragma once

#include <absl/status/status.h>

#include <utility>
#include <vector>

#include "lib/base/callback.h"

namespace tikv::client {

// Not thread-safe.
class BackgroundWork {
 public:
  // The callback for a piece of work that begins now.  Its status is ignored: the locks that a
  // failed cleanup leaves are resolved by whoever meets them.
  Callback<absl::Status> Begin() {
    ++running_;
    return [this](const absl::Status&) {
      if (--running_ > 0) return;
      for (Task& task : std::exchange(waiting_, {})) std::move(task)();
    };
  }

  void WhenIdle(Task task) {
    if (running_ == 0) return std::move(task)();
    waiting_.push_back(std::move(task));
  }

 private:
  size_t running_ = 0;
  std::vector<Task> waiting_;
};

}  // namespace tikv::client
