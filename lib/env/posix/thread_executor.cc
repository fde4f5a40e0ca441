#include "lib/env/posix/thread_executor.h"

#include <pthread.h>

#include <mutex>
#include <thread>
#include <vector>

#include "lib/base/check.h"
#include "lib/env/posix/parker.h"
#include "lib/env/posix/timer_queue.h"
#include "lib/env/wake_later.h"

namespace tikv {
namespace {

// A burst may leave the queue this large; beyond it the memory goes back.
constexpr size_t kKeptCapacity = 4096;
// Timers that are due do not wait for all that is queued.
constexpr size_t kTasksPerLook = 256;

void NameThisThread(const std::string& name) {
  pthread_setname_np(pthread_self(), name.substr(0, 15).c_str());
}

}  // namespace

class ThreadExecutor::Impl final : public Sleeper {
 public:
  Impl(Options options, Clock* clock)
      : options_(std::move(options)), clock_(clock), thread_([this] { Run(); }) {}

  bool Post(Task&& task, size_t bound) {
    std::unique_lock lock(mutex_);
    if (stopped_ || queue_.size() >= bound) return false;
    queue_.push_back(std::move(task));
    if (sleeping_ && !WakeLater::Defer(this)) WakeUp(std::move(lock));
    return true;
  }

  void Wake() override { WakeUp(std::unique_lock(mutex_)); }

  bool TryPost(Task&& task) { return Post(std::move(task), options_.max_queued); }

  TimerId PostAfter(Duration delay, Task task) {
    const MonotonicTime deadline = clock_->Now() + delay;
    std::unique_lock lock(mutex_);
    if (stopped_) return TimerId::kNone;
    const bool is_next = deadline < timers_.next_deadline();
    const TimerId id = timers_.Add(deadline, std::move(task));
    if (is_next) WakeUp(std::move(lock));
    return id;
  }

  bool Cancel(TimerId id) {
    Task task;  // Destroyed after the lock is released: it may own anything.
    std::lock_guard lock(mutex_);
    task = timers_.Take(id);
    return task != nullptr;
  }

  bool InThread() const { return std::this_thread::get_id() == thread_.get_id(); }

  void Stop() {
    CHECK(!InThread()) << "a strand cannot wait for itself";
    {
      std::unique_lock lock(mutex_);
      stopped_ = true;
      WakeUp(std::move(lock));
    }
    if (thread_.joinable()) thread_.join();
    Discard();
  }

 private:
  // One wake-up per sleep: whoever posts first after the thread went to sleep pays for it.
  void WakeUp(std::unique_lock<std::mutex> lock) {
    const bool notify = std::exchange(sleeping_, false);
    lock.unlock();
    if (notify) parker_.Unpark();
  }

  void Run() {
    NameThisThread(options_.name);
    std::vector<Task> batch;
    std::unique_lock lock(mutex_);
    while (!stopped_) {
      RunDueTimers(&lock);
      if (queue_.empty()) {
        Sleep(&lock);
        continue;
      }
      batch.swap(queue_);
      lock.unlock();
      RunBatch(&batch);
      lock.lock();
    }
    lock.unlock();
    batch.clear();
  }

  void RunBatch(std::vector<Task>* batch) {
    size_t ran = 0;
    for (Task& task : *batch) {
      if (stopping_now()) break;
      std::move(task)();
      task = nullptr;  // What it owns goes now, not after the whole batch.
      if (++ran % kTasksPerLook != 0) continue;
      std::unique_lock lock(mutex_);
      RunDueTimers(&lock);
    }
    batch->clear();
    if (batch->capacity() > kKeptCapacity) batch->shrink_to_fit();
  }

  bool stopping_now() const { return stopped_.load(std::memory_order_relaxed); }

  // One at a time, so that a task can still cancel a timer that is due as well.
  void RunDueTimers(std::unique_lock<std::mutex>* lock) {
    if (timers_.empty()) return;
    const MonotonicTime now = clock_->Now();
    while (!stopped_ && timers_.next_deadline() <= now) {
      Task task = timers_.TakeNext();
      lock->unlock();
      std::move(task)();
      task = nullptr;
      lock->lock();
    }
  }

  void Sleep(std::unique_lock<std::mutex>* lock) {
    if (stopped_) return;
    const Duration left =
        timers_.empty() ? Duration::max() : timers_.next_deadline() - clock_->Now();
    if (left <= Duration::zero()) return;
    sleeping_ = true;
    lock->unlock();
    parker_.Park(left);
    lock->lock();
    sleeping_ = false;
  }

  void Discard() {
    std::vector<Task> queue;
    TimerQueue timers;
    std::lock_guard lock(mutex_);
    queue.swap(queue_);
    std::swap(timers, timers_);
  }

  const Options options_;
  Clock* const clock_;
  std::mutex mutex_;
  Parker parker_;
  std::vector<Task> queue_;
  TimerQueue timers_;
  bool sleeping_ = false;
  std::atomic<bool> stopped_ = false;  // Written under the mutex.
  std::thread thread_;                 // Last: it uses all of the above.
};

ThreadExecutor::ThreadExecutor(Options options, Clock* clock)
    : impl_(std::make_shared<Impl>(std::move(options), clock)) {}
ThreadExecutor::~ThreadExecutor() { Stop(); }
void ThreadExecutor::Post(Task task) { impl_->Post(std::move(task), SIZE_MAX); }
bool ThreadExecutor::TryPost(Task&& task) { return impl_->TryPost(std::move(task)); }
TimerId ThreadExecutor::PostAfter(Duration delay, Task task) {
  return impl_->PostAfter(delay, std::move(task));
}
bool ThreadExecutor::Cancel(TimerId id) { return impl_->Cancel(id); }
bool ThreadExecutor::InThread() const { return impl_->InThread(); }
void ThreadExecutor::Stop() { impl_->Stop(); }

}  // namespace tikv
