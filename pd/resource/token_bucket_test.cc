#include "pd/resource/token_bucket.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>
#include <limits>
#include <vector>

namespace tikv::pd {
namespace {

constexpr double kRate = 1000;
constexpr double kFlood = 100 * kRate;

// A client as README.md describes it, with a steady demand in tokens per second.
struct ModelClient {
  double demand = 0;
  bool connected = true;
  double rate = 0, burst = 0, tokens = 0;
  double unreported = 0, silence = 20, average = 0;
  double used_rate = 0;  // In the last Run.

  double Use(double seconds) {
    const double used = std::min(demand * seconds, tokens + rate * seconds);
    tokens = std::min(burst, tokens + rate * seconds - used);
    unreported += used;
    silence += seconds;
    average += used - average * seconds;
    return used;
  }
  bool Asks() const {
    return connected && silence >= (tokens < 1 ? 1.125 : unreported >= 100 ? 5 : 20);
  }
};

class GroupTokenBucketTest : public testing::Test {
 protected:
  // Returns the rate of all clients together.
  double Run(int seconds) {
    double total = 0;
    for (ModelClient& client : clients_) client.used_rate = 0;
    for (int step = 0; step < seconds * 40; ++step) {
      Pass(25);
      for (size_t id = 0; id < clients_.size(); ++id) {
        const double used = clients_[id].Use(0.025) / seconds;
        clients_[id].used_rate += used;
        total += used;
        if (clients_[id].Asks()) Ask(id);
      }
    }
    return total;
  }
  void Ask(size_t id) {
    ModelClient& client = clients_[id];
    const auto grant =
        bucket_.Acquire({id, client.average - client.tokens / 5.5, client.unreported}, now_);
    client.rate = grant.tokens;
    client.burst = grant.burst;
    client.unreported = client.silence = 0;
  }
  void Pass(int millis) { now_ = now_ + std::chrono::milliseconds(millis); }

  MonotonicTime now_;
  GroupTokenBucket bucket_{{kRate, kRate}, now_};
  std::vector<ModelClient> clients_;
};

TEST_F(GroupTokenBucketTest, BusyClientsShareEqually) {
  for (const size_t count : {1, 2, 3, 20}) {
    clients_.resize(count, {kFlood});
    Run(60);
    EXPECT_NEAR(Run(30), kRate, 20) << count;
    for (const ModelClient& client : clients_) {
      EXPECT_NEAR(client.used_rate * static_cast<double>(count), kRate, 100) << count;
    }
  }
}

TEST_F(GroupTokenBucketTest, ABusyClientGetsWhatOthersLeave) {
  clients_ = {{kFlood}, {150}, {2}, {0}};
  Run(30);
  EXPECT_NEAR(Run(60), kRate, 20);
  EXPECT_NEAR(clients_[1].used_rate, 150, 0.1);
  EXPECT_NEAR(clients_[2].used_rate, 2, 0.1);
  EXPECT_GT(clients_[3].rate, kRate / 4);
}

TEST_F(GroupTokenBucketTest, NobodyWaitsBelowTheRate) {
  clients_ = {{0}, {0}, {0}};
  Run(41);
  clients_[0].demand = 850;
  clients_[1].demand = 100;
  EXPECT_NEAR(Run(60), 950, 0.1);
}

TEST_F(GroupTokenBucketTest, SharesFollowDemand) {
  clients_ = {{kFlood}, {100}};
  Run(30);
  for (int round = 0; round < 4; ++round) {
    std::swap(clients_[0].demand, clients_[1].demand);
    EXPECT_NEAR(Run(40), kRate, 100);
  }
}

TEST_F(GroupTokenBucketTest, IdleClientsSaveOneBurstAndRepayAnOverdraft) {
  clients_.resize(10);
  Run(600);
  double saved = 0;
  for (ModelClient& client : clients_) {
    saved += client.tokens;
    client.demand = kFlood;
  }
  EXPECT_NEAR(saved, kRate, 1);
  EXPECT_NEAR(Run(60), kRate, 60);
}

TEST_F(GroupTokenBucketTest, AVanishedClientLosesItsShare) {
  clients_ = {{kFlood}, {kFlood}};
  Run(20);
  clients_.pop_back();
  Run(9);
  EXPECT_NEAR(Run(25), kRate, 20);
  EXPECT_EQ(bucket_.client_count(), 1u);
}

TEST_F(GroupTokenBucketTest, AFailoverGivesNoBurst) {
  const GroupTokenBucket::Limit limit{kRate, 100 * kRate};
  clients_ = {{kFlood}, {kFlood}};
  bucket_ = GroupTokenBucket(limit, now_);
  Run(30);
  for (ModelClient& client : clients_) client.connected = false;
  EXPECT_NEAR(Run(10), kRate, 30);

  // One finds the new leader before the other.
  bucket_ = GroupTokenBucket(limit, now_);
  clients_[0].connected = true;
  const double early_tokens = 3 * Run(3);
  EXPECT_LE(clients_[0].used_rate, kRate);
  clients_[1].connected = true;
  EXPECT_NEAR((early_tokens + 17 * Run(17)) / 20, kRate, 20);
}

TEST_F(GroupTokenBucketTest, ASmallRateIsDividedIntoFractions) {
  bucket_ = GroupTokenBucket({1, 1}, now_);
  clients_.resize(4, {kFlood});
  Run(30);
  EXPECT_NEAR(Run(60), 1, 0.05);
}

TEST_F(GroupTokenBucketTest, AskingEarlyGainsNothing) {
  EXPECT_EQ(bucket_.Acquire({1, kFlood, 0}, now_).tokens, kRate);
  EXPECT_EQ(bucket_.Acquire({1, kFlood, 0}, now_).tokens, 0);
  Pass(250);
  EXPECT_EQ(bucket_.Acquire({1, kFlood, 0}, now_).tokens, kRate / 4);
}

// The client already waits 20 s for it.  At a lower rate, its next request would fail.
TEST_F(GroupTokenBucketTest, ALargeRequestIsPaidForOnce) {
  bucket_.Acquire({1, 0, 0}, now_);
  for (int second = 0; second < 10; ++second) {
    Pass(1000);
    EXPECT_EQ(bucket_.Acquire({1, 0, second == 0 ? 20 * kRate : 0}, now_).tokens, kRate);
  }
  EXPECT_EQ(bucket_.Acquire({2, 0, 0}, now_).tokens, kRate / 2);
}

TEST_F(GroupTokenBucketTest, AbsurdNumbersTakeOnlyAnEqualShare) {
  constexpr double kInfinity = std::numeric_limits<double>::infinity();
  clients_ = {{kFlood}};
  for (const double number : {std::nan(""), kInfinity, -kInfinity, -1.0, 1e308, 5e-324}) {
    const double tokens = bucket_.Acquire({99, number, number}, now_).tokens;
    EXPECT_TRUE(tokens >= 0 && tokens <= kRate) << number;
    EXPECT_GT(Run(5), kRate / 4) << number;
  }
  Run(30);
  EXPECT_NEAR(Run(10), kRate, 10);
}

TEST_F(GroupTokenBucketTest, ClientsBeyondTheBoundAreStillCharged) {
  clients_.resize(GroupTokenBucket::kMaxClients + 100, {.demand = kFlood, .average = kRate});
  Run(20);
  EXPECT_EQ(bucket_.client_count(), GroupTokenBucket::kMaxClients);
  EXPECT_NEAR(Run(5), kRate, 100);
  EXPECT_GT(clients_.back().used_rate, 0);
}

}  // namespace
}  // namespace tikv::pd
