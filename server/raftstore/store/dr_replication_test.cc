// Commits and heartbeats in the replication mode dr-auto-sync.
#include <gtest/gtest.h>

#include "server/raftstore/testing/cluster.h"

namespace tikv::server {
namespace {

// One follower is in the DR site.
class TwoSites : public testing::Test {
 protected:
  using Mode = CommitRule::Mode;

  TwoSites() {
    for (uint64_t store = 1; store <= 3; ++store) {
      (store == dr_ ? rule_.dr_stores : rule_.primary_stores).push_back(store);
    }
    rule_.wait_timeout = std::chrono::seconds(10);
  }

  void Enter(Mode mode) {
    rule_.mode = mode;
    ++rule_.state_id;
    rule_.expires = c_.now + rule_.wait_timeout;
    for (uint64_t store = 1; store <= 3; ++store) c_.at(store).store().SetCommitRule(rule_);
    c_.Tick();
  }
  bool Reports(replication_modepb::RegionReplicationState state) {
    const auto& status = c_.at(leader_).heartbeats[1].replication_status();
    return status.state() == state && status.state_id() == rule_.state_id;
  }

  TestCluster c_{3, 3};
  const uint64_t leader_ = c_.Leader();
  const uint64_t dr_ = leader_ % 3 + 1;
  CommitRule rule_;
};

TEST_F(TwoSites, AWriteWaitsForTheOtherSiteUntilPdFallsBack) {
  Enter(Mode::kSync);
  EXPECT_EQ(c_.Put("k", "1"), "");
  EXPECT_TRUE(Reports(replication_modepb::INTEGRITY_OVER_LABEL));
  c_.Isolate(dr_);
  EXPECT_EQ(c_.Put("k", "2"), "no answer");
  c_.Tick(90);
  EXPECT_FALSE(Reports(replication_modepb::SIMPLE_MAJORITY));
  c_.Tick(20);
  EXPECT_TRUE(Reports(replication_modepb::SIMPLE_MAJORITY));
  EXPECT_EQ(c_.Stored(leader_, "k"), "1");
  Enter(Mode::kAsync);
  EXPECT_EQ(c_.Stored(leader_, "k"), "2");
  EXPECT_TRUE(Reports(replication_modepb::UNKNOWN));
}

TEST_F(TwoSites, ASleepingRegionReportsWhenTheSiteHasCaughtUp) {
  c_.AllowHibernation();
  Enter(Mode::kAsync);
  c_.Isolate(dr_);
  EXPECT_EQ(c_.Put("k", "v"), "");
  ASSERT_TRUE(c_.Until([&] { return c_.at(leader_).store().awake_count() == 0; }));
  c_.Tick(c_.config.election_ticks);  // A shorter lag counts as following closely.
  Enter(Mode::kAsync);
  EXPECT_TRUE(Reports(replication_modepb::UNKNOWN));
  c_.Heal();
  EXPECT_TRUE(c_.Until([&] { return Reports(replication_modepb::INTEGRITY_OVER_LABEL); }));
  EXPECT_EQ(c_.at(dr_).log().LastIndex(1), c_.at(leader_).log().LastIndex(1));
}

TEST_F(TwoSites, AVoterStaysUntilAnotherOfItsSiteHasCaughtUp) {
  const uint64_t lagging = dr_ % 3 + 1;
  rule_.primary_stores = {leader_};
  rule_.dr_stores = {std::min(dr_, lagging), std::max(dr_, lagging)};
  Enter(Mode::kSync);
  c_.at(lagging).hold_log = true;
  EXPECT_EQ(c_.Put("k", "v"), "");
  EXPECT_NE(c_.Change(eraftpb::RemoveNode, dr_), "");
  ASSERT_TRUE(
      c_.at(leader_).store().FindPeer(RegionId(1))->transfer().Start(PeerId(100 + dr_)).ok());
  c_.Tick(5);
  const Peer* leaving = c_.at(dr_).store().FindPeer(RegionId(1));
  EXPECT_TRUE(leaving != nullptr && leaving->IsLeader()) << "a new leader waits too";
  c_.at(lagging).hold_log = false;
  EXPECT_TRUE(c_.Until([&] { return c_.at(dr_).store().region_count() == 0; }));
}

TEST_F(TwoSites, TheFallbackExpiresWithoutPd) {
  Enter(Mode::kAsync);
  c_.Isolate(dr_);
  EXPECT_EQ(c_.Put("k", "1"), "");
  c_.Tick(100);
  EXPECT_EQ(c_.Put("k", "2"), "no answer");
}

TEST_F(TwoSites, OnlyARegionKnownToBeInOneSiteIsExcusedAndOnlyWhileRecovering) {
  rule_.dr_stores.clear();
  Enter(Mode::kRecovering);
  EXPECT_EQ(c_.Put("k", "1"), "no answer");
  rule_.primary_stores = {1, 2, 3};
  Enter(Mode::kRecovering);
  EXPECT_EQ(c_.Put("k", "2"), "");
  EXPECT_TRUE(Reports(replication_modepb::UNKNOWN));
  Enter(Mode::kSync);
  EXPECT_EQ(c_.Put("k", "3"), "no answer");
  Enter(Mode::kMajority);
  EXPECT_EQ(c_.Stored(leader_, "k"), "3");
}

}  // namespace
}  // namespace tikv::server
