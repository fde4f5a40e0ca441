#include "pd/service/grpc/stream_backlog.h"

#include <utility>

#include "lib/base/check.h"

namespace tikv::pd {
namespace {

// What a task takes beyond its message, so that empty messages fill the backlog too.
constexpr size_t kTaskBytes = 64;

}  // namespace

bool StreamBacklog::empty() const {
  MutexLock lock(&mu_);
  return tasks_ == 0;
}

void StreamBacklog::Push(size_t bytes, Task task) {
  {
    MutexLock lock(&mu_);
    ++tasks_;
    bytes_ += bytes + kTaskBytes;
    if (bytes_ > kMaxBytes && !std::exchange(paused_, true)) pause_(true);
  }
  executor_->Post([self = shared_from_this(), bytes, task = std::move(task)]() mutable {
    std::move(task)();
    self->Finished(bytes + kTaskBytes);
  });
}

void StreamBacklog::Finished(size_t bytes) {
  MutexLock lock(&mu_);
  CHECK_GT(tasks_, 0u);
  CHECK_GE(bytes_, bytes);
  bytes_ -= bytes;
  if (--tasks_ == 0 && std::exchange(paused_, false)) pause_(false);
}

}  // namespace tikv::pd
