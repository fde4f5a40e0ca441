#include "lib/http/rate_limit.h"

#include <gtest/gtest.h>

namespace tikv::http {
namespace {

using std::chrono::seconds;
constexpr int kRate = RateLimit::kPerSecondAndCore;

class RateLimitTest : public testing::Test {
 protected:
  // How many are served in a second in which `route` is asked ten times as often as a core allows.
  int Flood(std::string_view route) {
    int served = 0;
    for (int i = 0; i < 10 * kRate; ++i) {
      served += limit_.Reserve(route, now_).has_value();
      now_ += RateLimit::Time::duration(seconds(1)) / (10 * kRate);
    }
    return served;
  }

  double cores_ = 1;
  RateLimit limit_{[this] { return cores_; }};
  RateLimit::Time now_{seconds(10)};
};

TEST_F(RateLimitTest, AFloodGetsABurstThenItsRateAndOthersAreServedAtOnce) {
  EXPECT_NEAR(Flood("a"), 2 * kRate + RateLimit::kMayWait, 3);
  EXPECT_NEAR(Flood("a"), kRate, 3);
  EXPECT_EQ(limit_.Reserve("b", now_), now_);
}

TEST_F(RateLimitTest, FollowsTheQuotaUpToOneCore) {
  for (const auto& [cores, rate] : {std::pair{0.1, kRate / 10}, {16, kRate}}) {
    cores_ = cores;
    Flood("a");
    EXPECT_NEAR(Flood("a"), rate, 3) << cores;
  }
}

TEST_F(RateLimitTest, FewClientsAreSlowedAndNeverRefused) {
  const RateLimit::Time begin = now_;
  for (int round = 0; round < 2 * kRate / RateLimit::kMayWait; ++round) {
    std::optional<RateLimit::Time> last;
    for (int client = 0; client < RateLimit::kMayWait; ++client) {
      last = limit_.Reserve("a", now_);
      ASSERT_TRUE(last.has_value());
    }
    now_ = *last;
  }
  EXPECT_NEAR(std::chrono::duration<double>(now_ - begin + RateLimit::kBurst).count(), 2, 0.01);
}

}  // namespace
}  // namespace tikv::http
