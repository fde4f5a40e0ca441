#include "server/disk/slow_score.h"

#include <gtest/gtest.h>

namespace tikv::server {
namespace {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

TEST(SlowScoreTest, ADiskThatHangsIsAtTheWorstWithinSevenRounds) {
  SlowScore score;
  int rounds = 0;
  for (; score.value() < 100 && rounds < 100; ++rounds) {
    for (int i = 0; i < 10; ++i) score.Add(seconds(1));
    score.EndRound(seconds(10));
  }
  EXPECT_EQ(rounds, 7);
}

TEST(SlowScoreTest, FewSlowWritesAmongManyWeighLittle) {
  SlowScore score;
  for (int round = 0; round < 10; ++round) {
    for (int i = 0; i < 999; ++i) score.Add(milliseconds(2));
    score.Add(seconds(1));
    score.EndRound(seconds(10));
  }
  EXPECT_EQ(score.value(), 1);
}

TEST(SlowScoreTest, RecoversInFiveMinutesAndNotSooner) {
  SlowScore score;
  for (int round = 0; round < 10; ++round) {
    score.Add(seconds(1));
    score.EndRound(seconds(10));
  }
  ASSERT_EQ(score.value(), 100);
  score.EndRound(minutes(4));
  EXPECT_GT(score.value(), 10);
  score.EndRound(minutes(1));
  EXPECT_EQ(score.value(), 1);
}

}  // namespace
}  // namespace tikv::server
