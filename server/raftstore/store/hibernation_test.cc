#include <gtest/gtest.h>

#include "server/raftstore/testing/cluster.h"

namespace tikv::server {
namespace {

class HibernationTest : public testing::Test {
 protected:
  HibernationTest() {
    c_.AllowHibernation();
    leader_ = c_.Leader();
    follower_ = leader_ % 3 + 1;
    EXPECT_EQ(c_.Put("a", "1"), "");
    EXPECT_TRUE(c_.Until([&] { return AllSleep(); }));
  }
  Peer& PeerOn(uint64_t store) { return *c_.at(store).store().FindPeer(RegionId(1)); }
  bool AllSleep() {
    for (uint64_t store = 1; store <= 3; ++store) {
      if (c_.at(store).running() && !PeerOn(store).asleep()) return false;
    }
    return true;
  }
  int MessagesDuring(int ticks) {
    for (uint64_t store = 1; store <= 3; ++store) c_.at(store).messages_sent = 0;
    c_.Tick(ticks);
    return c_.at(1).messages_sent + c_.at(2).messages_sent + c_.at(3).messages_sent;
  }

  TestCluster c_{3, 3};
  uint64_t leader_;
  uint64_t follower_;
};

TEST(Hibernation, WaitsUntilItIsAllowed) {
  TestCluster c(3, 3);
  const uint64_t leader = c.Leader();
  c.at(leader).store().AllowHibernation();  // The others do not answer, as older releases.
  c.Tick(100);
  EXPECT_EQ(c.at(leader).store().awake_count(), 1U);
}

TEST(Hibernation, ANewMemberOnAStoreThatWasAwayIsFilled) {
  TestCluster c(4, 3);
  c.AllowHibernation();
  ASSERT_EQ(c.Put("a", "1"), "");
  c.Isolate(4);
  ASSERT_EQ(c.Change(eraftpb::AddLearnerNode, 4), "");
  ASSERT_TRUE(c.Until([&] { return c.at(c.Leader()).store().awake_count() == 0; }));
  c.Heal();
  EXPECT_TRUE(c.Until([&] { return c.Stored(4, "a") == "1"; }));
}

TEST(Hibernation, WakesSlowlyWhileManyElectionsAreUnderWay) {
  TestCluster c(2, 2);
  c.AllowHibernation();
  std::vector<std::string> keys;
  for (int i = 0; i < 3000; ++i) keys.push_back(std::to_string(10'000 + i));
  c.Split(keys);
  ASSERT_TRUE(c.Until([&] { return c.at(1).store().awake_count() == 0; }));
  c.at(2).Stop();
  ASSERT_TRUE(c.Until([&] { return c.at(1).store().awake_count() > 2000; }));
  c.Tick(10);
  EXPECT_LT(c.at(1).store().awake_count(), 2400U);
}

TEST_F(HibernationTest, SleepingRegionsSendNothingButStillReportToPd) {
  c_.at(leader_).heartbeats.clear();
  EXPECT_EQ(MessagesDuring(1300), 0);
  ASSERT_TRUE(c_.at(leader_).heartbeats.contains(1));
  EXPECT_GT(c_.at(leader_).heartbeats[1].approximate_size(), 0U);
  EXPECT_EQ(c_.at(leader_).store().awake_count(), 0U);
}

TEST_F(HibernationTest, RequestsNeedNoTickToBeServed) {
  c_.Tick(100);
  EXPECT_EQ(c_.at(leader_).delegates().Find(c_.Header(leader_), c_.now), nullptr);
  bool read = false;
  c_.at(leader_).store().Read(c_.Header(leader_), c_.now,
                              [&](const ReadResult& r) { read = !r.error; });
  c_.Settle();
  EXPECT_TRUE(read);
  ASSERT_TRUE(c_.Until([&] { return AllSleep(); }));
  const MonotonicTime before = c_.now;
  EXPECT_EQ(c_.Put("a", "2"), "");
  EXPECT_EQ(c_.now, before);
  ASSERT_TRUE(c_.Until([&] { return AllSleep(); }));
  EXPECT_EQ(c_.Stored(follower_, "a"), "2");
}

TEST_F(HibernationTest, TheReadOfAWriteCostsNoRoundTripAndKeepsNobodyAwake) {
  c_.Tick(20);
  RequestHeader header = c_.Header(leader_);
  header.for_write = true;
  std::optional<ViewBasis> basis;
  c_.at(leader_).store().Read(header, c_.now, [&](ReadResult read) { basis = read.view.basis(); });
  EXPECT_EQ(basis, ViewBasis::kUnconfirmed);
  c_.Tick(4);
  EXPECT_TRUE(AllSleep());
}

TEST_F(HibernationTest, AFollowerThatWakesDoesNotDeposeItsLeader) {
  const uint64_t term = PeerOn(leader_).term();
  c_.Tick(100);
  EXPECT_NE(c_.PutAt(follower_, c_.Header(follower_), "a", "2"), "");
  EXPECT_TRUE(c_.Until([&] { return AllSleep(); }));
  EXPECT_EQ(PeerOn(follower_).term(), term);
}

TEST_F(HibernationTest, TheLeadersStoreDies) {
  c_.at(leader_).Stop();
  const MonotonicTime killed = c_.now;
  EXPECT_EQ(c_.Put("a", "2"), "");
  EXPECT_LE(c_.now - killed, std::chrono::seconds(3));
  ASSERT_TRUE(c_.Until([&] { return AllSleep(); }));
  EXPECT_EQ(MessagesDuring(100), 0);
  c_.at(leader_).Start();
  EXPECT_TRUE(c_.Until([&] { return c_.Stored(leader_, "a") == "2" && AllSleep(); }));
}

TEST_F(HibernationTest, TheLeadersStoreRestartsAtOnce) {
  c_.at(leader_).Stop();
  c_.at(leader_).Start();
  EXPECT_EQ(c_.Put("a", "2"), "");
}

TEST_F(HibernationTest, AFollowerThatWasCutOffCatchesUp) {
  c_.config.max_peer_down = std::chrono::seconds(30);
  c_.Isolate(follower_);
  EXPECT_EQ(c_.Put("a", "2"), "");
  c_.Tick(1300);
  EXPECT_TRUE(PeerOn(leader_).asleep());
  ASSERT_EQ(c_.at(leader_).heartbeats[1].down_peers_size(), 1);
  EXPECT_EQ(c_.at(leader_).heartbeats[1].down_peers(0).peer().store_id(), follower_);
  c_.Heal();
  EXPECT_TRUE(c_.Until([&] { return c_.Stored(follower_, "a") == "2" && AllSleep(); }));
}

TEST_F(HibernationTest, ALeaderWithoutAQuorumStepsDown) {
  c_.Isolate(leader_);
  EXPECT_TRUE(c_.Until([&] { return !PeerOn(leader_).IsLeader(); }));
}

TEST_F(HibernationTest, AReplicaThatMissesItsLeadersMessagesHearsOfItsRemovalFromOthers) {
  c_.drop = [&](const raft_serverpb::RaftMessage& m) {
    return m.from_peer().id() == 100 + leader_ && m.to_peer().id() == 100 + follower_;
  };
  ASSERT_EQ(c_.Change(eraftpb::RemoveNode, follower_), "");
  EXPECT_TRUE(c_.Until([&] { return c_.at(follower_).store().region_count() == 0; }));
}

TEST_F(HibernationTest, AReplicaThatSleptThroughItsRemovalGoes) {
  c_.config.max_sleep = std::chrono::seconds(5);
  c_.drop = [&](const raft_serverpb::RaftMessage& m) {
    return m.to_peer().id() == 100 + follower_;
  };
  ASSERT_EQ(c_.Change(eraftpb::RemoveNode, follower_), "");
  c_.Heal();
  c_.Tick(1300);
  EXPECT_EQ(c_.at(follower_).store().region_count(), 0U);
}

TEST_F(HibernationTest, SleepingLeadersAreHandedOver) {
  c_.Tick(100);
  EXPECT_EQ(c_.at(leader_).store().TransferLeadersAway(), 1U);
  c_.Settle();
  EXPECT_FALSE(PeerOn(leader_).IsLeader());
}

TEST_F(HibernationTest, TurningItOffWakesEverybody) {
  c_.config.hibernate = false;
  c_.Tick(50);
  for (uint64_t store = 1; store <= 3; ++store) EXPECT_FALSE(PeerOn(store).asleep());
}

}  // namespace
}  // namespace tikv::server
