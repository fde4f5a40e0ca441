// LoopExecutor: a strand whose thread also serves sockets.
#pragma once

#include <string>
#include <vector>

#include "lib/base/mutex.h"
#include "lib/env/executor.h"
#include "lib/env/posix/timer_queue.h"
#include "lib/rpc/loop.h"

namespace tikv::rpc {

// A response is handled on the thread that has read it, which saves a wake-up per message.  The
// thread takes no signals: those are the application's.
class LoopExecutor final : public Executor, private Timer {
 public:
  explicit LoopExecutor(std::string thread_name);
  ~LoopExecutor() override { Join(); }

  void Post(Task task) override { TryPost(std::move(task)); }
  // The queue has no bound.
  bool TryPost(Task&& task) override;
  TimerId PostAfter(Duration delay, Task task) override;
  bool Cancel(TimerId id) override;
  bool InThread() const override { return loop_.InThread(); }

  Loop& loop() { return loop_; }
  // Runs `task` on the thread and waits for it, even after Stop.  REQUIRES: no Join yet.
  void RunAndWait(Task task);

  // These two are idempotent, and not for the thread itself.
  // Destroys queued tasks and timers, and all later ones.  Sockets are still served.
  void Stop();
  // Stops, and ends the thread.
  void Join();

 private:
  void RunQueued();
  void OnTimer() override;
  void ArmTimer();
  Task TakeDue(MonotonicTime now);

  Loop loop_;
  std::vector<Task> batch_;  // The thread's own.
  Mutex mutex_;
  std::vector<Task> queue_ ABSL_GUARDED_BY(mutex_);
  TimerQueue timers_ ABSL_GUARDED_BY(mutex_);
  bool scheduled_ ABSL_GUARDED_BY(mutex_) = false;  // RunQueued will see the queue.
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace tikv::rpc
