#include "lib/sim/scheduler.h"

#include <gtest/gtest.h>

#include "lib/sim/manual_clock.h"

namespace tikv::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// The order in which two strands of three tasks each run under a seed.
std::string Interleaving(uint64_t seed) {
  Scheduler scheduler({.seed = seed});
  Machine machine(&scheduler, "m");
  auto a = machine.NewStrand("a"), b = machine.NewStrand("b");
  std::string order;
  for (int i = 1; i <= 3; ++i) {
    a->Post([&order, i] { order += fmt::format("a{}", i); });
    b->Post([&order, i] { order += fmt::format("b{}", i); });
  }
  scheduler.RunReady();
  return order;
}

TEST(SchedulerTest, SeedDecidesBetweenStrandsNeverWithinOne) {
  std::set<std::string> seen;
  for (uint64_t seed = 0; seed < 200; ++seed) {
    const std::string order = Interleaving(seed);
    EXPECT_EQ(order, Interleaving(seed));
    for (const char c : {'a', 'b'}) {
      EXPECT_LT(order.find({c, '1'}), order.find({c, '2'}));
      EXPECT_LT(order.find({c, '2'}), order.find({c, '3'}));
    }
    seen.insert(order);
  }
  EXPECT_EQ(seen.size(), 20u) << "all 6!/(3!3!) interleavings";
}

// What chatter of several machines comes to, in every order of tasks.
uint64_t DigestOf(uint64_t seed, TaskOrder order) {
  Scheduler scheduler({.seed = seed, .order = order, .max_wake_delay = milliseconds(1)});
  Machine a(&scheduler, "a"), b(&scheduler, "b", {.drift_ppm = 300});
  auto one = a.NewStrand("one"), two = b.NewStrand("two");
  auto pool = b.NewPool("pool", 3);
  std::function<void()> talk = [&] {
    for (int i = 0; i < 3; ++i) pool->Post([&] { scheduler.Mix(7); });
    two->Post([&] { scheduler.Mix(8); });
    two->PostAfter(milliseconds(3), [&] { one->Post([&] { talk(); }); });
  };
  one->Post([&] { talk(); });
  scheduler.RunFor(seconds(1));
  EXPECT_GT(scheduler.steps(), 1000u);
  return scheduler.digest();
}

TEST(SchedulerTest, DigestTellsRunsApartAndRepeats) {
  std::set<uint64_t> digests;
  for (const TaskOrder order : {TaskOrder::kUniform, TaskOrder::kFifo, TaskOrder::kPriorities}) {
    for (uint64_t seed = 1; seed <= 5; ++seed) {
      const uint64_t digest = DigestOf(seed, order);
      EXPECT_EQ(digest, DigestOf(seed, order));
      digests.insert(digest);
    }
  }
  EXPECT_EQ(digests.size(), 15u);
}

class SchedulerTimeTest : public ::testing::Test {
 protected:
  MonotonicTime Now() { return machine_.clock()->Now(); }

  Scheduler scheduler_{{.seed = 1}};
  Machine machine_{&scheduler_, "m"};
  std::unique_ptr<Executor> strand_ = machine_.NewStrand("s", /*max_queued=*/2);
};

TEST_F(SchedulerTimeTest, TimeJumpsFromTimerToTimer) {
  const MonotonicTime start = Now();
  std::vector<Duration> fired;
  std::function<void()> tick = [&] {
    fired.push_back(Now() - start);
    strand_->PostAfter(milliseconds(100), [&] { tick(); });
  };
  strand_->Post([&] { tick(); });
  scheduler_.RunFor(milliseconds(250));
  EXPECT_EQ(fired, (std::vector<Duration>{milliseconds(0), milliseconds(100), milliseconds(200)}));
  EXPECT_EQ(Now() - start, milliseconds(250));
}

TEST_F(SchedulerTimeTest, CancelAndBounds) {
  bool fired = false;
  const TimerId id = strand_->PostAfter(milliseconds(1), [&] { fired = true; });
  EXPECT_TRUE(strand_->Cancel(id));
  EXPECT_FALSE(strand_->Cancel(id));
  scheduler_.RunFor(milliseconds(10));
  EXPECT_FALSE(fired);
  EXPECT_TRUE(strand_->TryPost([] {}));
  EXPECT_TRUE(strand_->TryPost([&] { fired = strand_->InThread(); }));
  EXPECT_EQ(machine_.LongestQueue(), 2u);
  EXPECT_FALSE(strand_->TryPost([] {}));
  scheduler_.RunReady();
  EXPECT_TRUE(fired);
  EXPECT_EQ(machine_.steps(), 2u);
  EXPECT_FALSE(strand_->InThread());
}

TEST_F(SchedulerTimeTest, ATimerThatIsDueCanBeCancelledUntilItRuns) {
  TimerId second = TimerId::kNone;
  strand_->PostAfter(seconds(1), [&] { EXPECT_TRUE(strand_->Cancel(second)); });
  second = strand_->PostAfter(seconds(1), [] { ADD_FAILURE() << "a cancelled timer ran"; });
  scheduler_.RunFor(seconds(2));
  EXPECT_FALSE(strand_->Cancel(second));
}

TEST_F(SchedulerTimeTest, CancelledTimersLeaveNothingBehind) {
  int fired = 0;
  for (int i = 0; i < 10'000; ++i) {
    const TimerId id = strand_->PostAfter(seconds(10), [&] { fired += 1000; });
    if (i % 100 == 0) strand_->PostAfter(milliseconds(i), [&] { ++fired; });
    EXPECT_TRUE(strand_->Cancel(id));
  }
  scheduler_.RunFor(seconds(20));
  EXPECT_EQ(fired, 100);
}

TEST_F(SchedulerTimeTest, RunUntilStopsAtItsConditionOrLimit) {
  int n = 0;
  std::function<void()> tick = [&] {
    ++n;
    strand_->PostAfter(milliseconds(10), [&] { tick(); });
  };
  strand_->Post([&] { tick(); });
  EXPECT_TRUE(scheduler_.RunUntil([&] { return n == 5; }, milliseconds(1000)));
  EXPECT_FALSE(scheduler_.RunUntil([&] { return n == 1000; }, milliseconds(100)));
}

TEST_F(SchedulerTimeTest, WhatFollowsABlockingCallHappensLater) {
  auto other = machine_.NewStrand("other");
  const MonotonicTime start = Now();
  std::vector<std::string> seen;
  const auto note = [&](std::string what) {
    seen.push_back(fmt::format("{} {}", what, (Now() - start) / milliseconds(1)));
  };
  strand_->Post([&] {
    scheduler_.Block(milliseconds(5));  // fdatasync
    note("synced");
    other->Post([&] { note("told"); });
  });
  strand_->Post([&] { note("next"); });
  other->PostAfter(milliseconds(1), [&] { note("meanwhile"); });
  scheduler_.RunFor(milliseconds(10));
  EXPECT_EQ(seen[0], "synced 5");
  EXPECT_EQ(seen[1], "meanwhile 1");
  EXPECT_EQ((std::set<std::string>{seen[2], seen[3]}), (std::set<std::string>{"told 5", "next 5"}));
}

TEST_F(SchedulerTimeTest, ClocksDriftAndTimersFollowTheirOwn) {
  Machine fast(&scheduler_, "fast", {.boot = seconds(100), .drift_ppm = 100'000});
  auto strand = fast.NewStrand("s");
  const MonotonicTime start = Now(), start_fast = fast.clock()->Now();
  Duration fired{0};
  strand->PostAfter(milliseconds(110), [&] { fired = Now() - start; });
  scheduler_.RunFor(milliseconds(200));
  EXPECT_EQ(fired, milliseconds(100));
  EXPECT_EQ(fast.clock()->Now() - start_fast, milliseconds(220));

  // A timer is never early, also when its clock is slowed down meanwhile.
  const MonotonicTime due = fast.clock()->Now() + milliseconds(110);
  bool early = true;
  strand->PostAfter(milliseconds(110), [&] { early = fast.clock()->Now() < due; });
  fast.clock()->SetDrift(-100'000);
  scheduler_.RunFor(milliseconds(200));
  EXPECT_FALSE(early);

  const auto wall = fast.clock()->Wall();
  const auto now = fast.clock()->Now();
  fast.clock()->StepWall(std::chrono::hours(-1));
  EXPECT_EQ(fast.clock()->Wall() - wall, std::chrono::hours(-1));
  EXPECT_EQ(fast.clock()->Now(), now);
}

TEST_F(SchedulerTimeTest, PauseHoldsAndResumeLetsAllGo) {
  int ran = 0;
  strand_->Post([&] { ++ran; });
  strand_->PostAfter(milliseconds(5), [&] { ++ran; });
  machine_.Pause();
  scheduler_.RunFor(seconds(1));
  EXPECT_EQ(ran, 0);
  machine_.Resume();
  scheduler_.RunReady();
  EXPECT_EQ(ran, 2);
}

TEST_F(SchedulerTimeTest, KillDestroysWhatWasToRunAndTheNextProcessLives) {
  auto held = std::make_shared<int>(0);
  strand_->Post([&, held] {
    ++*held;
    machine_.Kill();  // Comes to its end, unheard.
    ++*held;
    strand_->Post([held] { *held += 100; });
  });
  strand_->Post([held] { *held += 100; });
  strand_->PostAfter(milliseconds(1), [held] { *held += 100; });
  scheduler_.RunFor(seconds(1));
  strand_->Post([held] { *held += 100; });
  scheduler_.RunFor(seconds(1));
  EXPECT_EQ(*held, 2);
  EXPECT_EQ(held.use_count(), 1);
  auto next = machine_.NewStrand("s");
  next->Post([&] { *held = 7; });
  scheduler_.RunReady();
  EXPECT_EQ(*held, 7);
}

TEST(ManualClockTest, WallStepsDoNotMoveMonotonicTime) {
  ManualClock clock;
  const auto now = clock.Now();
  const auto wall = clock.Wall();
  clock.StepWall(std::chrono::hours(-1));
  EXPECT_EQ(clock.Now(), now);
  EXPECT_EQ(clock.Wall() - wall, std::chrono::hours(-1));
  clock.Advance(milliseconds(5));
  EXPECT_EQ(clock.Now() - now, milliseconds(5));
}

TEST(SchedulerTest, OtherThreadsRunDuringAPreemption) {
  Scheduler scheduler;
  Machine machine(&scheduler, "m"), world(&scheduler, "world");
  scheduler.SetSupervisor(&world);
  auto a = machine.NewStrand("a"), b = machine.NewStrand("b"), w = world.NewStrand("w");
  const MonotonicTime begin = scheduler.Now();
  std::string order;
  a->Post([&] {
    a->Post([&] { order += " same-strand"; });
    w->Post([&] { order += " supervisor"; });
    b->PostAfter(milliseconds(1), [&] {
      machine.Preempt(seconds(5));  // Ends with the outer one.
      order += "other";
    });
    machine.Preempt(milliseconds(3));
    EXPECT_TRUE(a->InThread());
    EXPECT_EQ(order, "other");
    EXPECT_EQ(scheduler.Now() - begin, milliseconds(3));
  });
  scheduler.RunFor(milliseconds(2));
  EXPECT_EQ(scheduler.Now() - begin, milliseconds(3));
  EXPECT_EQ(order.size(), std::string("other same-strand supervisor").size());
}

TEST(SchedulerTest, AKilledProcessIsBuriedAfterItsPreemptedTask) {
  Scheduler scheduler;
  Machine machine(&scheduler, "m");
  auto a = machine.NewStrand("a"), b = machine.NewStrand("b");
  std::string order;
  machine.OnKill([&] { order += " buried"; });
  a->Post([&] {
    b->Post([&] { machine.Kill(); });
    b->Post([&] { order += "dead task"; });
    machine.Preempt(seconds(1));
    order += "resumed";
    a->Post([&] { order += "dead task"; });
  });
  scheduler.RunFor(seconds(2));
  EXPECT_EQ(order, "resumed buried");
}

TEST(SchedulerTest, TasksMayTakeTime) {
  Scheduler scheduler({.max_task_time = milliseconds(1)});
  Machine machine(&scheduler, "m");
  auto strand = machine.NewStrand("a");
  int done = 0;
  for (int i = 0; i < 100; ++i) strand->Post([&] { ++done; });
  scheduler.RunReady();
  EXPECT_LT(done, 100);
  scheduler.RunFor(milliseconds(100));
  EXPECT_EQ(done, 100);
}

}  // namespace
}  // namespace tikv::sim
