// FlowGate: lets the receiver of streams stop reading them.
#pragma once

#include <deque>
#include <memory>

#include "lib/env/executor.h"

namespace tikv::client {

// Runs tasks on a strand, in order, except while it is paused.  A stream that has it as its runner
// reads no further message meanwhile, which in turn stops the sender.  Post is thread-safe; the
// rest is for the strand.
class FlowGate final : public TaskRunner, public std::enable_shared_from_this<FlowGate> {
 public:
  explicit FlowGate(Executor* strand) : strand_(strand) {}

  void Post(Task task) override {
    strand_->Post([self = shared_from_this(), task = std::move(task)]() mutable {
      self->held_.push_back(std::move(task));
      self->RunHeld();
    });
  }
  bool TryPost(Task&& task) override {
    Post(std::move(task));
    return true;
  }

  bool paused() const { return paused_; }
  // Runs no task before it returns.
  void SetPaused(bool paused) {
    if (std::exchange(paused_, paused) && !paused) Post([] {});
  }
  // Drops the tasks that wait, which may own the gate, and holds no more.
  void Close() {
    paused_ = false;
    held_.clear();
  }

 private:
  void RunHeld() {
    while (!paused_ && !held_.empty()) {
      Task task = std::move(held_.front());
      held_.pop_front();
      std::move(task)();
    }
  }

  Executor* const strand_;
  std::deque<Task> held_;
  bool paused_ = false;
};

}  // namespace tikv::client
