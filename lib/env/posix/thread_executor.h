// Strands and pools on real threads.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "lib/env/executor.h"

namespace tikv {

// One thread.  It takes all that is queued in one step and is woken at most once per such batch,
// so that posting to a busy strand costs a lock and a move.
class ThreadExecutor final : public Executor {
 public:
  struct Options {
    std::string name;             // Of the thread; the kernel keeps 15 characters.
    size_t max_queued = 1 << 20;  // Where TryPost refuses.
  };

  ThreadExecutor(Options options, Clock* clock);
  // Stops; not from the strand itself.
  ~ThreadExecutor() override;

  void Post(Task task) override;
  bool TryPost(Task&& task) override;
  TimerId PostAfter(Duration delay, Task task) override;
  bool Cancel(TimerId id) override;
  bool InThread() const override;

  // Finishes the running task, destroys queued tasks and timers without running them (on the
  // caller's thread), joins.  Idempotent; not from the strand itself.
  void Stop();

 private:
  class Impl;
  std::shared_ptr<Impl> impl_;
};

// A few threads for work that may block: disk reads, file copies, compaction requests.  Tasks run
// in any order.  Threads start when first needed.
class ThreadPool final : public TaskRunner {
 public:
  struct Options {
    std::string name;          // Threads are "name-0", "name-1"...
    size_t threads = 2;        // At most.
    size_t max_queued = 4096;  // Where TryPost refuses.
    // Up to so many tasks stop counting against `threads` once they have waited for the disk
    // (DiskWaits), so that they do not hold up tasks that need only the CPU.
    size_t cold_threads = 0;
    // Told by the thread that ran a task how long it had waited and taken; both or neither.
    Clock* clock = nullptr;
    std::function<void(Duration waited, Duration took)> on_done;
  };

  explicit ThreadPool(Options options);
  ~ThreadPool() override { Stop(); }

  void Post(Task task) override { Enqueue(std::move(task), SIZE_MAX); }
  bool TryPost(Task&& task) override;
  // Other bounds from now on.  Threads beyond the new number end when they have nothing to do.
  void Resize(size_t threads, size_t max_queued);
  // Tasks that wait for a thread.
  size_t queued() const;
  // Tasks that were given to one.
  uint64_t handled() const;
  // As ThreadExecutor::Stop.
  void Stop();

 private:
  struct Queued {
    Task task;
    MonotonicTime since;
  };

  MonotonicTime Now() const { return clock_ != nullptr ? clock_->Now() : MonotonicTime(); }
  bool Enqueue(Task&& task, size_t bound);
  // These require the mutex.
  size_t Concurrency() const;
  void StartThreads();
  void StartThread();

  void Run();
  void RunOne(Queued next);

  Clock* const clock_;
  const std::function<void(Duration, Duration)> on_done_;
  mutable std::mutex mutex_;
  Options options_;  // Guarded by the mutex, as all that follows.
  std::condition_variable wake_up_;
  std::deque<Queued> queue_;
  uint64_t handled_ = 0;
  size_t busy_ = 0;     // Threads that run a task.
  size_t cold_ = 0;     // Those whose task has waited for the disk.
  size_t running_ = 0;  // Threads that have not ended.
  bool stopped_ = false;
  std::vector<std::thread> threads_;  // Grows under the mutex until stopped.
};

}  // namespace tikv
