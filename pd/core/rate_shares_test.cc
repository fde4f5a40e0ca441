#include "pd/core/rate_shares.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <limits>
#include <numeric>
#include <vector>

#include "lib/env/random.h"

namespace tikv::pd {
namespace {

// A hundred stores, which serve as much of their load as their shares allow.
class RateSharesTest : public testing::Test {
 protected:
  static constexpr uint64_t kRate = 10'000;

  void Sync(int rounds) {
    for (size_t i = 0; i < rounds * load_.size(); ++i) {
      const size_t store = i % load_.size();
      RateShares::Demands demands;
      if (load_[store] > 0) demands["a"] = {Served(store), load_[store] > Served(store)};
      shares_.Report(store, demands, 0);
      held_[store] = demands.empty() ? shares_.IdleShare() : shares_.Share(store, "a", kRate);
    }
  }
  double Served(size_t store) const { return std::min(load_[store], held_[store] * kRate); }

  RateShares shares_;
  std::vector<double> load_ = std::vector<double>(100, 0.0), held_ = std::vector<double>(100, 0.01);
};

TEST_F(RateSharesTest, TheRateFollowsTheLoadWithinTwoSyncs) {
  load_[70] = 4 * kRate;
  Sync(1);
  EXPECT_DOUBLE_EQ(held_[70], 1);
  std::swap(load_[70], load_[3]);
  Sync(2);
  EXPECT_DOUBLE_EQ(held_[3], 1);
  EXPECT_DOUBLE_EQ(held_[70], 0.01);
}

TEST_F(RateSharesTest, QuietStoresKeepWhatTheyUse) {
  std::ranges::fill(load_, 1);
  load_[5] = 4 * kRate;
  Sync(2);
  EXPECT_GT(held_[5], 0.95);
  EXPECT_GT(held_[6] * kRate, load_[6]);
}

TEST_F(RateSharesTest, ANewcomerCatchesUp) {
  load_[0] = 4 * kRate;
  Sync(3);
  load_[1] = 4 * kRate;
  Sync(1);
  EXPECT_GT(held_[1], 0.25);
  Sync(6);
  EXPECT_NEAR(held_[0], 0.5, 0.03);
  EXPECT_NEAR(held_[1], 0.5, 0.03);
}

TEST_F(RateSharesTest, AnyLoadIsServedUpToTheRate) {
  Random random(1, "rate-shares");
  for (int run = 0; run < 200; ++run) {
    const size_t active = 1 + random.Uniform(10);
    std::ranges::fill(load_, 0);
    for (size_t i = 0; i < active; ++i)
      load_[i] = static_cast<double>(1 + random.Uniform(kRate >> random.Uniform(6)));
    Sync(10);
    double sum = 0, served = 0;
    for (size_t i = 0; i < active; ++i) {
      sum += shares_.Share(i, "a", kRate);
      served += Served(i);
      EXPECT_GT(Served(i), 0.7 * std::min(load_[i], kRate / static_cast<double>(active))) << run;
    }
    EXPECT_NEAR(sum, 1, 0.01) << run;
    EXPECT_LT(served, 1.1 * kRate) << run;
    EXPECT_GT(served, 0.8 * std::min<double>(kRate, std::reduce(load_.begin(), load_.end())))
        << run;
  }
}

TEST_F(RateSharesTest, SilentStoresAndNonsenseLeaveNoTrace) {
  shares_.Report(1, {{"a", {std::numeric_limits<double>::infinity(), true}}}, 0);
  shares_.Report(2, {{"a", {std::numeric_limits<double>::quiet_NaN(), false}}}, 0);
  shares_.Report(3, {{"a", {2.5, true}}}, 4'000);
  for (const uint64_t store : {1, 2, 3}) {
    EXPECT_THAT(shares_.Share(store, "a", 1), testing::AllOf(testing::Gt(0), testing::Le(1)));
  }
  shares_.Expire(5'000);
  EXPECT_DOUBLE_EQ(shares_.Share(3, "a", kRate), 1);
  EXPECT_EQ(shares_.UnitsPerSecond("a"), 2.5);
}

}  // namespace
}  // namespace tikv::pd
