#include "server/load/snapshot_throttle.h"

#include <gtest/gtest.h>

#include <functional>

namespace tikv::server {
namespace {

class SnapshotThrottleTest : public testing::Test {
 protected:
  // Returns the mean latency in milliseconds, which `ms` gives for each share.
  double Run(int rounds, bool copying, const std::function<double(double)>& ms,
             uint64_t requests = 1000) {
    double sum = 0;
    for (int i = 0; i < rounds; ++i) {
      const double latency = ms(throttle_.share());
      sum += latency;
      totals_.requests += requests;
      totals_.seconds += static_cast<double>(requests) * latency / 1000;
      throttle_.OnRound(totals_, copying);
    }
    return sum / rounds;
  }
  static double Fast(double) { return 1; }
  static double Slow(double) { return 10; }

  SnapshotThrottle::Totals totals_;
  SnapshotThrottle throttle_;
};

TEST_F(SnapshotThrottleTest, HarmlessSnapshotsKeepTheirRate) {
  Run(10, false, Fast);
  Run(100, true, Fast);
  EXPECT_EQ(throttle_.share(), 1);
}

TEST_F(SnapshotThrottleTest, FindsTheRateThatRequestsCanBear) {
  Run(10, false, Fast);
  const auto contended = [](double share) { return 1 + 20 * std::max(0.0, share - 0.5); };
  EXPECT_LT(Run(600, true, contended), 2);
  EXPECT_GT(throttle_.share(), 0.25);
}

TEST_F(SnapshotThrottleTest, SlownessOfAnotherCauseHoldsNoRepairUp) {
  Run(10, false, Fast);
  Run(4, true, Slow);
  EXPECT_EQ(throttle_.share(), SnapshotThrottle::kLeastShare);
  Run(45, true, Slow);
  EXPECT_EQ(throttle_.share(), 1);
}

TEST_F(SnapshotThrottleTest, AnIdleStoreCopiesAtFullRate) {
  Run(10, false, Fast);
  Run(4, true, Slow);
  Run(5, true, Slow, 1);
  EXPECT_EQ(throttle_.share(), 1);
}

TEST_F(SnapshotThrottleTest, ABusyStoreStartsSlowly) {
  Run(30, false, Fast);
  EXPECT_EQ(throttle_.share(), SnapshotThrottle::kFirstShare);
  Run(5, false, Slow);
  EXPECT_EQ(throttle_.share(), SnapshotThrottle::kFirstShare) << "none was under way";
  Run(15, true, Fast);
  EXPECT_EQ(throttle_.share(), 1);
}

TEST_F(SnapshotThrottleTest, OneStallSetsNoStandard) {
  Run(30, false, Fast);
  Run(2, true, Slow);
  Run(1, true, [](double) { return 1000; });
  Run(3, true, Slow);
  EXPECT_EQ(throttle_.share(), SnapshotThrottle::kLeastShare);
}

}  // namespace
}  // namespace tikv::server
