#include "lib/env/token_bucket.h"

#include <gtest/gtest.h>

namespace tikv {
namespace {

using std::chrono::milliseconds;
using Bucket = TokenBucket<milliseconds>;

TEST(TokenBucket, GivesABurstThenItsRateAndSavesUpNoMore) {
  Bucket bucket(10, 3);
  for (const milliseconds now : {milliseconds(0), milliseconds(60'000)}) {
    for (int i = 0; i < 3; ++i) EXPECT_TRUE(bucket.TryTake(now));
    EXPECT_FALSE(bucket.TryTake(now + milliseconds(50)));
    EXPECT_TRUE(bucket.TryTake(now + milliseconds(100)));
    EXPECT_FALSE(bucket.TryTake(now + milliseconds(150)));
  }
  bucket.Give(100);
  EXPECT_EQ(bucket.Level(milliseconds(60'150)), 3);
}

TEST(TokenBucket, DebtIsPaidOffOrForgiven) {
  Bucket bucket(10, 3);
  bucket.Take(13, milliseconds(0));
  EXPECT_EQ(bucket.Debt(milliseconds(400)), milliseconds(600));
  EXPECT_EQ(bucket.Debt(milliseconds(2'000)), Duration::zero());
  bucket.Take(1e30, milliseconds(0));
  EXPECT_GT(bucket.Debt(milliseconds(0)), std::chrono::hours(24 * 365));
  bucket.LimitDebt(milliseconds(500));
  EXPECT_EQ(bucket.Debt(milliseconds(0)), milliseconds(500));
}

TEST(TokenBucket, ANewRateKeepsTheLevelWithinTheNewBurst) {
  Bucket bucket(10, 10);
  bucket.Take(8, milliseconds(0));
  bucket.SetRate(1, 4);
  EXPECT_EQ(bucket.Level(milliseconds(1'000)), 3);
  EXPECT_EQ(bucket.Level(milliseconds(9'000)), 4);
  bucket.SetRate(0, 1);
  EXPECT_TRUE(bucket.TryTake(milliseconds(0)));
  EXPECT_FALSE(bucket.TryTake(milliseconds(9'000)));
}

TEST(TokenBucket, AClockThatStepsBackNeitherAddsTokensNorStallsIt) {
  Bucket bucket(1, 1);
  EXPECT_TRUE(bucket.TryTake(milliseconds(60'000)));
  EXPECT_FALSE(bucket.TryTake(milliseconds(0)));
  EXPECT_TRUE(bucket.TryTake(milliseconds(1'000)));
}

}  // namespace
}  // namespace tikv
