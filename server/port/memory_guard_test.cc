#include "server/port/memory_guard.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>

namespace tikv::server {
namespace {

class FakeMemory : public ProcessMemory {
 public:
  uint64_t Resident() override {
    ++looks;
    return used + spare;
  }
  void GiveBack(uint64_t bytes) override { spare -= std::min(spare, bytes); }

  uint64_t used = 0;
  uint64_t spare = 0;  // Kept for later.
  int looks = 0;
};

class MemoryGuardTest : public testing::Test {
 protected:
  bool Full(size_t unread = 0) {
    now_ = now_ + std::chrono::milliseconds(1);
    return guard_.Full(now_, unread);
  }

  FakeMemory memory_;
  MemoryGuard guard_{&memory_, 800};
  MonotonicTime now_{1'000'000'000};
};

TEST_F(MemoryGuardTest, IsFullNearTheLimitAndAsLongAsThat) {
  memory_.used = 700;
  EXPECT_FALSE(Full());
  memory_.used = 701;
  EXPECT_TRUE(Full());
  guard_.SetLimit(1600);
  EXPECT_FALSE(Full());
  guard_.SetLimit(800);
  EXPECT_TRUE(Full());
  memory_.used = 600;
  EXPECT_FALSE(Full());
}

TEST_F(MemoryGuardTest, GivesBackWhatIsOnlyKeptBeforeItRefuses) {
  memory_.used = 600;
  memory_.spare = 180;
  EXPECT_FALSE(Full());
  EXPECT_EQ(memory_.spare, 100u);  // The rest may be of use.
}

TEST_F(MemoryGuardTest, RefusesFirstWhoLeavesAnswersUnread) {
  memory_.used = 600;
  EXPECT_FALSE(Full());
  EXPECT_TRUE(Full(20));
  EXPECT_FALSE(Full(10));
}

TEST_F(MemoryGuardTest, LooksOnceAMillisecond) {
  EXPECT_FALSE(Full());
  memory_.used = 800;
  for (int i = 0; i < 1000; ++i) EXPECT_FALSE(guard_.Full(now_));
  EXPECT_EQ(memory_.looks, 1);
  EXPECT_TRUE(Full());
}

TEST_F(MemoryGuardTest, LooksLessOftenFarFromTheLimit) {
  guard_.SetLimit(uint64_t{8} << 30);
  while (!Full()) memory_.used += 8 << 20;
  EXPECT_EQ(memory_.used, (uint64_t{7} << 30) + (8 << 20));
  EXPECT_LT(memory_.looks, 50);
}

}  // namespace
}  // namespace tikv::server
