#include "server/tenants/throttle.h"

#include <gtest/gtest.h>

#include "lib/sim/scheduler.h"

namespace tikv::server {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class ThrottleTest : public ::testing::Test {
 protected:
  // A client that sends its next request a millisecond after each answer.
  void StartClient(double cost) {
    const auto charge = std::make_shared<Charge>(Charge{.known = 1});
    auto run = [this, charge, cost](bool due) {
      due ? ++served_ : ++refused_;
      strand_->PostAfter(milliseconds(1), [this, charge, cost, due] {
        if (due) throttle_->Finish(*charge, cost);
        StartClient(cost);
      });
    };
    if (throttle_->TryStart(charge.get(), shared_.clock->Now())) return run(true);
    throttle_->Wait(charge.get(), 0, run);
  }

  sim::Scheduler sim_;
  sim::Machine machine_{&sim_, "store"};
  std::unique_ptr<Executor> strand_ = machine_.NewStrand("timers");
  Throttle::Shared shared_{machine_.clock(), strand_.get()};
  std::shared_ptr<Throttle> throttle_ = std::make_shared<Throttle>(&shared_, "app");
  int served_ = 0;
  int refused_ = 0;
};

TEST_F(ThrottleTest, AFewClientsAreOnlyDelayed) {
  throttle_->SetRate(100);
  for (int i = 0; i < 20; ++i) StartClient(1);
  sim_.RunFor(seconds(20));
  EXPECT_NEAR(served_, 2025, 10);
  EXPECT_EQ(refused_, 0);
}

TEST_F(ThrottleTest, ManyClientsGetNoMoreEvenIfCostsShowOnlyAfterwards) {
  throttle_->SetRate(100);
  for (int i = 0; i < 500; ++i) StartClient(20);
  sim_.RunFor(seconds(20));
  EXPECT_NEAR(served_, 101, 2);
  EXPECT_GT(refused_, 0);
  EXPECT_EQ(throttle_->TakeActivity()->refused_for_rate(), refused_);
}

TEST_F(ThrottleTest, DebtSurvivesANewShareButNotTheEndOfTheLimit) {
  throttle_->SetRate(100);
  throttle_->Finish({}, 10'000);
  throttle_->SetRate(200);
  StartClient(1);
  sim_.RunFor(seconds(4));
  EXPECT_EQ(served_, 0);
  throttle_->SetRate(0);
  sim_.RunFor(milliseconds(100));
  EXPECT_GT(served_, 0);
  EXPECT_EQ(shared_.waiting_bytes, 0U);
}

TEST_F(ThrottleTest, DebtIsBoundedAndReported) {
  throttle_->SetRate(100);
  Charge split{.known = 200'000};
  ASSERT_TRUE(throttle_->TryStart(&split, shared_.clock->Now()));
  throttle_->Finish(split, split.known);
  EXPECT_EQ(throttle_->TakeActivity()->debt_ms(), 10'000U);
  sim_.RunFor(seconds(4));
  EXPECT_NEAR(throttle_->TakeActivity()->debt_ms(), 6'000, 10) << "although it was idle";
  throttle_->SetRate(10);
  EXPECT_EQ(throttle_->TakeActivity()->debt_ms(), 10'000U);
  StartClient(1);
  sim_.RunFor(seconds(11));
  EXPECT_GT(served_, 0);
}

TEST_F(ThrottleTest, TheQueueIsBounded) {
  throttle_->SetRate(1);
  for (int i = 0; i < 5000; ++i) StartClient(1);
  EXPECT_EQ(shared_.waiting_bytes, Throttle::kMaxTenantBytes);
  EXPECT_EQ(refused_, 5000 - 4096 - served_);
}

}  // namespace
}  // namespace tikv::server
