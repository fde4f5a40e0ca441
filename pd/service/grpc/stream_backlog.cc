#include "pd/service/grpc/stream_backlog.h"

#include <absl/cleanup/cleanup.h>

#include <utility>

#include "lib/base/check.h"

namespace tikv::pd {
namespace {

// What a task takes beyond its message, so that empty messages fill the backlog too.
constexpr size_t kTaskBytes = 64;

}  // namespace

bool StreamBacklog::empty() const {
  MutexLock lock(&mu_);
  return tasks_.empty();
}

void StreamBacklog::Push(size_t bytes, Task task) {
  {
    MutexLock lock(&mu_);
    tasks_.push_back({bytes + kTaskBytes, std::move(task)});
    bytes_ += bytes + kTaskBytes;
    if (bytes_ > kMaxBytes && !std::exchange(paused_, true)) pause_(true);
    if (tasks_.size() > 1) return;
  }
  PostTurn();
}

void StreamBacklog::PostTurn(bool later) {
  // Tasks own their stream, which owns the backlog.  If a stopped executor drops the turn, they
  // have to go with it.
  absl::Cleanup drop_tasks = [self = shared_from_this()] {
    std::deque<Waiting> dropped;
    MutexLock lock(&self->mu_);
    dropped.swap(self->tasks_);
  };
  Task turn = [self = shared_from_this(), drop_tasks = std::move(drop_tasks)]() mutable {
    std::move(drop_tasks).Cancel();
    self->RunTurn();
  };
  if (!later) return executor_->Post(std::move(turn));
  executor_->PostAfter(std::chrono::milliseconds(100), std::move(turn));
}

void StreamBacklog::RunTurn() {
  if (defer_ && defer_()) return PostTurn(/*later=*/true);
  for (size_t n = 0; n < kTasksPerTurn; ++n) {
    Task task;
    {
      MutexLock lock(&mu_);
      CHECK(!tasks_.empty());
      task = std::move(tasks_.front().task);
    }
    std::move(task)();
    MutexLock lock(&mu_);
    CHECK_GE(bytes_, tasks_.front().bytes);
    bytes_ -= tasks_.front().bytes;
    tasks_.pop_front();
    if (!tasks_.empty()) continue;
    if (std::exchange(paused_, false)) pause_(false);
    return;
  }
  PostTurn();
}

}  // namespace tikv::pd
