#include "server/backup/idle_cpu.h"

#include <sched.h>

#include <chrono>

#include "lib/env/posix/clock.h"

namespace tikv::server {

void UseIdleCpuOnly() {
  const sched_param no_priority{};
  sched_setscheduler(0, SCHED_IDLE, &no_priority);
}

bool GetsCpuTime(Clock* clock) {
  constexpr Duration kSample = std::chrono::milliseconds(10);  // Longer than a time slice.
  const MonotonicTime deadline = clock->Now() + 10 * kSample;
  for (const Duration enough = ThreadCpuTime() + kSample; clock->Now() < deadline;) {
    if (ThreadCpuTime() >= enough) return true;
  }
  return false;
}

}  // namespace tikv::server
