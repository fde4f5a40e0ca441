#include "server/admission/concurrency_limiter.h"

#include <gtest/gtest.h>

#include <deque>

namespace tikv::server {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// A server that can answer so many requests in a millisecond, one after the other.
class ConcurrencyLimiterTest : public testing::Test {
 protected:
  static constexpr int kAble = 10, kStreams = 16;

  struct Waiting {
    MonotonicTime since;
    int stream;
  };

  // So many come in each millisecond.  Returns how many were answered within a second.
  int Offer(int requests, Duration length) {
    int good = 0;
    for (const MonotonicTime end = now_ + length; now_ < end; now_ = now_ + milliseconds(1)) {
      for (int i = 0; i < requests; ++i) Take(++next_stream_ % kStreams);
      for (int i = 0; i < kAble && !queue_.empty(); ++i) good += Answer() < seconds(1) ? 1 : 0;
    }
    return good;
  }
  // Four times as many come as are answered.  Of the second half of 500 answers.
  Duration LongestWaitInAFlood(int ms_each) {
    Duration longest(0);
    for (int ms = 0; ms < 500 * ms_each; ++ms, now_ = now_ + milliseconds(1)) {
      if (ms % (ms_each / 4) == 0) Take(++next_stream_ % kStreams);
      if (ms % ms_each != 0 || queue_.empty()) continue;
      const Duration waited = Answer();
      if (ms > 250 * ms_each) longest = std::max(longest, waited);
    }
    return longest;
  }
  bool Take(int stream) {
    if (!limiter_.Admit(in_flight_[stream], now_)) return false;
    limiter_.OnInFlight(in_flight_[stream], in_flight_[stream] + 1);
    ++in_flight_[stream];
    queue_.push_back({now_, stream});
    return true;
  }
  Duration Answer() {
    const auto [since, stream] = queue_.front();
    queue_.pop_front();
    limiter_.OnInFlight(in_flight_[stream], in_flight_[stream] - 1);
    --in_flight_[stream];
    const Duration waited = now_ - since;
    limiter_.OnWaited(WaitStage::kWork, waited + 3 * disk_, now_, disk_);
    return waited;
  }

  ConcurrencyLimiter limiter_;
  Duration disk_{0};
  MonotonicTime now_{seconds(100).count()};
  std::deque<Waiting> queue_;
  std::array<size_t, kStreams + 1> in_flight_{};
  int next_stream_ = 0;
};

TEST_F(ConcurrencyLimiterTest, TakesAllThatItCanDo) {
  EXPECT_EQ(Offer(kAble, seconds(10)), kAble * 10'000);
}

TEST_F(ConcurrencyLimiterTest, DoesWhatItCanFromTheFirstSecondOfAFlood) {
  EXPECT_GT(Offer(4 * kAble, seconds(1)), kAble * 1'000 * 9 / 10);
  EXPECT_GT(Offer(4 * kAble, seconds(10)), kAble * 10'000 * 9 / 10);
  EXPECT_LT(queue_.size(), size_t{kAble} * 500) << "answers come soon";
}

TEST_F(ConcurrencyLimiterTest, ABurstIsNotRefused) {
  for (int i = 0; i < kAble * 400; ++i) ASSERT_TRUE(Take(0));
  EXPECT_EQ(Offer(0, milliseconds(400)), kAble * 400);
}

TEST_F(ConcurrencyLimiterTest, WhoAsksLittleIsServedInAFlood) {
  Offer(4 * kAble, seconds(2));
  for (int i = 0; i < 100; ++i) {
    Offer(4 * kAble, milliseconds(20));
    EXPECT_TRUE(Take(kStreams)) << i;
  }
}

// Fewer may wait than there are streams.
TEST_F(ConcurrencyLimiterTest, LargeRequestsWaitNoLongerThanSmallOnes) {
  EXPECT_LT(LongestWaitInAFlood(/*ms_each=*/20), milliseconds(300));
}

TEST_F(ConcurrencyLimiterTest, OfRequestsThatTakeAllTheTimeOnlyOneWaits) {
  EXPECT_LE(LongestWaitInAFlood(/*ms_each=*/240), 2 * milliseconds(240));
}

TEST_F(ConcurrencyLimiterTest, ASlowDiskIsNoCrowd) {
  for (const Duration disk : {milliseconds(60), milliseconds(100), milliseconds(1'000)}) {
    disk_ = disk;
    EXPECT_EQ(Offer(kAble, seconds(10)), kAble * 10'000);
  }
}

TEST_F(ConcurrencyLimiterTest, AFewWritersOnAnUnevenDiskAreAdmitted) {
  for (int round = 0; round < 10; ++round) {
    for (int i = 0; i < 32; ++i) ASSERT_TRUE(Take(0)) << round;
    now_ = now_ + seconds(1);
    for (int i = 0; i < 32; ++i) {
      disk_ = milliseconds(i % 2 == 0 ? 10 : 800);
      Answer();
    }
  }
}

TEST_F(ConcurrencyLimiterTest, TakesAllAgainSoonAfter) {
  Offer(4 * kAble, seconds(10));
  Offer(kAble / 2, seconds(1));
  EXPECT_EQ(Offer(kAble / 2, seconds(10)), kAble / 2 * 10'000);
}

}  // namespace
}  // namespace tikv::server
