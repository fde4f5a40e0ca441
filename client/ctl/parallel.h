// Blocking work on several threads.
#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>

#include <algorithm>
#include <atomic>
#include <latch>

#include "lib/env/posix/thread_executor.h"

namespace tikv::client {

// Begins work(0) to work(count - 1) in order, and none after the first error, which it returns.
inline absl::Status ParallelFor(size_t count, size_t threads,
                                absl::FunctionRef<absl::Status(size_t)> work) {
  threads = std::max<size_t>(1, std::min(threads, count));
  std::atomic<size_t> next{0};
  std::atomic<bool> failed{false};
  absl::Status error;
  std::latch running(static_cast<ptrdiff_t>(threads));
  ThreadPool pool({.name = "worker", .threads = threads});
  for (size_t thread = 0; thread < threads; ++thread) {
    pool.Post([&] {
      for (size_t i = next++; i < count && !failed; i = next++) {
        if (absl::Status s = work(i); !s.ok() && !failed.exchange(true)) error = std::move(s);
      }
      running.count_down();
    });
  }
  running.wait();
  return error;
}

}  // namespace tikv::client
