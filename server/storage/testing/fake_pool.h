// A TaskRunner double without threads.  For tests.
#pragma once

#include <deque>
#include <utility>

#include "lib/env/executor.h"

namespace tikv::server {

// Runs what is posted when told to.
class FakePool : public TaskRunner {
 public:
  void Post(Task task) override { tasks_.push_back(std::move(task)); }
  bool TryPost(Task&& task) override {
    if (full) return false;
    tasks_.push_back(std::move(task));
    return true;
  }
  int Drain() {
    int ran = 0;
    for (; !tasks_.empty(); ++ran) {
      Task task = std::move(tasks_.front());
      tasks_.pop_front();
      std::move(task)();
    }
    return ran;
  }
  bool full = false;

 private:
  std::deque<Task> tasks_;
};

}  // namespace tikv::server
