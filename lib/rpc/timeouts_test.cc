#include "lib/rpc/timeouts.h"

#include <gtest/gtest.h>

namespace tikv::rpc {
namespace {

class TimeoutsTest : public ::testing::Test {
 protected:
  static constexpr int64_t At(int64_t ms) { return (1'000 + ms) * 1'000'000; }
  ServerStats::Counter* ExpiredAt(int64_t ms, Timeouts::Load load = {}) {
    Tick tick{At(ms)};
    return timeouts_.FindExpired(load, tick, stats_);
  }

  ServerOptions options_;
  ServerStats stats_;
  Timeouts timeouts_{options_, At(0)};
};

TEST_F(TimeoutsTest, MoreBytesDoNotExtendTheTimeForHeaders) {
  EXPECT_TRUE(timeouts_.SetMidHeaders(true, At(0)));
  EXPECT_FALSE(timeouts_.SetMidHeaders(true, At(4'000)));
  EXPECT_EQ(ExpiredAt(4'999), nullptr);
  EXPECT_EQ(ExpiredAt(5'000), &stats_.handshake_timeouts);
  EXPECT_FALSE(timeouts_.SetMidHeaders(false, At(5'000)));
  EXPECT_EQ(ExpiredAt(5'000), nullptr);
}

TEST_F(TimeoutsTest, PingsOnceAndWaitsForAnyInput) {
  Tick idle{At(10'000)};
  EXPECT_FALSE(timeouts_.ShouldPing({.idle = true}, idle));
  EXPECT_EQ(idle.next_ns, At(60'000));
  Tick busy{At(10'000)};
  EXPECT_TRUE(timeouts_.ShouldPing({}, busy));
  EXPECT_FALSE(timeouts_.ShouldPing({}, busy));
  EXPECT_EQ(busy.next_ns, At(13'000));
  EXPECT_EQ(ExpiredAt(13'000), &stats_.keepalive_timeouts);
  timeouts_.OnRead(At(12'000));
  EXPECT_EQ(ExpiredAt(13'000), nullptr);
}

TEST_F(TimeoutsTest, ATrickleOfOutputIsAStall) {
  timeouts_.OnFirstOutput(At(0));
  timeouts_.OnOutputFramed(1, At(29'000));
  EXPECT_EQ(ExpiredAt(30'000, {.output_bytes = 3'200}), nullptr);
  timeouts_.OnOutputFramed(100, At(59'000));
  EXPECT_EQ(ExpiredAt(60'000, {.output_bytes = 3'200}), nullptr);
  timeouts_.OnOutputFramed(99, At(89'000));
  EXPECT_EQ(ExpiredAt(90'000, {.output_bytes = 3'101}), &stats_.stall_timeouts);
}

TEST_F(TimeoutsTest, IdleTimeCountsFromTheLastStream) {
  options_.limits.idle_timeout = std::chrono::seconds(1);
  timeouts_.OnLastStreamClosed(At(500));
  EXPECT_EQ(ExpiredAt(1'499, {.idle = true}), nullptr);
  EXPECT_EQ(ExpiredAt(1'500), nullptr);
  EXPECT_EQ(ExpiredAt(1'500, {.idle = true}), &stats_.idle_timeouts);
}

TEST_F(TimeoutsTest, AnOldConnectionDrainsInTwoSteps) {
  options_.limits.max_age = std::chrono::seconds(1);
  Tick young{At(999)}, old{At(1'000)}, later{At(1'200)};
  EXPECT_EQ(timeouts_.CheckAge(false, young), Timeouts::DrainStep::kNone);
  EXPECT_EQ(timeouts_.CheckAge(false, old), Timeouts::DrainStep::kBegin);
  EXPECT_EQ(old.next_ns, later.now_ns);
  EXPECT_EQ(timeouts_.CheckAge(true, later), Timeouts::DrainStep::kFinish);
  EXPECT_EQ(timeouts_.CheckAge(true, later), Timeouts::DrainStep::kNone);
}

}  // namespace
}  // namespace tikv::rpc
