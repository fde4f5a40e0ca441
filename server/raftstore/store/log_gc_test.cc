// What becomes of the Raft log once entries are applied.
#include <gtest/gtest.h>

#include "server/raftstore/testing/cluster.h"

namespace tikv::server {
namespace {

TEST(LogGc, TheLogIsCutOnAllReplicasAndARestartSurvives) {
  TestCluster c(3, 3);
  c.config.log_gc_threshold = 10;
  for (int i = 0; i < 30; ++i) ASSERT_EQ(c.Put("k" + std::to_string(i), "v"), "");
  c.Tick(70);
  for (uint64_t s = 1; s <= 3; ++s) EXPECT_GT(c.at(s).log().FirstIndex(1), 20u) << s;
  for (uint64_t s = 1; s <= 3; ++s) c.at(s).Stop();
  for (uint64_t s = 1; s <= 3; ++s) c.at(s).Start();
  EXPECT_EQ(c.Put("after", "v"), "");
}

TEST(LogGc, AReplicaThatIsAwayHoldsNoMoreThanTheLimit) {
  TestCluster c(3, 3);
  c.config.log_gc_threshold = 10;
  c.config.log_gc_size_limit = 100'000;
  const uint64_t leader = c.Leader();
  const uint64_t away = leader % 3 + 1;
  c.at(away).Stop();
  for (int i = 0; i < 30; ++i) ASSERT_EQ(c.Put("a" + std::to_string(i), "v"), "");
  c.Tick(70);
  EXPECT_LT(c.at(leader).log().FirstIndex(1), 15u);
  for (int i = 0; i < 60; ++i) {
    ASSERT_EQ(c.Put("k" + std::to_string(i), std::string(10'000, 'v')), "");
    c.Tick(10);
  }
  c.Tick(70);
  const uint64_t kept = c.at(leader).log().LastIndex(1) - c.at(leader).log().FirstIndex(1);
  EXPECT_LT(kept, 40u);
  c.at(away).Start();
  ASSERT_TRUE(c.Until([&] { return c.Stored(away, "k59") != "-"; }));
}

TEST(LogGc, KeepsTheEntriesThatFollowASlowSnapshot) {
  TestCluster c(4, 3);
  c.config.log_gc_threshold = 5;
  c.config.log_gc_count_limit = 10;
  TestStore& leader = c.at(c.Leader());
  c.at(4).hold_background = true;
  ASSERT_EQ(c.Change(eraftpb::AddLearnerNode, 4), "");
  ASSERT_TRUE(c.Until([&] { return leader.snapshots_sent == 1; }));
  for (int i = 0; i < 50; ++i) {
    ASSERT_EQ(c.Put("k", std::to_string(i)), "");
    c.Tick(2);
  }
  c.at(4).hold_background = false;
  ASSERT_TRUE(c.Until([&] { return c.Stored(4, "k") == "49"; }));
  EXPECT_EQ(leader.snapshots_sent, 1);
  EXPECT_TRUE(c.Until([&] { return leader.log().FirstIndex(1) > 45; }));
}

TEST(LogGc, TheLogOfAStoreHasASize) {
  TestCluster c(3, 3);
  c.config.max_log_bytes = 4 << 20;
  const uint64_t leader = c.Leader();
  const uint64_t away = leader % 3 + 1;
  c.at(away).Stop();
  for (int i = 0; i < 150; ++i) {
    ASSERT_EQ(c.Put("k" + std::to_string(i), std::string(100'000, 'v')), "");
    c.Tick();
  }
  c.Tick(70);
  ASSERT_EQ(c.Put("k150", std::string(1'000'000, 'v')), "");  // Old segments go with a new one.
  for (uint64_t s = 1; s <= 3; ++s) {
    if (s == away) continue;
    EXPECT_LE(c.at(s).log().Stats().disk_bytes, 8u << 20) << s;
  }
  c.at(away).Start();
  ASSERT_TRUE(c.Until([&] { return c.Stored(away, "k150") != "-"; }));
  EXPECT_EQ(c.Put("after", "v"), "");
}

TEST(LogGc, AFullDiskGetsTheSpaceBackWithoutFurtherWrites) {
  TestCluster c(1, 1);
  c.config.max_log_bytes = 16 << 20;
  for (int i = 0; i < 40; ++i)
    ASSERT_EQ(c.Put("k" + std::to_string(i), std::string(300'000, 'v')), "");
  ASSERT_GE(c.at(1).log().Stats().disk_bytes, 12u << 20);
  c.at(1).store().SetDiskUsage(DiskUsage::kAlmostFull, /*room_to_reclaim=*/true);
  c.Tick(300);
  EXPECT_LE(c.at(1).log().Stats().disk_bytes, 5u << 20);
}

}  // namespace
}  // namespace tikv::server
