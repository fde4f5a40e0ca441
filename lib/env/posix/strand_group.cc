// A group has one thread per strand.  At any time each thread has one of these roles:
//   runner     gives the strands turns, and sleeps when none has work; at most one
//   watcher    checks on the runner, and replaces it when a turn takes too long; at most one
//   displaced  a former runner that is still in its turn
//   spare      waits to become the watcher
// Each displaced thread holds a different strand.  So there is a watcher whenever the runner has
// more than one strand to serve.
#include "lib/env/posix/strand_group.h"

#include <absl/base/thread_annotations.h>
#include <pthread.h>

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include "lib/base/check.h"
#include "lib/env/posix/parker.h"
#include "lib/env/posix/timer_queue.h"
#include "lib/env/wake_later.h"

namespace tikv {
namespace {

constexpr Duration kLowPriorityWait = std::chrono::milliseconds(1);
constexpr Duration kTakeOverAfter = std::chrono::milliseconds(20);
// How long the watcher sleeps while the group is quiet.
constexpr Duration kQuietPeriod = std::chrono::milliseconds(200);
// With this many wake-ups of the runner in one such period, the group is not quiet.
constexpr int kBusyWakeUps = 16;
// A blocked disk tends to block again, so the watcher stays alert this long after a takeover.
constexpr Duration kAlertAfterTakeOver = std::chrono::seconds(1);
// A turn costs one lock and one reading of the clock.
constexpr size_t kTasksPerTurn = 32;
// A burst may leave a queue this large; beyond it the memory goes back.
constexpr size_t kKeptQueueCapacity = 4096;

// A std::mutex that clang's thread-safety analysis understands and that a thread can wait on.
class ABSL_LOCKABLE WaitableMutex {
 public:
  void Lock() ABSL_EXCLUSIVE_LOCK_FUNCTION() { mutex_.lock(); }
  void Unlock() ABSL_UNLOCK_FUNCTION() { mutex_.unlock(); }

  // Until notified or, unless it is Duration::max(), until `timeout`.  May return early.
  void Wait(std::condition_variable* changed, Duration timeout = Duration::max())
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(this) {
    std::unique_lock lock(mutex_, std::adopt_lock);
    if (timeout == Duration::max()) {
      changed->wait(lock);
    } else {
      changed->wait_for(lock, timeout);
    }
    lock.release();
  }

 private:
  std::mutex mutex_;
};

// Tells a group that only runs a timer now and then from one that is in use.  Not thread-safe.
class ActivityGauge {
 public:
  void OnWakeUp(MonotonicTime now) {
    if (now - period_start_ >= kQuietPeriod) {
      period_start_ = now;
      wake_ups_ = 0;
    }
    // To the end of the next period, which then has the time to prove itself busy.
    if (++wake_ups_ == kBusyWakeUps) BusyUntil(period_start_ + 2 * kQuietPeriod);
  }
  void BusyUntil(MonotonicTime time) { busy_until_ = std::max(busy_until_, time); }
  bool IsBusy(MonotonicTime now) const { return now < busy_until_; }

 private:
  MonotonicTime period_start_;
  int64_t wake_ups_ = 0;  // Since period_start_.
  MonotonicTime busy_until_;
};

}  // namespace

class StrandGroup::Impl final : public Sleeper {
 public:
  Impl(const std::string& thread_name, Clock* clock)
      : thread_name_(thread_name.substr(0, 15)), clock_(clock) {}

  Executor* AddStrand(Priority priority, size_t max_queued) {
    auto strand = std::make_unique<Strand>(this, priority, max_queued);
    Executor* const executor = strand.get();
    mutex_.Lock();
    CHECK(!stopped_) << "a strand was added to a stopped group";
    strands_.push_back(std::move(strand));
    threads_.emplace_back([this] { ThreadMain(); });
    mutex_.Unlock();
    return executor;
  }

  void Wake() override {
    mutex_.Lock();
    UnlockAndWake(true);
  }

  void Stop() {
    CHECK(current_ == nullptr || current_->group != this) << "a strand cannot wait for itself";
    mutex_.Lock();
    stopped_ = true;
    std::vector<std::thread> threads = std::exchange(threads_, {});
    mutex_.Unlock();
    runner_.Unpark();
    wake_watcher_.notify_all();
    wake_spare_.notify_all();
    for (std::thread& thread : threads) thread.join();
    if (!threads.empty()) Discard();
  }

 private:
  struct Strand final : Executor {
    Strand(Impl* group, Priority priority, size_t max_queued)
        : group(group), low(priority == Priority::kLow), max_queued(max_queued) {}

    void Post(Task task) override { group->Post(this, std::move(task), SIZE_MAX); }
    bool TryPost(Task&& task) override { return group->Post(this, std::move(task), max_queued); }
    TimerId PostAfter(Duration delay, Task task) override {
      return group->PostAfter(this, delay, std::move(task));
    }
    bool Cancel(TimerId id) override { return group->Cancel(this, id); }
    bool InThread() const override { return current_ == this; }

    // REQUIRES of both: the group's mutex, and !running.
    bool HasWork(MonotonicTime now) const {
      return !batch.empty() || !queue.empty() || timers.next_deadline() <= now;
    }
    // Whether it takes its turn even though other strands have work.  REQUIRES: HasWork(now).
    bool IsUrgent(MonotonicTime now) const {
      if (!low || !batch.empty()) return true;
      MonotonicTime since = timers.next_deadline();
      if (!queue.empty()) since = std::min(since, queued_at);
      // Its own turn does not count as waiting, or a strand that is always behind would always be
      // urgent.
      return now - std::max(since, turn_ended_at) >= kLowPriorityWait;
    }

    Impl* const group;
    const bool low;
    const size_t max_queued;

    // Guarded by the group's mutex.
    std::vector<Task> queue;
    TimerQueue timers;
    bool running = false;     // A thread is in this strand's turn.
    MonotonicTime queued_at;  // Of the first task in `queue`; only if `low`.
    MonotonicTime turn_ended_at;

    // Tasks taken from the queue; those from `next` on are still to run.  They belong to the thread
    // in the strand's turn, and are guarded by the group's mutex between turns.
    std::vector<Task> batch;
    size_t next = 0;
  };

  // Leaves the task alone when it returns false.
  bool Post(Strand* strand, Task&& task, size_t bound) ABSL_LOCKS_EXCLUDED(mutex_) {
    mutex_.Lock();
    if (stopped_ || strand->queue.size() >= bound) {
      mutex_.Unlock();
      return false;
    }
    if (strand->low && strand->queue.empty()) strand->queued_at = clock_->Now();
    strand->queue.push_back(std::move(task));
    UnlockAndWake(runner_sleeps_ && !strand->running && !WakeLater::Defer(this));
    return true;
  }

  TimerId PostAfter(Strand* strand, Duration delay, Task&& task) ABSL_LOCKS_EXCLUDED(mutex_) {
    const MonotonicTime deadline = clock_->Now() + delay;
    mutex_.Lock();
    const TimerId id = stopped_ ? TimerId::kNone : strand->timers.Add(deadline, std::move(task));
    UnlockAndWake(!strand->running && deadline < runner_sleeps_until_);
    return id;
  }

  bool Cancel(Strand* strand, TimerId id) ABSL_LOCKS_EXCLUDED(mutex_) {
    mutex_.Lock();
    const Task task = strand->timers.Take(id);  // Destroyed without the lock: it may own anything.
    mutex_.Unlock();
    return task != nullptr;
  }

  // One wake-up per sleep: whoever comes first after the runner went to sleep pays for it.
  void UnlockAndWake(bool wake) ABSL_UNLOCK_FUNCTION(mutex_) {
    const bool notify = wake && std::exchange(runner_sleeps_, false);
    mutex_.Unlock();
    if (notify) runner_.Unpark();
  }

  void ThreadMain() ABSL_LOCKS_EXCLUDED(mutex_) {
    pthread_setname_np(pthread_self(), thread_name_.c_str());
    mutex_.Lock();
    while (!stopped_) {
      if (runner_epoch_ == 0) {
        ServeAsRunner();
      } else if (has_watcher_) {
        mutex_.Wait(&wake_spare_);
      } else if (WatchUntilBlocked()) {
        ServeAsRunner();
      }
    }
    mutex_.Unlock();
  }

  // Displaces the current runner, if any.  Returns when displaced in turn, or when stopped.
  void ServeAsRunner() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    CHECK(!runner_sleeps_) << "only a runner that is in a turn can be displaced";
    const uint64_t epoch = ++runner_epoch_;
    turn_started_at_.reset();
    MonotonicTime now = clock_->Now();
    while (!stopped_) {
      Strand* const strand = PickStrand(now);
      if (strand == nullptr) {
        Sleep(now);
        now = clock_->Now();
        activity_.OnWakeUp(now);
        continue;
      }
      turn_started_at_ = now;
      RunTurn(strand, now);
      strand->turn_ended_at = now = clock_->Now();
      if (runner_epoch_ != epoch) {
        // The new runner has ignored this strand's tasks and timers so far.
        if (std::exchange(runner_sleeps_, false)) runner_.Unpark();
        return;
      }
      turn_started_at_.reset();
    }
  }

  // The next urgent strand in round-robin order, else the next with any work, else null.
  Strand* PickStrand(MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    std::optional<size_t> picked;
    size_t index = last_picked_;
    for (size_t i = 0; i < strands_.size(); ++i) {
      if (++index == strands_.size()) index = 0;
      const Strand& strand = *strands_[index];
      if (strand.running || !strand.HasWork(now)) continue;
      if (strand.IsUrgent(now)) {
        picked = index;
        break;
      }
      if (!picked) picked = index;
    }
    if (!picked) return nullptr;
    last_picked_ = *picked;
    return strands_[*picked].get();
  }

  // Runs the strand's due timers and some of its tasks, with the mutex released.
  void RunTurn(Strand* strand, MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    CHECK(!strand->running && current_ == nullptr);
    strand->running = true;
    current_ = strand;
    // One at a time, so that a task can still cancel a timer that is due as well.
    while (!stopped_ && strand->timers.next_deadline() <= now) {
      Task task = strand->timers.TakeNext();
      mutex_.Unlock();
      std::move(task)();
      task = nullptr;
      mutex_.Lock();
    }
    if (strand->batch.empty()) strand->batch.swap(strand->queue);
    if (!strand->batch.empty()) {
      mutex_.Unlock();
      RunFromBatch(strand);
      mutex_.Lock();
    }
    current_ = nullptr;
    strand->running = false;
  }

  void RunFromBatch(Strand* strand) ABSL_LOCKS_EXCLUDED(mutex_) {
    std::vector<Task>& batch = strand->batch;
    CHECK_LT(strand->next, batch.size());
    const size_t end = std::min(batch.size(), strand->next + kTasksPerTurn);
    while (strand->next < end && !stopped_.load(std::memory_order_relaxed)) {
      Task& task = batch[strand->next++];
      std::move(task)();
      task = nullptr;  // What it owns goes now, not after the whole batch.
    }
    if (strand->next < batch.size()) return;
    strand->next = 0;
    batch.clear();
    if (batch.capacity() > kKeptQueueCapacity) batch.shrink_to_fit();
  }

  void Sleep(MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    MonotonicTime until = MonotonicTime::Max();
    for (const auto& strand : strands_) {
      if (!strand->running) until = std::min(until, strand->timers.next_deadline());
    }
    CHECK(until > now) << "the runner must not sleep while a timer is due";
    runner_sleeps_ = true;
    runner_sleeps_until_ = until;
    mutex_.Unlock();
    runner_.Park(until == MonotonicTime::Max() ? Duration::max() : until - now);
    mutex_.Lock();
    runner_sleeps_ = false;
  }

  // True when the runner's turn has taken too long, false when the group has stopped.
  bool WatchUntilBlocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    CHECK(!has_watcher_);
    has_watcher_ = true;
    while (!stopped_) {
      const MonotonicTime now = clock_->Now();
      Duration wait = activity_.IsBusy(now) ? kTakeOverAfter : kQuietPeriod;
      if (turn_started_at_) wait = *turn_started_at_ + kTakeOverAfter - now;
      if (wait <= Duration::zero()) {
        activity_.BusyUntil(now + kAlertAfterTakeOver);
        has_watcher_ = false;
        wake_spare_.notify_one();
        return true;
      }
      mutex_.Wait(&wake_watcher_, wait);
    }
    return false;
  }

  // REQUIRES: all threads have ended.
  void Discard() ABSL_LOCKS_EXCLUDED(mutex_) {
    // Destroyed without the lock: their destructors may post.
    std::vector<std::vector<Task>> tasks;
    std::vector<TimerQueue> timers;
    mutex_.Lock();
    for (const auto& strand : strands_) {
      CHECK(!strand->running);
      tasks.push_back(std::exchange(strand->batch, {}));
      tasks.push_back(std::exchange(strand->queue, {}));
      timers.push_back(std::exchange(strand->timers, {}));
    }
    mutex_.Unlock();
  }

  static inline thread_local const Strand* current_ = nullptr;  // Whose turn this thread is in.

  const std::string thread_name_;
  Clock* const clock_;
  Parker runner_;
  std::condition_variable wake_watcher_;
  std::condition_variable wake_spare_;

  WaitableMutex mutex_;
  std::atomic<bool> stopped_ = false;  // Written under the mutex.
  std::vector<std::unique_ptr<Strand>> strands_ ABSL_GUARDED_BY(mutex_);
  std::vector<std::thread> threads_ ABSL_GUARDED_BY(mutex_);
  size_t last_picked_ ABSL_GUARDED_BY(mutex_) = 0;
  // Counts the runners so far; a thread that finds it changed after a turn has been displaced.
  uint64_t runner_epoch_ ABSL_GUARDED_BY(mutex_) = 0;
  // Of the current runner; empty between turns.
  std::optional<MonotonicTime> turn_started_at_ ABSL_GUARDED_BY(mutex_);
  bool runner_sleeps_ ABSL_GUARDED_BY(mutex_) = false;  // And nobody has woken it yet.
  MonotonicTime runner_sleeps_until_ ABSL_GUARDED_BY(mutex_);
  bool has_watcher_ ABSL_GUARDED_BY(mutex_) = false;
  ActivityGauge activity_ ABSL_GUARDED_BY(mutex_);
};

StrandGroup::StrandGroup(std::string thread_name, Clock* clock)
    : impl_(std::make_shared<Impl>(thread_name, clock)) {}
StrandGroup::~StrandGroup() { Stop(); }
Executor* StrandGroup::AddStrand(Priority priority, size_t max_queued) {
  return impl_->AddStrand(priority, max_queued);
}
void StrandGroup::Stop() { impl_->Stop(); }

}  // namespace tikv
