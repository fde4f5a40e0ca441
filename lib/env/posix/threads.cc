#include "lib/env/posix/threads.h"

#include <pthread.h>

#include <condition_variable>
#include <mutex>
#include <thread>
#include <utility>

#include "lib/env/posix/clock.h"

namespace tikv {
namespace {

class PosixSignal final : public Signal {
 public:
  void Notify() override {
    const std::lock_guard lock(mutex_);
    notified_ = true;
    changed_.notify_one();
  }

  bool Wait(std::optional<Duration> timeout) override {
    std::unique_lock lock(mutex_);
    const auto notified = [this] { return notified_; };
    if (timeout) {
      changed_.wait_for(lock, *timeout, notified);
    } else {
      changed_.wait(lock, notified);
    }
    return std::exchange(notified_, false);
  }

 private:
  std::mutex mutex_;  // Guards notified_.
  std::condition_variable changed_;
  bool notified_ = false;
};

class PosixThread final : public Thread {
 public:
  PosixThread(const std::string& name, Task task)
      : thread_([name = name.substr(0, 15), task = std::move(task)]() mutable {
          pthread_setname_np(pthread_self(), name.c_str());
          std::move(task)();
        }) {}

 private:
  std::jthread thread_;
};

class SystemThreads final : public Threads {
 public:
  Clock& clock() override { return clock_; }
  std::unique_ptr<Signal> NewSignal() override { return std::make_unique<PosixSignal>(); }
  std::unique_ptr<Thread> Start(const std::string& name, Task task) override {
    return std::make_unique<PosixThread>(name, std::move(task));
  }

 private:
  PosixClock clock_;
};

}  // namespace

Threads& PosixThreads() {
  static auto* const threads = new SystemThreads();
  return *threads;
}

}  // namespace tikv
