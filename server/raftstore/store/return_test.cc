// A store returns after the others have taken writes.
#include <gtest/gtest.h>

#include "server/raftstore/testing/cluster.h"

namespace tikv::server {
namespace {

class ReturnTest : public testing::Test {
 protected:
  ReturnTest() {
    for (uint64_t store = 1; store <= 3; ++store) {
      c_.at(store).Stop();
      c_.at(store).log_cache_bytes = 0;
      c_.at(store).Start();
    }
    leader_ = c_.Leader();
    away_ = leader_ % 3 + 1;
    third_ = away_ % 3 + 1;
    c_.Tick(50);
  }
  Peer& PeerOn(uint64_t store) { return *c_.at(store).store().FindPeer(RegionId(1)); }
  void Fill(const std::string& key, uint64_t region, int count, size_t bytes) {
    for (int i = 0; i < count; ++i) ASSERT_EQ(c_.Put(key, std::string(bytes, 'v'), region), "");
    ASSERT_EQ(c_.Put(key, "last", region), "");
  }
  // It is back, but its leader's reads of old entries do not end.
  void ReturnBehind() {
    c_.at(away_).Stop();
    Fill("z", 1, 3, 10);
    c_.Tick(20);
    c_.at(leader_).hold_background = true;
    c_.at(away_).Start();
    c_.Tick(100);
  }
  replicapb::LeaderView View() {
    std::vector<replicapb::LeaderView> views;
    c_.at(leader_).store().CollectLeaderViews(&views);
    return views.at(0);
  }
  int PendingPeers() { return c_.at(leader_).heartbeats[1].pending_peers_size(); }

  TestCluster c_{4, 3};
  uint64_t leader_, away_, third_;
};

TEST_F(ReturnTest, RegionsShareOneBudgetAndSendEachEntryOnce) {
  constexpr size_t kEntry = 4096, kEntries = 25;
  c_.config.catch_up_bytes = 8 * kEntry;
  const std::string keys[] = {"a", "b", "c", "d"};
  const std::vector<metapb::Region> regions = c_.Split({"b", "c", "d"});
  c_.Tick(5);
  c_.at(away_).Stop();
  for (size_t i = 0; i < 4; ++i) Fill(keys[i], regions[i].id(), kEntries, kEntry);
  size_t sent = 0;
  bool stall = true;
  c_.rewrite = [&](raft_serverpb::RaftMessage* m) {
    if (m->to_peer().store_id() != away_) return;
    for (const eraftpb::Entry& entry : m->message().entries()) sent += entry.data().size();
    c_.at(away_).hold_log = stall && sent > 0;
  };
  c_.at(away_).Start();
  c_.Tick(6);
  EXPECT_GE(sent, c_.config.catch_up_bytes / 2);
  EXPECT_LE(sent, c_.config.catch_up_bytes * 5 / 4);
  c_.at(away_).hold_log = stall = false;
  for (const std::string& key : keys)
    EXPECT_TRUE(c_.Until([&] { return c_.Stored(away_, key) == "last"; }));
  EXPECT_LT(sent, 4 * kEntries * kEntry * 21 / 20);
}

TEST_F(ReturnTest, EverybodyKnowsThatItIsBehind) {
  ReturnBehind();
  EXPECT_FALSE(c_.at(away_).store().caught_up());
  EXPECT_EQ(PendingPeers(), 1);
  ASSERT_EQ(View().lagging_size(), 1);
  EXPECT_EQ(View().lagging(0), away_);
  c_.at(leader_).hold_background = false;
  c_.Tick(6);
  EXPECT_TRUE(c_.at(away_).store().caught_up());
  EXPECT_EQ(PendingPeers(), 0);
  EXPECT_EQ(View().lagging_size() + View().unavailable_size(), 0);
}

TEST_F(ReturnTest, KnowsThatItIsBehindALeaderOfTheLastRelease) {
  c_.at(away_).Stop();
  Fill("z", 1, 3, 10);
  c_.Tick(20);
  bool slow = true;
  c_.rewrite = [&](raft_serverpb::RaftMessage* m) {
    if (m->to_peer().store_id() != away_ || !m->has_message()) return;
    if (m->message().msg_type() == eraftpb::MsgHeartbeat) m->mutable_message()->set_index(0);
    if (slow && m->message().entries_size() > 0) c_.at(away_).hold_log = true;
  };
  c_.at(away_).Start();
  c_.Tick(8);
  EXPECT_TRUE(PeerOn(away_).members().IsBehind());
  EXPECT_FALSE(c_.at(away_).store().caught_up());
  c_.at(away_).hold_log = slow = false;
  EXPECT_TRUE(c_.Until([&] { return c_.at(away_).store().caught_up(); }));
  EXPECT_EQ(c_.Stored(away_, "z"), "last");
}

TEST_F(ReturnTest, LeadsNoRegionWhileAnotherIsBehind) {
  const RegionId cold(c_.Split({"m"})[0].id());
  c_.Tick(5);
  ReturnBehind();
  const Peer& returned = *c_.at(away_).store().FindPeer(cold);
  ASSERT_FALSE(returned.members().IsBehind());
  pdpb::RegionHeartbeatResponse order;
  order.set_region_id(cold.value);
  *order.mutable_region_epoch() = returned.region().region_epoch();
  *order.mutable_transfer_leader()->mutable_peer() = returned.Self();
  const auto transfers = [&] {
    c_.at(leader_).store().OnPdOrder(order);
    c_.Tick(5);
    return returned.IsLeader();
  };
  EXPECT_FALSE(transfers());
  c_.at(leader_).hold_background = false;
  c_.Tick(20);
  EXPECT_TRUE(transfers());
}

TEST_F(ReturnTest, RefusesFollowerReadsAtOnce) {
  ReturnBehind();
  RequestHeader header = c_.Header(away_);
  header.replica_read = true;
  auto error = std::make_shared<std::string>();
  c_.at(away_).store().Read(header, c_.now,
                            [error](const ReadResult& r) { *error = r.error.message(); });
  EXPECT_NE(error->find("too far behind"), std::string::npos) << *error;
}

TEST_F(ReturnTest, LeadsOnlyOnceItHasAppliedItsLog) {
  c_.at(away_).hold_apply = true;
  Fill("z", 1, 1, 10);
  c_.Tick(22);
  EXPECT_EQ(PendingPeers(), 1);
  EXPECT_FALSE(PeerOn(leader_).transfer().Start(PeerOn(away_).id()).ok());
  c_.at(away_).hold_apply = false;
  c_.Tick(3);
  EXPECT_TRUE(PeerOn(leader_).transfer().Start(PeerOn(away_).id()).ok());
}

TEST_F(ReturnTest, ASleepingLeaderKnowsOfADeadStore) {
  c_.AllowHibernation();
  ASSERT_TRUE(c_.Until([&] { return PeerOn(leader_).asleep(); }));
  c_.Tick(50);
  EXPECT_EQ(View().lagging_size() + View().unavailable_size(), 0);
  c_.at(away_).Stop();
  c_.Tick(50);
  EXPECT_EQ(View().unavailable_size(), 1);
}

TEST_F(ReturnTest, IsReadyInTheEndIfItsRegionHasNoQuorum) {
  for (uint64_t store = 1; store <= 3; ++store) c_.at(store).Stop();
  c_.at(away_).Start();
  c_.Tick(20);
  EXPECT_FALSE(c_.at(away_).store().caught_up());
  EXPECT_TRUE(c_.Until([&] { return c_.at(away_).store().caught_up(); }));
}

TEST_F(ReturnTest, AColdRegionNeedsNoSnapshot) {
  c_.config.max_log_bytes = 4 << 20;
  const uint64_t cold = c_.Split({"m"})[0].id();
  c_.Tick(5);
  c_.at(away_).Stop();
  Fill("a", cold, 1, 10);
  for (int round = 0; round < 12; ++round) {
    Fill("z", 1, 10, 100'000);
    c_.Tick(31);
  }
  c_.at(away_).Start();
  ASSERT_TRUE(
      c_.Until([&] { return c_.Stored(away_, "a") == "last" && c_.Stored(away_, "z") == "last"; }));
  EXPECT_EQ(c_.at(leader_).snapshots_sent, 1);
}

TEST_F(ReturnTest, AColdRegionNeedsNoSnapshotAfterABurst) {
  c_.config.max_log_bytes = 4 << 20;
  const uint64_t cold = c_.Split({"m"})[0].id();
  c_.Tick(5);
  c_.at(away_).Stop();
  Fill("a", cold, 1, 10);
  Fill("z", 1, 120, 100'000);
  c_.Tick(100);
  c_.at(away_).Start();
  ASSERT_TRUE(
      c_.Until([&] { return c_.Stored(away_, "a") == "last" && c_.Stored(away_, "z") == "last"; }));
  EXPECT_EQ(c_.at(leader_).snapshots_sent, 1);
}

TEST_F(ReturnTest, TheLogIndexIsBoundedWhenEachRegionMissesLittle) {
  c_.config.max_log_entries = 200;
  const uint64_t cold = c_.Split({"m"})[0].id();
  c_.Tick(5);
  c_.at(away_).Stop();
  for (int round = 0; round < 15; ++round) {
    Fill("a", cold, 50, 1);
    Fill("z", 1, 5, 200'000);
    c_.Tick(31);
  }
  EXPECT_LT(c_.at(leader_).log().Stats().entries, 400U);
}

TEST_F(ReturnTest, WithAFullDiskItIsReadyAndNothingIsReadForIt) {
  c_.at(away_).Stop();
  Fill("z", 1, 3, 10);
  c_.Tick(20);
  c_.at(away_).Start();
  c_.at(away_).store().SetDiskUsage(DiskUsage::kAlreadyFull, /*room_to_reclaim=*/false);
  int rejections = 0;
  c_.Tick(10);
  c_.rewrite = [&](raft_serverpb::RaftMessage* m) { rejections += m->message().reject(); };
  c_.Tick(50);
  EXPECT_TRUE(c_.at(away_).store().caught_up());
  EXPECT_EQ(View().lagging_size(), 1);
  EXPECT_EQ(rejections, 0);
  c_.at(away_).store().SetDiskUsage(DiskUsage::kNormal, /*room_to_reclaim=*/false);
  EXPECT_TRUE(c_.Until([&] { return c_.Stored(away_, "z") == "last"; }));
}

TEST_F(ReturnTest, NoVoterThatTheQuorumNeedsIsRemovedOrDemoted) {
  ReturnBehind();
  EXPECT_EQ(c_.Change(eraftpb::RemoveNode, third_), "refused");
  c_.Tick(10);
  c_.at(leader_).hold_background = false;
  c_.Tick(5);
  c_.at(away_).Stop();
  c_.Tick();  // Too short for its silence to show.
  EXPECT_EQ(c_.Change(eraftpb::RemoveNode, third_), "refused");
  EXPECT_EQ(c_.Change(eraftpb::AddLearnerNode, third_), "refused");
  EXPECT_EQ(c_.Change(eraftpb::AddNode, 4), "refused");
  EXPECT_EQ(c_.Change(eraftpb::RemoveNode, away_), "");
  EXPECT_EQ(c_.Put("a", "1"), "");
}

TEST_F(ReturnTest, ALearnerWithoutDataIsNotPromoted) {
  c_.at(leader_).fail_snapshots = true;
  ASSERT_EQ(c_.Change(eraftpb::AddLearnerNode, 4), "");
  EXPECT_EQ(c_.Change(eraftpb::AddNode, 4), "refused");
  c_.Tick(10);
  c_.at(leader_).fail_snapshots = false;
  c_.Tick(10);
  EXPECT_EQ(c_.Change(eraftpb::AddNode, 4), "");
}

TEST_F(ReturnTest, ASleepingReplicaHearsOfItsRemovalDespiteLostMessages) {
  c_.AllowHibernation();
  ASSERT_TRUE(c_.Until([&] { return PeerOn(away_).asleep(); }));
  c_.drop = [&](const auto& m) { return m.to_peer().store_id() == away_ && m.region_id() == 1; };
  ASSERT_EQ(c_.Change(eraftpb::RemoveNode, away_), "");
  c_.Tick(10);
  c_.Heal();
  EXPECT_TRUE(c_.Until([&] { return c_.at(away_).store().region_count() == 0; }));
}

}  // namespace
}  // namespace tikv::server
