#include "server/admission/load_shedder.h"

#include <gtest/gtest.h>

#include <deque>

namespace tikv::server {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

// A server that needs a millisecond for a message, and a twentieth of that to refuse it.  In a turn
// it reads what its sockets hold; how long that has waited it knows only since they were empty.
class LoadShedderTest : public testing::Test {
 protected:
  static constexpr int kAble = 1'000;  // In a second.
  static constexpr size_t kSocketsHold = 300;

  // So many come in each second.  Returns how many were done within half a second.
  int Offer(int rate, Duration length) {
    const MonotonicTime end = now_ + length;
    MonotonicTime next = now_, empty = now_;
    int good = 0;
    while (now_ < end) {
      for (; next <= now_; next = next + Duration(seconds(1)) / rate) sent_.push_back(next);
      const bool more = sent_.size() > kSocketsHold;
      for (size_t left = std::min(sent_.size(), kSocketsHold); left > 0; --left) {
        const bool takes = shedder_.Admit(now_ - empty, now_);
        now_ = now_ + microseconds(takes ? 1'000 : 50);
        good += takes && now_ - sent_.front() < milliseconds(500) ? 1 : 0;
        sent_.pop_front();
      }
      if (!more) empty = now_ = std::max(now_, next);
    }
    return good;
  }

  LoadShedder shedder_;
  MonotonicTime now_{1'000'000'000'000};
  std::deque<MonotonicTime> sent_;
};

TEST_F(LoadShedderTest, TakesAllThatItHasTimeFor) { EXPECT_EQ(Offer(800, seconds(5)), 4'000); }

TEST_F(LoadShedderTest, APauseRefusesNothing) {
  Offer(100, seconds(1));
  now_ = now_ + seconds(3);
  for (int i = 0; i < 100; ++i) EXPECT_TRUE(shedder_.Admit(seconds(3), now_));
  Offer(100, seconds(1));
  EXPECT_TRUE(shedder_.Admit(milliseconds(80), now_));
}

TEST_F(LoadShedderTest, ABurstRefusesNothing) {
  Offer(100, seconds(1));
  sent_.assign(150, now_);
  EXPECT_EQ(Offer(100, seconds(1)), 250);
}

// At four times as much, refusals leave it time for 84 in 100.
TEST_F(LoadShedderTest, IsNeverIdleWhileItRefuses) {
  for (const int rate : {kAble * 11 / 10, 2 * kAble, 4 * kAble}) {
    Offer(rate, seconds(3));
    const double possible = (kAble - rate * 0.05) / 0.95;
    EXPECT_GT(Offer(rate, seconds(30)), 0.98 * possible * 30) << rate;
    EXPECT_LT(sent_.size(), kSocketsHold) << "it keeps up with reading";
  }
}

TEST_F(LoadShedderTest, DoesSomethingWhenEvenToRefuseTakesAllOfItsTime) {
  int taken = 0;
  for (int i = 0; i < 10'000; ++i) {
    now_ = now_ + milliseconds(1);
    taken += shedder_.Admit(milliseconds(500), now_) && i >= 1'000 ? 1 : 0;
  }
  EXPECT_NEAR(taken, 9'000 / 64.0, 1);
}

TEST_F(LoadShedderTest, TakesAllAgainSoonAfter) {
  Offer(4 * kAble, seconds(5));
  Offer(kAble / 2, milliseconds(200));
  EXPECT_EQ(Offer(kAble / 2, seconds(2)), kAble);
  sent_.assign(100, now_);
  EXPECT_EQ(Offer(100, seconds(1)), 200) << "a burst, too";
}

TEST_F(LoadShedderTest, PausesOfTheProcessDoNotKeepItStrict) {
  Offer(4 * kAble, seconds(5));
  for (int i = 0; i < 20; ++i) {
    Offer(20, milliseconds(500));
    const bool takes = shedder_.Admit(milliseconds(80), now_);
    EXPECT_TRUE(takes || i < 4) << i;
  }
}

TEST_F(LoadShedderTest, RefusesNobodyAfterAQuietTime) {
  for (int i = 0; i < 20; ++i) {  // Wherever it is in its interval when all fall silent.
    Offer(4 * kAble, milliseconds(3'000 + 7 * i));
    sent_.clear();
    now_ = now_ + seconds(1);
    EXPECT_TRUE(shedder_.Admit(milliseconds(80), now_));
  }
}

}  // namespace
}  // namespace tikv::server
