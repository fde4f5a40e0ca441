#include "server/admission/quota.h"

#include <gtest/gtest.h>

namespace tikv::server {
namespace {

class QuotaTest : public ::testing::Test {
 protected:
  int64_t DelayMs(const QuotaUsage& usage) {
    return quota_.Charge(usage, now_) / std::chrono::milliseconds(1);
  }

  Quota quota_;
  MonotonicTime now_ = MonotonicTime() + std::chrono::hours(1);
};

TEST_F(QuotaTest, AClientThatWaitsForItsRepliesGetsTheRate) {
  quota_.SetLimits({.write_bytes = 10'000});
  const MonotonicTime begin = now_;
  for (int i = 0; i < 100; ++i) now_ = now_ + quota_.Charge({.write_bytes = 1000}, now_);
  EXPECT_EQ(now_ - begin, std::chrono::seconds(10) - Quota::kBurst);
}

TEST_F(QuotaTest, EachResourceHasItsOwnDebt) {
  quota_.SetLimits({.cpu_millis = 500, .write_bytes = 1000});
  EXPECT_EQ(DelayMs({.write_bytes = 1000}), 900);
  EXPECT_EQ(DelayMs({.read_bytes = 1 << 30}), 0);
  EXPECT_EQ(DelayMs({.cpu = std::chrono::milliseconds(100)}), 100);
}

TEST_F(QuotaTest, DelayAndDebtAreBounded) {
  quota_.SetLimits({.read_bytes = 1000, .max_delay = std::chrono::milliseconds(500)});
  EXPECT_EQ(DelayMs({.read_bytes = UINT64_MAX}), 500);
  EXPECT_EQ(DelayMs({.read_bytes = 1}), 500);
  now_ = now_ + std::chrono::seconds(1);
  EXPECT_EQ(DelayMs({.read_bytes = 1}), 0);
}

TEST_F(QuotaTest, ANewLimitForgetsTheDebt) {
  EXPECT_FALSE(quota_.enabled());
  quota_.SetLimits({.read_bytes = 1});
  EXPECT_TRUE(quota_.enabled());
  EXPECT_EQ(DelayMs({.read_bytes = 1000}), 60'000);
  quota_.SetLimits({.read_bytes = 1 << 20});
  EXPECT_EQ(DelayMs({.read_bytes = 1000}), 0);
  quota_.SetLimits({});
  EXPECT_FALSE(quota_.enabled());
}

}  // namespace
}  // namespace tikv::server
