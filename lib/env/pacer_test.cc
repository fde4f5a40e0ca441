#include "lib/env/pacer.h"

#include <gtest/gtest.h>

namespace tikv {
namespace {

TEST(Pacer, TurnsFollowTheRateAndIdleTimeIsNotSavedUp) {
  Pacer pacer(1'000);
  for (const int hour : {1, 2}) {
    const MonotonicTime now = MonotonicTime() + std::chrono::hours(hour);
    EXPECT_EQ(pacer.Reserve(1'000, now), Duration::zero());
    EXPECT_EQ(pacer.Reserve(2'000, now), std::chrono::seconds(1) - Pacer::kMaxCatchUp);
    EXPECT_EQ(pacer.Reserve(1, now), std::chrono::seconds(3) - Pacer::kMaxCatchUp);
  }
}

TEST(Pacer, ANewRateAppliesAtOnce) {
  const MonotonicTime now = MonotonicTime() + std::chrono::hours(1);
  Pacer pacer(1);
  pacer.Reserve(1'000, now);
  pacer.SetRate(1);
  EXPECT_GT(pacer.Reserve(1'000, now), Duration::zero());
  pacer.SetRate(2);
  EXPECT_EQ(pacer.Reserve(1'000, now), Duration::zero());
  pacer.SetRate(0);
  for (int i = 0; i < 2; ++i) EXPECT_EQ(pacer.Reserve(1'000, now), Duration::zero());
}

}  // namespace
}  // namespace tikv
