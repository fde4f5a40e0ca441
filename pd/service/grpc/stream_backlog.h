// The work of one stream that waits for an executor.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>

#include "lib/base/callback.h"
#include "lib/base/mutex.h"
#include "lib/env/executor.h"

namespace tikv::pd {

// Runs a stream's tasks on an executor, in order, and pauses the stream while too much waits.
// Only one short turn at a time is in the executor's queue, so that a flood on a thousand streams
// does not hold up store heartbeats and timers for seconds.
// Owned through a shared_ptr.  Thread-safe.
class StreamBacklog : public std::enable_shared_from_this<StreamBacklog> {
 public:
  static constexpr size_t kMaxBytes = 8 << 10;
  static constexpr size_t kTasksPerTurn = 16;

  // `pause` pauses (true) or resumes the stream.  It is called under a lock and must not call back.
  // No turn begins while `defer`, if given, returns true.
  StreamBacklog(Executor* executor, std::function<void(bool)> pause,
                std::function<bool()> defer = nullptr)
      : executor_(executor), pause_(std::move(pause)), defer_(std::move(defer)) {}

  // Whether all tasks have finished, so that the next one may run without being pushed.
  bool empty() const;
  // `bytes`: the size of the message that the task holds.
  void Push(size_t bytes, Task task);

 private:
  struct Waiting {
    size_t bytes;
    Task task;
  };

  void PostTurn(bool later = false);
  void RunTurn();

  Executor* const executor_;
  const std::function<void(bool)> pause_;
  const std::function<bool()> defer_;
  mutable Mutex mu_;
  std::deque<Waiting> tasks_ ABSL_GUARDED_BY(mu_);  // Including the one that is running.
  size_t bytes_ ABSL_GUARDED_BY(mu_) = 0;
  bool paused_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace tikv::pd
