// The timers of one strand.
#pragma once

#include <cstdint>
#include <map>
#include <unordered_map>
#include <utility>

#include "lib/base/check.h"
#include "lib/env/executor.h"

namespace tikv {

// Tasks ordered by deadline, then by the order in which they were added.  Tasks are returned, not
// destroyed, so that the caller can release its lock first.  Not thread-safe.
class TimerQueue {
 public:
  TimerId Add(MonotonicTime deadline, Task task) {
    const TimerId id{++last_id_};
    tasks_.emplace(std::pair(deadline, id), std::move(task));
    deadlines_.emplace(id, deadline);
    return id;
  }

  // Removes a timer and returns its task; null when the timer is unknown.
  Task Take(TimerId id) {
    const auto deadline = deadlines_.extract(id);
    if (deadline.empty()) return nullptr;
    return std::move(tasks_.extract({deadline.mapped(), id}).mapped());
  }

  // Removes the earliest timer and returns its task.  REQUIRES: !empty().
  Task TakeNext() {
    CHECK(!empty());
    auto next = tasks_.extract(tasks_.begin());
    deadlines_.erase(next.key().second);
    return std::move(next.mapped());
  }

  bool empty() const { return tasks_.empty(); }
  // MonotonicTime::Max() when there are no timers.
  MonotonicTime next_deadline() const {
    return empty() ? MonotonicTime::Max() : tasks_.begin()->first.first;
  }

 private:
  std::map<std::pair<MonotonicTime, TimerId>, Task> tasks_;
  std::unordered_map<TimerId, MonotonicTime> deadlines_;
  uint64_t last_id_ = 0;
};

}  // namespace tikv
