#include "server/raftstore/shard/store_health.h"

#include <gtest/gtest.h>

namespace tikv::server {
namespace {

using std::chrono::milliseconds;

class StoreHealthTest : public testing::Test {
 protected:
  // A negative delay means that the store is idle.
  void Run(int seconds, std::array<int, 3> log_ms) {
    for (int tick = 0; tick < 10 * seconds; ++tick) {
      now_ = now_ + milliseconds(100);
      for (size_t from = 0; from < 3; ++from) {
        if (log_ms[from] >= 0) stores_[from].Observe(Dependency::kLog, milliseconds(log_ms[from]));
        stores_[from].Tick(now_);
        for (size_t to = 0; to < 3; ++to) {
          if (to == from) continue;
          pings_.emplace(now_ + milliseconds(link_ms_[from] + link_ms_[to]),
                         Ping{from, to, stores_[from].ReportFor(StoreId(to), now_)});
        }
      }
      for (; !pings_.empty() && pings_.begin()->first <= now_; pings_.erase(pings_.begin())) {
        const Ping& ping = pings_.begin()->second;
        stores_[ping.to].OnReport(StoreId(ping.from), ping.report, now_);
      }
    }
  }
  std::string Slow() const {
    std::string text;
    for (const StoreHealth& store : stores_) text += store.slow() ? NameOf(*store.slow()) : ".";
    return text;
  }

  struct Ping {
    size_t from, to;
    std::string report;
  };
  std::array<StoreHealth, 3> stores_;
  std::array<int, 3> link_ms_{};
  std::multimap<MonotonicTime, Ping> pings_;
  MonotonicTime now_{1'000'000'000'000};
};

TEST_F(StoreHealthTest, ASlowLogIsFoundAndEachRelapseLastsLonger) {
  Run(7, {300, 2, 2});
  EXPECT_EQ(Slow(), "raft-log..");
  Run(17, {2, 2, 2});
  EXPECT_EQ(Slow(), "...");
  Run(7, {300, 2, 2});
  Run(17, {2, 2, 2});
  EXPECT_EQ(Slow(), "raft-log..");
  Run(15, {-1, -1, -1});
  EXPECT_EQ(Slow(), "...");
}

TEST_F(StoreHealthTest, SharedSlownessIdlePeersAndHiccupsDoNotCount) {
  Run(10, {2, 2, 2});
  Run(12, {300, 200, 500});
  EXPECT_EQ(Slow(), "...");
  Run(20, {300, -1, -1});
  EXPECT_EQ(Slow(), "...");
  for (int i = 0; i < 10; ++i) {
    Run(6, {50, 2, 2});
    Run(2, {900, 2, 2});
    ASSERT_EQ(Slow(), "...");
  }
}

TEST_F(StoreHealthTest, OnlyTheStoreBehindASlowLinkIsSlow) {
  link_ms_ = {0, 200, 0};
  Run(10, {-1, -1, -1});
  EXPECT_EQ(Slow(), ".network.");
  link_ms_ = {200, 200, 200};
  Run(20, {-1, -1, -1});
  EXPECT_EQ(Slow(), "...");
}

}  // namespace
}  // namespace tikv::server
