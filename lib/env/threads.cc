#include "lib/env/threads.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace tikv {

absl::Status Threads::ParallelFor(size_t count, size_t threads,
                                  absl::FunctionRef<absl::Status(size_t)> work) {
  std::atomic<size_t> next{0};
  std::atomic<bool> failed{false};
  absl::Status error;
  const auto run = [&] {
    for (size_t i = next++; i < count && !failed; i = next++) {
      if (absl::Status s = work(i); !s.ok() && !failed.exchange(true)) error = std::move(s);
    }
  };
  std::vector<std::unique_ptr<Thread>> others;
  for (size_t i = 1; i < std::min(threads, count); ++i) others.push_back(Start("worker", run));
  run();
  others.clear();
  return error;
}

void BackgroundJob::Start(absl::AnyInvocable<absl::Status()> work) {
  thread_.reset();
  running_ = true;
  thread_ = threads_.Start(name_, [this, work = std::move(work)]() mutable {
    result_ = work();
    running_ = false;
  });
}

absl::Status BackgroundJob::Join() {
  thread_.reset();
  return std::exchange(result_, absl::OkStatus());
}

}  // namespace tikv
