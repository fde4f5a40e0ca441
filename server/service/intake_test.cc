#include "server/service/intake.h"

#include <gtest/gtest.h>

namespace tikv::server {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

// A server that can do so many messages in 100 ms, and refuse twenty for each of them.
class IntakeTest : public testing::Test {
 protected:
  static constexpr int kAble = 100;

  // So many come in each of some 100 ms.  Returns how many were done within half a second.
  int Offer(int messages, int intervals) {
    int good = 0;
    for (int i = 0; i < intervals; ++i) {
      waiting_ += messages;
      for (double time = 1; time > 0 && waiting_ > 0; --waiting_) {
        const Duration waited = milliseconds(100) * (waiting_ / messages);
        const bool takes = intake_.Takes(waited, now_ + microseconds(int(100'000 * (1 - time))));
        time -= takes ? 1.0 / kAble : 0.05 / kAble;
        if (takes && waited < milliseconds(500)) ++good;
      }
      now_ = now_ + milliseconds(100);
    }
    return good;
  }

  Intake intake_;
  MonotonicTime now_{1'000'000'000'000};
  int waiting_ = 0;
};

TEST_F(IntakeTest, TakesAllThatItHasTimeFor) {
  EXPECT_EQ(Offer(kAble * 9 / 10, 50), kAble * 9 / 10 * 50);
}

TEST_F(IntakeTest, APauseRefusesNothing) {
  Offer(10, 5);
  EXPECT_TRUE(intake_.Takes(std::chrono::seconds(3), now_));
  EXPECT_EQ(Offer(10, 50), 500);
}

TEST_F(IntakeTest, DoesWhatItCanWhenFourTimesAsMuchComes) {
  EXPECT_GT(Offer(4 * kAble, 100), kAble * 100 * 7 / 10);
  EXPECT_LT(waiting_, 4 * kAble * 5) << "it keeps up with reading";
}

// Refusals leave it time for 84 in 100.
TEST_F(IntakeTest, IsHardlyEverIdleWhileItRefuses) {
  Offer(4 * kAble, 50);
  EXPECT_GT(Offer(4 * kAble, 300), kAble * 300 * 80 / 100);
}

// Even to refuse takes all of its time: it must not end up with doing nothing else.
TEST_F(IntakeTest, DoesSomethingWhateverComes) {
  int taken = 0;
  for (int i = 0; i < 10'000; ++i) {
    now_ = now_ + milliseconds(1);
    taken += intake_.Takes(milliseconds(i < 1'000 ? 500 : 50), now_) ? 1 : 0;
  }
  EXPECT_GT(taken, 10'000 / 100);
  const int before = taken;
  for (int i = 0; i < 1'000; ++i) {
    now_ = now_ + milliseconds(1);
    taken += intake_.Takes(milliseconds(50), now_) ? 1 : 0;
  }
  EXPECT_GT(taken, before);
}

TEST_F(IntakeTest, TakesAllAgainSoonAfter) {
  Offer(4 * kAble, 50);
  Offer(kAble / 2, 10);
  EXPECT_EQ(Offer(kAble / 2, 10), kAble / 2 * 10);
}

TEST_F(IntakeTest, RefusesNobodyAfterAQuietTime) {
  for (int i = 0; i < 20; ++i) {  // Wherever it is in its cycle when all fall silent.
    Offer(4 * kAble, 30 + i);
    waiting_ = 0;
    now_ = now_ + std::chrono::seconds(1);
    EXPECT_TRUE(intake_.Takes(Duration(0), now_));
  }
}

}  // namespace
}  // namespace tikv::server
