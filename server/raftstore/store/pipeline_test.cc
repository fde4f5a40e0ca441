// A store whose log writer or apply worker does not answer.
#include <gtest/gtest.h>

#include "server/raftstore/testing/cluster.h"

namespace tikv::server {
namespace {

class PipelineTest : public testing::Test {
 protected:
  PipelineTest() {
    leader_ = c_.Leader();
    follower_ = leader_ % 3 + 1;
    EXPECT_EQ(c_.Put("a", "1"), "");
    c_.Tick(50);  // Until no store is reluctant to lead.
  }
  Peer& PeerOn(uint64_t store) { return *c_.at(store).store().FindPeer(RegionId(1)); }
  bool HasLease(uint64_t store) {
    return c_.at(store).delegates().Find(c_.Header(store), c_.now) != nullptr;
  }

  TestCluster c_{3, 3};
  uint64_t leader_;
  uint64_t follower_;
};

TEST_F(PipelineTest, AStalledEngineCostsNeitherLeaderNorLease) {
  const uint64_t term = PeerOn(leader_).term();
  c_.at(leader_).hold_apply = true;
  EXPECT_EQ(c_.Put("a", "2"), "no answer");
  for (int tick = 0; tick < 100; ++tick) {
    c_.Tick();
    ASSERT_TRUE(HasLease(leader_));
  }
  EXPECT_EQ(c_.Put("b", "1"), "server is busy, reason: raftstore is busy");
  c_.at(leader_).hold_apply = false;
  c_.Tick(2);
  EXPECT_EQ(c_.Put("b", "1"), "");
  EXPECT_EQ(c_.Stored(follower_, "a"), "2");
  EXPECT_EQ(PeerOn(leader_).term(), term);
}

TEST_F(PipelineTest, AReadThatFindsNoLeaseDoesNotWaitForAStalledEngine) {
  c_.at(leader_).hold_apply = true;
  EXPECT_EQ(c_.Put("a", "2"), "no answer");
  c_.now = c_.now + Duration(c_.config.lease);  // The store pauses.
  ASSERT_FALSE(HasLease(leader_));
  bool read = false;
  c_.at(leader_).store().Read(c_.Header(leader_), c_.now,
                              [&](const ReadResult& r) { read = !r.error; });
  c_.Tick(2);
  EXPECT_TRUE(read);
}

TEST_F(PipelineTest, FollowersApplyNothingBeforeTheirLeader) {
  c_.at(leader_).hold_apply = true;
  c_.Put("a", "2");
  ASSERT_EQ(PeerOn(leader_).raft().commit(), PeerOn(leader_).raft().last_index());
  bool read = false;
  RequestHeader header = c_.Header(follower_);
  header.replica_read = true;
  c_.at(follower_).store().Read(header, c_.now, [&](const ReadResult& r) { read = !r.error; });
  c_.Tick(5);
  EXPECT_EQ(c_.Stored(follower_, "a"), "1");
  EXPECT_FALSE(read);
  c_.at(leader_).hold_apply = false;
  c_.Settle();  // No tick is needed.
  EXPECT_TRUE(read);
  EXPECT_EQ(c_.Stored(follower_, "a"), "2");
}

TEST_F(PipelineTest, AWriteNeedsNoLogOfTheLeaderAndSurvivesItsCrash) {
  c_.at(leader_).store().AllowApplyUnpersisted();
  c_.at(leader_).hold_log = true;
  EXPECT_EQ(c_.Put("a", "2"), "");
  const uint64_t applied = PeerOn(leader_).apply_state().applied;
  ASSERT_LT(c_.at(leader_).log().LastIndex(1), applied);
  EXPECT_EQ(c_.Change(eraftpb::RemoveNode, follower_), "refused") << "this waits for the log";
  c_.at(leader_).Stop();
  c_.at(leader_).hold_log = false;
  c_.at(leader_).Start();
  EXPECT_EQ(PeerOn(leader_).raft().last_index(), applied);
  c_.Tick(100);
  EXPECT_EQ(c_.Put("b", "1"), "");
  EXPECT_TRUE(c_.Until([&] { return c_.Stored(leader_, "b") == "1"; }));
  EXPECT_EQ(c_.Stored(leader_, "a"), "2");
}

TEST_F(PipelineTest, AStalledEngineGivesUpItsLeadersIfTheOthersAreFast) {
  c_.AllowHibernation();  // For the pings.
  c_.at(leader_).hold_apply = true;
  EXPECT_EQ(c_.Put("a", "2"), "no answer");
  c_.Tick(80);
  EXPECT_FALSE(PeerOn(leader_).IsLeader());
}

TEST_F(PipelineTest, AHungLogGivesUpItsLeaders) {
  c_.at(leader_).hold_log = true;
  EXPECT_EQ(c_.Put("a", "2"), "no answer");
  c_.Tick(15);
  EXPECT_TRUE(PeerOn(leader_).IsLeader()) << "one slow sync is no hang";
  c_.Tick(15);
  EXPECT_FALSE(PeerOn(leader_).IsLeader());
  EXPECT_EQ(c_.Put("b", "1"), "");
  c_.at(leader_).hold_log = false;
  EXPECT_TRUE(c_.Until([&] { return c_.Stored(leader_, "b") == "1"; }));
}

TEST_F(PipelineTest, AnEngineThatHangsForGoodGivesUpItsLeaders) {
  c_.at(leader_).hold_apply = true;
  EXPECT_EQ(c_.Put("a", "2"), "no answer");
  c_.Tick(310);
  EXPECT_FALSE(PeerOn(leader_).IsLeader());
  EXPECT_EQ(c_.Put("b", "1"), "");
}

// It would forget the term in a crash, win it again, and write other entries at the same places.
TEST_F(PipelineTest, ACandidateLeadsOnlyOnceItsOwnVoteIsDurable) {
  c_.at(follower_).hold_log = true;
  ASSERT_TRUE(PeerOn(leader_).transfer().Start(PeerOn(follower_).id()).ok());
  c_.Tick(3);
  EXPECT_EQ(PeerOn(follower_).raft().role(), raft::Role::kCandidate);
  c_.at(follower_).hold_log = false;
  c_.Settle();
  EXPECT_TRUE(PeerOn(follower_).IsLeader());
}

TEST_F(PipelineTest, ATransfereeCampaignsAsSoonAsItHasAppliedAMembershipChange) {
  const uint64_t third = follower_ % 3 + 1;
  c_.at(follower_).hold_apply = true;
  ASSERT_EQ(c_.Change(eraftpb::RemoveNode, third), "");
  pdpb::RegionHeartbeatResponse order;
  order.set_region_id(1);
  *order.mutable_transfer_leader()->mutable_peer() = PeerOn(follower_).Self();
  c_.at(leader_).store().OnPdOrder(order);
  c_.Settle();
  ASSERT_FALSE(PeerOn(follower_).IsLeader());
  c_.at(follower_).hold_apply = false;
  c_.Settle();
  EXPECT_TRUE(PeerOn(follower_).IsLeader());
}

TEST_F(PipelineTest, NothingIsAcknowledgedBeforeItIsWritten) {
  for (uint64_t store = 1; store <= 3; ++store) c_.at(store).hold_log = store != leader_;
  EXPECT_EQ(c_.Put("a", "2"), "no answer");
  EXPECT_LT(PeerOn(leader_).raft().commit(), PeerOn(leader_).raft().last_index());
  c_.at(follower_).hold_log = false;
  c_.Settle();
  EXPECT_EQ(c_.Stored(leader_, "a"), "2");
}

TEST_F(PipelineTest, AFollowerWithAFullLogBacklogTakesNoMoreEntries) {
  c_.config.max_inbox_bytes = 64 << 10;
  c_.at(follower_).hold_log = true;
  for (int i = 0; i < 100; ++i) ASSERT_EQ(c_.Put("a", std::string(4 << 10, 'x')), "");
  EXPECT_LT(PeerOn(follower_).raft().last_index(), PeerOn(leader_).raft().last_index() - 80);
  c_.at(follower_).hold_log = false;
  EXPECT_EQ(c_.Put("a", "last"), "");
  EXPECT_TRUE(c_.Until([&] { return c_.Stored(follower_, "a") == "last"; }));
}

TEST_F(PipelineTest, RegionsThatWaitedForTheApplyBudgetGoOn) {
  const std::vector<metapb::Region> regions = c_.Split({"k", "p"});
  c_.config.max_inbox_bytes = 64 << 10;
  c_.at(follower_).hold_apply = true;
  const std::string large(40 << 10, 'x');
  const std::string keys[] = {"a", "k", "p"};
  for (size_t i = 0; i < 3; ++i) ASSERT_EQ(c_.Put(keys[i], large, regions[i].id()), "");
  c_.Tick(3);
  int applying = 0;
  for (const metapb::Region& region : regions) {
    applying +=
        c_.at(follower_).store().FindPeer(RegionId(region.id()))->progress().applying() ? 1 : 0;
  }
  EXPECT_EQ(applying, 1);
  c_.at(follower_).hold_apply = false;
  c_.Settle();
  for (const std::string& key : keys) EXPECT_EQ(c_.Stored(follower_, key), large);
}

}  // namespace
}  // namespace tikv::server
