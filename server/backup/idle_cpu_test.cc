#include "server/backup/idle_cpu.h"

#include <gtest/gtest.h>

#include "lib/env/posix/clock.h"

namespace tikv::server {
namespace {

// Time as it passes for a thread that shares its core with so many equals.
class SharedCoreClock final : public Clock {
 public:
  explicit SharedCoreClock(int rivals) : rivals_(rivals) {}
  MonotonicTime Now() override { return MonotonicTime{0} + ThreadCpuTime() * (rivals_ + 1); }
  MonotonicTime CoarseNow() override { return Now(); }
  WallTime Wall() override { return {}; }

 private:
  const int rivals_;
};

TEST(IdleCpu, AStarvedThreadNotices) {
  SharedCoreClock alone(0), crowded(1000);
  EXPECT_TRUE(GetsCpuTime(&alone));
  EXPECT_FALSE(GetsCpuTime(&crowded));
}

}  // namespace
}  // namespace tikv::server
