#include "lib/env/posix/strand_group.h"

#include <gtest/gtest.h>
#include <pthread.h>

#include <future>
#include <numeric>
#include <thread>

#include "lib/env/posix/clock.h"
#include "lib/env/wake_later.h"

namespace tikv {
namespace {

using namespace std::chrono_literals;
using Priority = StrandGroup::Priority;

// Stands still until a test advances it, so that a loaded machine causes no takeover.
class SteppedClock final : public Clock {
 public:
  MonotonicTime Now() override { return {nanos_}; }
  MonotonicTime CoarseNow() override { return Now(); }
  WallTime Wall() override { return {nanos_}; }
  void Advance(Duration duration) { nanos_ += duration.count(); }

 private:
  std::atomic<int64_t> nanos_ = 1'000'000'000;
};

// Runs `task` on the strand, after all that was posted before, and returns its result.
template <class F>
auto RunOn(Executor* strand, F task) {
  std::packaged_task<decltype(task())()> packaged(std::move(task));
  auto result = packaged.get_future();
  strand->Post([packaged = std::move(packaged)]() mutable { packaged(); });
  return result.get();
}

std::thread::id ThreadOf(Executor* strand) {
  return RunOn(strand, [] { return std::this_thread::get_id(); });
}

// Keeps a strand inside one task from construction to destruction.
class BlockedTask {
 public:
  explicit BlockedTask(Executor* strand) {
    std::promise<std::thread::id> started;
    auto thread = started.get_future();
    strand->Post([started = std::move(started), released = release_.get_future()]() mutable {
      started.set_value(std::this_thread::get_id());
      released.wait();
    });
    thread_ = thread.get();
  }
  ~BlockedTask() { release_.set_value(); }
  std::thread::id thread() const { return thread_; }

 private:
  std::promise<void> release_;
  std::thread::id thread_;
};

class StrandGroupTest : public ::testing::Test {
 protected:
  SteppedClock clock_;
  StrandGroup group_{"strands-under-test", &clock_};
  Executor* const a_ = group_.AddStrand(Priority::kNormal, 4);
  Executor* const low_ = group_.AddStrand(Priority::kLow);
  Executor* const b_ = group_.AddStrand(Priority::kNormal);
};

TEST_F(StrandGroupTest, StrandsShareOneNamedThread) {
  EXPECT_EQ(ThreadOf(a_), ThreadOf(b_));
  EXPECT_EQ(ThreadOf(a_), ThreadOf(low_));
  const std::string name = RunOn(a_, [] {
    char name[16] = {};
    pthread_getname_np(pthread_self(), name, sizeof(name));
    return std::string(name);
  });
  EXPECT_EQ(name, "strands-under-t");
}

TEST_F(StrandGroupTest, InThreadOnlyWithinTheStrandsOwnTasks) {
  EXPECT_TRUE(RunOn(a_, [&] { return a_->InThread(); }));
  EXPECT_FALSE(RunOn(b_, [&] { return a_->InThread(); }));
  EXPECT_FALSE(a_->InThread());
}

TEST_F(StrandGroupTest, PostFromATaskRunsAfterWhatIsQueuedEvenAcrossTurns) {
  std::vector<int> order, expected(200);
  std::iota(expected.begin(), expected.end(), 0);
  RunOn(b_, [&] {
    for (int i = 0; i < 100; ++i) {
      a_->Post([&, i] {
        order.push_back(i);
        a_->Post([&, i] { order.push_back(100 + i); });
      });
    }
  });
  ThreadOf(low_);
  EXPECT_EQ(order, expected);
}

TEST_F(StrandGroupTest, ALongQueueDoesNotHoldUpAnotherStrand) {
  int ran = 0, ran_before_b = 0;
  RunOn(low_, [&] {
    a_->Post([&] { b_->Post([&] { ran_before_b = ran; }); });
    for (int i = 0; i < 1000; ++i) a_->Post([&] { ++ran; });
  });
  ThreadOf(low_);
  EXPECT_EQ(ran, 1000);
  EXPECT_LT(ran_before_b, 100);
}

TEST_F(StrandGroupTest, LowPriorityWaitsUntilTheOthersAreIdle) {
  std::string order;
  RunOn(a_, [&] {
    low_->Post([&] { order += 'l'; });
    b_->Post([&] {
      order += 'b';
      a_->Post([&] { order += 'a'; });
    });
  });
  ThreadOf(low_);
  EXPECT_EQ(order, "bal");
}

TEST_F(StrandGroupTest, LowPriorityWaitsOneMillisecondNotCountingItsOwnTurn) {
  std::string order;
  std::promise<void> done;
  std::function<void()> busy = [&] {
    order += 'a';
    clock_.Advance(250us);
    if (order.size() == 12) return done.set_value();
    a_->Post(busy);
  };
  b_->Post([&] {
    a_->Post(busy);
    low_->Post([&] {
      order += 'l';
      low_->Post([&] { order += 'l'; });
      clock_.Advance(5ms);
    });
  });
  done.get_future().wait();
  group_.Stop();
  EXPECT_EQ(order, "aaaalaaaalaa");
}

TEST_F(StrandGroupTest, TryPostRefusesBeyondItsBoundAndLeavesTheTask) {
  const BlockedTask blocked(a_);
  for (int i = 0; i < 4; ++i) EXPECT_TRUE(a_->TryPost([] {}));
  Task task = [] {};
  EXPECT_FALSE(a_->TryPost(std::move(task)));
  EXPECT_TRUE(task != nullptr);  // NOLINT: a refused task is untouched
  EXPECT_TRUE(b_->TryPost([] {}));
}

TEST_F(StrandGroupTest, TimersFireInDeadlineOrderNeverEarlyAndCancelExactly) {
  std::string order;
  std::promise<void> done;
  a_->PostAfter(1h, [&] { order += 'h'; });
  a_->PostAfter(3ms, [&] { done.set_value(); });
  const TimerId cancelled = a_->PostAfter(2ms, [&] { order += 'c'; });
  a_->PostAfter(2ms, [&] { order += '2'; });
  a_->PostAfter(1ms, [&] {
    order += '1';
    EXPECT_TRUE(a_->InThread());
    EXPECT_TRUE(a_->Cancel(cancelled)) << "although it is due";
    EXPECT_FALSE(a_->Cancel(cancelled));
  });
  clock_.Advance(1ms - 1ns);
  EXPECT_EQ(RunOn(a_, [&] { return order; }), "");
  clock_.Advance(3ms);
  done.get_future().wait();
  EXPECT_EQ(order, "12");
}

TEST_F(StrandGroupTest, ADeferredWakeUpIsNotLostAndHoldsNobodyElseUp) {
  for (int i = 0; i < 200; ++i) {  // Asleep in some rounds, awake in others.
    std::promise<void> done;
    std::future<void> ran = done.get_future();
    {
      const WakeLater later;
      a_->Post([done = std::move(done)]() mutable { done.set_value(); });
      if (i % 2 == 0) std::thread([&] { ThreadOf(b_); }).join();
    }
    EXPECT_EQ(ran.wait_for(1min), std::future_status::ready);
  }
}

TEST_F(StrandGroupTest, StandbysTakeOverFromBlockedStrandsAndThenOneThreadRunsAgain) {
  for (int round = 0; round < 2; ++round) {
    std::promise<void> task_ran, timer_ran;
    {
      const BlockedTask first(low_);
      clock_.Advance(20ms);
      const BlockedTask second(a_);
      clock_.Advance(20ms);
      const std::set threads = {first.thread(), second.thread(), ThreadOf(b_)};
      EXPECT_EQ(threads.size(), 3u);
      low_->Post([&] { task_ran.set_value(); });
      a_->PostAfter(0ms, [&] { timer_ran.set_value(); });
      ThreadOf(b_);
    }
    // Both came while their strands were blocked, and nothing else wakes the runner.
    task_ran.get_future().wait();
    timer_ran.get_future().wait();
    EXPECT_EQ(ThreadOf(a_), ThreadOf(b_));
    EXPECT_EQ(ThreadOf(low_), ThreadOf(b_));
  }
}

TEST_F(StrandGroupTest, StopFinishesTheRunningTaskAndDestroysTheRest) {
  // Posts from its deleter, as a dropped callback may.
  std::shared_ptr<void> owned(nullptr, [&](void*) { b_->Post([] { FAIL(); }); });
  const std::weak_ptr<void> watch = owned;
  std::promise<void> started;
  bool finished = false;
  RunOn(b_, [&] {
    a_->Post([&] {
      started.set_value();
      while (b_->PostAfter(1h, [] {}) != TimerId::kNone) std::this_thread::sleep_for(1ms);
      finished = true;
    });
    a_->Post([owned] { FAIL() << "was in the running batch"; });
    low_->Post([owned] { FAIL() << "was queued"; });
    b_->PostAfter(1h, [owned] {});
    owned.reset();
  });
  started.get_future().wait();
  group_.Stop();
  EXPECT_TRUE(finished);
  EXPECT_TRUE(watch.expired());
  EXPECT_FALSE(a_->TryPost([] {}));
  group_.Stop();
}

TEST(StrandGroupOnRealTime, StrandsStayOrderedAndExclusiveThroughTakeovers) {
  constexpr int kStrands = 3, kTasks = 5000;
  PosixClock clock;
  StrandGroup group("strands", &clock);
  std::vector<Executor*> strands;
  for (int s = 0; s < kStrands; ++s) {
    strands.push_back(group.AddStrand(s == 0 ? Priority::kLow : Priority::kNormal));
  }
  int ran[kStrands] = {};
  std::vector<std::thread> posters;
  for (int s = 0; s < kStrands; ++s) {
    posters.emplace_back([&, s] {
      for (int i = 0; i < kTasks; ++i) {
        strands[s]->Post([&, s, i] {
          // Only a takeover ends this wait.  The last strand never waits, so there is no cycle.
          if (i % 1000 == 0 && s + 1 < kStrands) ThreadOf(strands[s + 1]);
          EXPECT_TRUE(strands[s]->InThread());
          EXPECT_EQ(ran[s]++, i);
        });
      }
    });
  }
  for (std::thread& poster : posters) poster.join();
  for (int s = 0; s < kStrands; ++s) EXPECT_EQ(RunOn(strands[s], [&] { return ran[s]; }), kTasks);
}

}  // namespace
}  // namespace tikv
