#include "lib/rpc/flood_guard.h"

#include <gtest/gtest.h>

namespace tikv::rpc {
namespace {

TEST(FloodGuardTest, ASuspectGetsAHundredthOfTheBurst) {
  for (const bool suspect : {false, true}) {
    FloodGuard guard({.reset_burst = 1'000}, suspect, 0);
    int allowed = 0;
    while (guard.AllowReset(0)) ++allowed;
    EXPECT_EQ(allowed, suspect ? 10 : 1'000);
  }
}

TEST(FloodGuardTest, PayloadEarnsControlFrames) {
  FloodGuard guard({}, false, 0);
  while (guard.AllowControl(0)) {
  }
  guard.OnPayloadFrame();
  EXPECT_TRUE(guard.AllowControl(0));
  EXPECT_TRUE(guard.AllowControl(0));
  EXPECT_FALSE(guard.AllowControl(0));
}

TEST(FloodGuardTest, RemembersTooManyCancelsForASecond) {
  FloodGuard guard({}, false, 0);
  for (int i = 0; i < 50; ++i) guard.OnCancel(0);
  EXPECT_FALSE(guard.CancelsTooOften(0));
  guard.OnCancel(0);
  EXPECT_TRUE(guard.CancelsTooOften(999'999'999));
  EXPECT_FALSE(guard.CancelsTooOften(1'000'000'000));
}

}  // namespace
}  // namespace tikv::rpc
