#include "lib/rpc/client/loop_executor.h"

#include <absl/cleanup/cleanup.h>

#include <csignal>

#include "lib/base/await.h"

namespace tikv::rpc {

LoopExecutor::LoopExecutor(std::string thread_name) : loop_(std::move(thread_name), /*spin=*/{}) {
  // This includes SIGPIPE, since OpenSSL writes without MSG_NOSIGNAL.
  sigset_t blocked, callers;
  sigfillset(&blocked);
  for (const int own : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGPROF}) sigdelset(&blocked, own);
  pthread_sigmask(SIG_BLOCK, &blocked, &callers);
  const absl::Cleanup restore = [&] { pthread_sigmask(SIG_SETMASK, &callers, nullptr); };
  loop_.Start();
}

bool LoopExecutor::TryPost(Task&& task) {
  {
    const MutexLock lock(&mutex_);
    if (stopped_) return false;
    queue_.push_back(std::move(task));
    if (std::exchange(scheduled_, true)) return true;
  }
  const WakeLater after_unlocking;
  loop_.mailbox()->Post(Task([this] { RunQueued(); }));
  return true;
}

void LoopExecutor::RunQueued() {
  constexpr int kRoundsPerTurn = 8;  // Then sockets and timers have theirs.
  const WakeLater together;
  for (int round = 0; round < kRoundsPerTurn; ++round) {
    {
      const MutexLock lock(&mutex_);
      scheduled_ = !queue_.empty();
      if (!scheduled_) return;
      batch_.swap(queue_);
    }
    for (Task& task : batch_) std::exchange(task, nullptr)();
    batch_.clear();
  }
  loop_.mailbox()->Post(Task([this] { RunQueued(); }));
}

TimerId LoopExecutor::PostAfter(Duration delay, Task task) {
  const MonotonicTime deadline = MonotonicTime{Loop::SteadyNanos()} + delay;
  TimerId id = TimerId::kNone;
  {
    const MutexLock lock(&mutex_);
    if (stopped_) return id;
    id = timers_.Add(deadline, std::move(task));
    if (timers_.next_deadline() < deadline) return id;
  }
  InThread() ? ArmTimer() : Post([this] { ArmTimer(); });
  return id;
}

bool LoopExecutor::Cancel(TimerId id) {
  Task task;  // Destroyed without the mutex: it may own anything.
  const MutexLock lock(&mutex_);
  task = timers_.Take(id);
  return task != nullptr;
}

void LoopExecutor::ArmTimer() {
  const MutexLock lock(&mutex_);
  if (!timers_.empty()) loop_.timers().Set(this, timers_.next_deadline().nanos);
}

Task LoopExecutor::TakeDue(MonotonicTime now) {
  const MutexLock lock(&mutex_);
  return timers_.next_deadline() <= now ? timers_.TakeNext() : nullptr;
}

void LoopExecutor::OnTimer() {
  while (Task task = TakeDue(MonotonicTime{loop_.now_ns()})) std::move(task)();
  ArmTimer();
}

void LoopExecutor::RunAndWait(Task task) {
  CHECK(!InThread()) << "a strand cannot wait for itself";
  Await<bool>([&](auto done) {
    const WakeLater before_waiting;  // The caller may be another loop, which would put it off.
    CHECK(loop_.mailbox()->Post(Task([&task, done] {
      std::move(task)();
      done(true);
    })));
  });
}

void LoopExecutor::Stop() {
  std::vector<Task> queue;
  TimerQueue timers;
  {
    const MutexLock lock(&mutex_);
    if (std::exchange(stopped_, true)) return;
    queue.swap(queue_);
    std::swap(timers, timers_);
  }
  RunAndWait([this] { loop_.timers().Cancel(this); });
}

void LoopExecutor::Join() {
  Stop();
  loop_.Stop();
}

}  // namespace tikv::rpc
