#include <pthread.h>

#include <algorithm>

#include "lib/env/disk_waits.h"
#include "lib/env/posix/thread_executor.h"

namespace tikv {

ThreadPool::ThreadPool(Options options)
    : clock_(options.clock), on_done_(options.on_done), options_(std::move(options)) {}

bool ThreadPool::Enqueue(Task&& task, size_t bound) {
  const MonotonicTime now = Now();
  {
    std::lock_guard lock(mutex_);
    if (stopped_ || queue_.size() >= bound) return false;
    queue_.push_back({std::move(task), now});
    StartThreads();
    if (busy_ >= Concurrency()) return true;  // The next thread to finish takes it.
  }
  wake_up_.notify_one();
  return true;
}

bool ThreadPool::TryPost(Task&& task) {
  std::unique_lock lock(mutex_);
  const size_t bound = options_.max_queued;
  lock.unlock();
  return Enqueue(std::move(task), bound);
}

size_t ThreadPool::queued() const {
  std::lock_guard lock(mutex_);
  return queue_.size();
}

uint64_t ThreadPool::handled() const {
  std::lock_guard lock(mutex_);
  return handled_;
}

void ThreadPool::Resize(size_t threads, size_t max_queued) {
  {
    std::lock_guard lock(mutex_);
    options_.threads = threads;
    options_.max_queued = max_queued;
    StartThreads();
  }
  wake_up_.notify_all();
}

void ThreadPool::Stop() {
  {
    std::deque<Queued> discarded;  // Destroyed after the lock is released.
    std::lock_guard lock(mutex_);
    stopped_ = true;
    discarded.swap(queue_);
  }
  wake_up_.notify_all();
  for (std::thread& thread : threads_) {
    if (thread.joinable()) thread.join();
  }
}

size_t ThreadPool::Concurrency() const {
  return options_.threads + std::min(cold_, options_.cold_threads);
}

void ThreadPool::StartThreads() {
  while (!stopped_ && running_ < std::min(busy_ + queue_.size(), Concurrency())) StartThread();
}

void ThreadPool::StartThread() {
  ++running_;
  threads_.emplace_back([this, name = fmt::format("{}-{}", options_.name, threads_.size())] {
    pthread_setname_np(pthread_self(), name.substr(0, 15).c_str());
    Run();
  });
}

void ThreadPool::Run() {
  bool cold = false;
  const std::function<void()> on_wait = [this, &cold] {
    const std::lock_guard lock(mutex_);
    cold = true;
    ++cold_;
    StartThreads();
    if (!queue_.empty()) wake_up_.notify_one();
  };
  const auto surplus = [this] { return running_ > options_.threads + options_.cold_threads; };
  std::unique_lock lock(mutex_);
  while (true) {
    wake_up_.wait(
        lock, [&] { return stopped_ || surplus() || (!queue_.empty() && busy_ < Concurrency()); });
    if (stopped_) return;
    if (surplus()) {
      --running_;
      wake_up_.notify_one();  // What this one was woken for.
      return;
    }
    Queued next = std::move(queue_.front());
    queue_.pop_front();
    ++handled_;
    ++busy_;
    if (options_.cold_threads > 0) DiskWaits::OnNext(&on_wait);
    lock.unlock();
    RunOne(std::move(next));
    DiskWaits::OnNext(nullptr);
    lock.lock();
    --busy_;
    if (std::exchange(cold, false)) --cold_;
  }
}

void ThreadPool::RunOne(Queued next) {
  const MonotonicTime begun = Now();
  std::move(next.task)();
  next.task = nullptr;  // What it owns goes before the thread looks for more.
  if (on_done_) on_done_(begun - next.since, Now() - begun);
}

}  // namespace tikv
