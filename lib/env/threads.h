// Threads: the port for long jobs that are written as blocking code, such as backups.  Code that
// waits only through it can run in the simulator.  It must hold no mutex while it waits.
#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "lib/env/clock.h"
#include "lib/env/executor.h"

namespace tikv {

// Whether a job is no longer wanted.  Thread-safe and quick.
using CancelCheck = std::function<bool()>;
inline constexpr Duration kCancelCheckInterval = std::chrono::milliseconds(50);

// Wakes one waiting thread.  Thread-safe.
class Signal {
 public:
  virtual ~Signal() = default;
  virtual void Notify() = 0;
  // Takes all notifications so far, or waits for one.  False if `timeout` passes first.
  virtual bool Wait(std::optional<Duration> timeout) = 0;
};

// Its destructor waits for the end of its task.
class Thread {
 public:
  virtual ~Thread() = default;
};

// Thread-safe.
class Threads {
 public:
  virtual ~Threads() = default;

  virtual Clock& clock() = 0;
  virtual std::unique_ptr<Signal> NewSignal() = 0;
  virtual std::unique_ptr<Thread> Start(const std::string& name, Task task) = 0;

  void Sleep(Duration time) { NewSignal()->Wait(time); }
  // Begins work(0) to work(count - 1) in order, and none after the first error, which it returns.
  absl::Status ParallelFor(size_t count, size_t threads,
                           absl::FunctionRef<absl::Status(size_t)> work);

  // Calls start(done), and blocks until done(result) is called.
  template <class Result>
  Result Await(auto start);
  // The same, but it may return Cancelled earlier.  The operation must therefore own all that it
  // uses.
  template <class T>
  absl::StatusOr<T> AwaitUnless(const CancelCheck& cancelled, auto start);
};

// A result that a callback will deliver, from any thread.  The callback may outlive it.
template <class Result>
class Future {
 public:
  explicit Future(Threads* threads) : box_(std::make_shared<Box>()) {
    box_->ready = threads->NewSignal();
  }

  auto Setter() const {
    return [box = box_](Result result) {
      box->result = std::move(result);
      box->ready->Notify();
    };
  }
  // nullopt if `timeout` passes first.  The result can be taken once.
  std::optional<Result> Take(std::optional<Duration> timeout) {
    if (!box_->ready->Wait(timeout)) return std::nullopt;
    return std::move(box_->result);
  }

 private:
  struct Box {
    std::unique_ptr<Signal> ready;
    std::optional<Result> result;
  };
  std::shared_ptr<Box> box_;
};

// Runs one piece of work at a time beside its owner, and waits for it when it is destroyed.  Not
// thread-safe.
class BackgroundJob {
 public:
  // `threads` must outlive it.
  BackgroundJob(Threads* threads, std::string name) : threads_(*threads), name_(std::move(name)) {}

  bool running() const { return running_; }
  // Waits for earlier work, and drops its result.
  void Start(absl::AnyInvocable<absl::Status()> work);
  // Waits for the work, and returns its result once.  OK if there is none.
  absl::Status Join();

 private:
  Threads& threads_;
  const std::string name_;
  std::atomic<bool> running_ = false;
  absl::Status result_;
  std::unique_ptr<Thread> thread_;
};

template <class Result>
Result Threads::Await(auto start) {
  Future<Result> future(this);
  start(future.Setter());
  return future.Take(std::nullopt).value();
}

template <class T>
absl::StatusOr<T> Threads::AwaitUnless(const CancelCheck& cancelled, auto start) {
  Future<absl::StatusOr<T>> future(this);
  start(future.Setter());
  do {
    if (auto result = future.Take(kCancelCheckInterval)) return *std::move(result);
  } while (!cancelled());
  return absl::CancelledError("interrupted");
}

}  // namespace tikv
