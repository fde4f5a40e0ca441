// Parker: where one thread sleeps until another has work for it.
#pragma once

#include <semaphore.h>

#include <algorithm>
#include <chrono>
#include <ctime>

#include "lib/env/clock.h"

namespace tikv {

// A sleep and its wake-up take two system calls.  With a condition variable they take a third,
// because glibc marks the mutex as contended.  Thread-safe.
class Parker {
 public:
  Parker() { sem_init(&permits_, 0, 0); }
  ~Parker() { sem_destroy(&permits_); }
  Parker(const Parker&) = delete;
  Parker& operator=(const Parker&) = delete;

  // Ends the current Park, or else the next one.
  void Unpark() { sem_post(&permits_); }
  // May return early.
  void Park(Duration timeout) {
    constexpr int64_t kSecond = 1'000'000'000;
    timespec end{};
    clock_gettime(CLOCK_MONOTONIC, &end);
    const int64_t nanos =
        end.tv_nsec + std::clamp<Duration>(timeout, Duration(0), std::chrono::hours(1)).count();
    end = {.tv_sec = end.tv_sec + nanos / kSecond, .tv_nsec = nanos % kSecond};
    timeout == Duration::max() ? sem_wait(&permits_)
                               : sem_clockwait(&permits_, CLOCK_MONOTONIC, &end);
  }

 private:
  sem_t permits_{};
};

}  // namespace tikv
