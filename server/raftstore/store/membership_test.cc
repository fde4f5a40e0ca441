// Replicas that come and go: conf changes, snapshots, splits, tombstones.
#include <gtest/gtest.h>

#include "server/codec/keys.h"
#include "server/raftstore/testing/cluster.h"

namespace tikv::server {
namespace {

using eraftpb::ConfChangeType;

// Puts enough that the log before it is cut, so that newcomers need a snapshot.
void FillAndCutLog(TestCluster& c) {
  c.config.log_gc_threshold = 10;
  for (int i = 0; i < 30; ++i) ASSERT_EQ(c.Put(fmt::format("fill{:03}", i), "v"), "");
  c.Tick(70);
}

TEST(Membership, ANewcomerCatchesUpAndVotes) {
  TestCluster c(3, 1);
  EXPECT_EQ(c.Put("k", "v"), "");
  for (uint64_t s = 2; s <= 3; ++s) {
    EXPECT_EQ(c.Change(ConfChangeType::AddLearnerNode, s), "");
    ASSERT_TRUE(c.Until([&] { return c.Stored(s, "k") == "v"; }));
    EXPECT_EQ(c.Change(ConfChangeType::AddNode, s), "");
  }
  c.at(1).Stop();
  EXPECT_EQ(c.Put("k", "2"), "");
}

TEST(Membership, ANewcomerGetsASnapshot) {
  TestCluster c(2, 1);
  FillAndCutLog(c);
  EXPECT_EQ(c.Change(ConfChangeType::AddLearnerNode, 2), "");
  ASSERT_TRUE(c.Until([&] { return c.Stored(2, "fill029") == "v"; }));
  EXPECT_EQ(c.Put("k", "v"), "");
  ASSERT_TRUE(c.Until([&] { return c.Stored(2, "k") == "v"; }));
  c.at(2).Stop();
  c.at(2).Start();
  EXPECT_EQ(c.Put("k", "2"), "");
  ASSERT_TRUE(c.Until([&] { return c.Stored(2, "k") == "2"; }));
}

TEST(Membership, ALaggingReplicaIsReplacedBySnapshotWithoutItsOldData) {
  TestCluster c(3, 3);
  const uint64_t slow = c.Leader() % 3 + 1;
  EXPECT_EQ(c.Put("old", "1"), "");
  c.Tick(3);
  c.Isolate(slow);
  c.config.log_gc_count_limit = 15;
  WriteCommand command;
  command.Delete(engine::Cf::kDefault, "old");
  const uint64_t leader = c.Leader();
  c.at(leader).store().Write(c.Header(leader), std::move(command), [](WriteResult) {});
  c.Settle();
  FillAndCutLog(c);
  EXPECT_EQ(c.Stored(slow, "old"), "1");
  c.Heal();
  ASSERT_TRUE(c.Until([&] { return c.Stored(slow, "fill029") == "v"; }));
  EXPECT_EQ(c.Stored(slow, "old"), "-");
}

TEST(Membership, ACrashWhileASnapshotIsInstalledStartsOver) {
  TestCluster c(2, 1);
  FillAndCutLog(c);
  c.at(2).hold_background = true;
  EXPECT_EQ(c.Change(ConfChangeType::AddLearnerNode, 2), "");
  ASSERT_TRUE(c.Until([&] {
    Peer* peer = c.at(2).store().FindPeer(RegionId(1));
    return peer != nullptr && peer->installing();
  }));
  c.at(2).Stop();
  c.at(2).hold_background = false;
  c.at(2).Start();
  EXPECT_EQ(c.at(2).store().region_count(), 0u);
  ASSERT_TRUE(c.Until([&] { return c.Stored(2, "fill029") == "v"; }));
  EXPECT_EQ(c.Put("k", "v"), "");
  ASSERT_TRUE(c.Until([&] { return c.Stored(2, "k") == "v"; }));
}

TEST(Membership, AReplicaThatLostHalfASnapshotVotesOnlyForWhoHasIt) {
  TestCluster c(2, 1);
  FillAndCutLog(c);
  c.at(2).hold_background = true;
  EXPECT_EQ(c.Change(ConfChangeType::AddLearnerNode, 2), "");
  ASSERT_TRUE(c.Until([&] {
    return c.at(2).store().region_count() == 1 &&
           c.at(2).store().FindPeer(RegionId(1))->installing();
  }));
  const metapb::Peer self = c.at(2).store().FindPeer(RegionId(1))->Self();
  const raft::RawNode& leader = c.at(1).store().FindPeer(RegionId(1))->raft();
  const uint64_t term = leader.term(), last = leader.last_index();
  c.at(2).Stop();
  c.at(2).hold_background = false;
  c.at(2).Start();
  c.Isolate(2);

  const auto votes_for = [&](uint64_t index) {
    raft_serverpb::RaftMessage request;
    request.set_region_id(1);
    *request.mutable_to_peer() = self;
    request.mutable_from_peer()->set_id(103);
    request.mutable_from_peer()->set_store_id(3);
    eraftpb::Message* vote = request.mutable_message();
    vote->set_msg_type(eraftpb::MessageType::MsgRequestVote);
    vote->set_to(self.id());
    vote->set_from(103);
    vote->set_term(term + 2);
    vote->set_log_term(term);
    vote->set_index(index);
    for (int attempt = 0; attempt < 2; ++attempt) {  // It withholds all votes at first.
      c.at(2).store().OnMessage(request, nullptr, c.now);
      c.Tick(c.config.election_ticks + 1);
    }
    return c.at(2).log().GetHardState(1).vote == 103;
  };
  EXPECT_FALSE(votes_for(10));
  EXPECT_TRUE(votes_for(last));
}

TEST(Membership, ACrashWhileAnOldReplicaTakesASnapshotStartsOverUnderTheSameLeader) {
  TestCluster c(3, 3);
  EXPECT_EQ(c.Put("old", "1"), "");
  c.Tick(3);
  const uint64_t slow = c.Leader() % 3 + 1;
  c.Isolate(slow);
  c.config.log_gc_count_limit = 15;
  FillAndCutLog(c);
  c.at(slow).hold_background = true;
  c.Heal();
  ASSERT_TRUE(c.Until([&] { return c.at(slow).store().FindPeer(RegionId(1))->installing(); }));
  c.at(slow).Stop();
  c.at(slow).hold_background = false;
  c.at(slow).Start();
  ASSERT_TRUE(c.Until([&] { return c.Stored(slow, "fill029") == "v"; }));
  EXPECT_EQ(c.Put("k", "v"), "");
  ASSERT_TRUE(c.Until([&] { return c.Stored(slow, "k") == "v"; }));
}

// The raft thread of a store that waits for its disk finds both in its inbox.
TEST(Membership, EntriesThatComeWithASnapshotAreKept) {
  TestCluster c(2, 1);
  FillAndCutLog(c);
  c.drop = [&](const raft_serverpb::RaftMessage& message) {
    if (message.message().msg_type() == eraftpb::MessageType::MsgSnapshot) {
      c.at(2).hold_rounds = true;
    }
    return false;
  };
  EXPECT_EQ(c.Change(ConfChangeType::AddLearnerNode, 2), "");
  ASSERT_TRUE(c.Until([&] { return c.at(2).hold_rounds; }));
  EXPECT_EQ(c.Put("k", "v"), "");
  // An answer that was on its way when the snapshot arrived lets the leader go on.
  Peer* leader = c.at(1).store().FindPeer(RegionId(1));
  raft_serverpb::RaftMessage answer;
  answer.set_region_id(1);
  *answer.mutable_to_peer() = leader->Self();
  *answer.mutable_from_peer() = *FindPeerOnStore(leader->region(), 2);
  answer.mutable_message()->set_msg_type(eraftpb::MessageType::MsgHeartbeatResponse);
  answer.mutable_message()->set_from(answer.from_peer().id());
  answer.mutable_message()->set_to(leader->id().value);
  answer.mutable_message()->set_term(leader->term());
  c.at(1).store().OnMessage(answer, nullptr, c.now);
  c.Settle();
  c.Heal();
  c.at(2).hold_rounds = false;
  ASSERT_TRUE(c.Until([&] { return c.Stored(2, "k") == "v"; }));
  EXPECT_EQ(c.at(2).log().LastIndex(1), c.at(1).log().LastIndex(1));
  c.at(2).Stop();
  c.at(2).Start();
  EXPECT_EQ(c.Put("k", "2"), "");
  ASSERT_TRUE(c.Until([&] { return c.Stored(2, "k") == "2"; }));
}

TEST(Membership, AMemberThatMissedARemovalIsNotSentAwayByTheRemoved) {
  TestCluster c(3, 3);
  EXPECT_EQ(c.Put("k", "v"), "");
  c.Tick(3);
  const uint64_t leader = c.Leader();
  const uint64_t gone = leader % 3 + 1;
  const uint64_t slow = gone % 3 + 1;
  c.drop = [slow](const auto& m) {
    return m.to_peer().store_id() == slow && m.message().msg_type() == eraftpb::MsgAppend;
  };
  EXPECT_EQ(c.Change(ConfChangeType::RemoveNode, gone), "");
  ASSERT_TRUE(c.Until([&] { return c.at(gone).store().region_count() == 0; }));
  c.Isolate(leader);  // The slow one asks the removed one, which it knows as a member, for a vote.
  c.Tick(50);
  EXPECT_EQ(c.at(slow).store().region_count(), 1u);
  c.Heal();
  EXPECT_EQ(c.Put("k", "2"), "");
  ASSERT_TRUE(c.Until([&] { return c.Stored(slow, "k") == "2"; }));
}

TEST(Membership, ARemovedReplicaLeavesNothing) {
  TestCluster c(3, 3);
  EXPECT_EQ(c.Put("k", "v"), "");
  const uint64_t gone = c.Leader() % 3 + 1;
  EXPECT_EQ(c.Change(ConfChangeType::RemoveNode, gone), "");
  ASSERT_TRUE(c.Until([&] { return c.at(gone).store().region_count() == 0; }));
  EXPECT_EQ(c.Stored(gone, "k"), "-");
  c.at(gone).Stop();
  c.at(gone).Start();
  EXPECT_EQ(c.at(gone).store().region_count(), 0u);
  // Back as another replica.
  EXPECT_EQ(c.Change(ConfChangeType::AddNode, gone), "");
  ASSERT_TRUE(c.Until([&] { return c.Stored(gone, "k") == "v"; }));
}

TEST(Membership, AReplicaRemovedWhileAwayIsToldAndGoes) {
  TestCluster c(3, 3);
  EXPECT_EQ(c.Put("k", "v"), "");
  c.Tick(3);
  const uint64_t gone = c.Leader() % 3 + 1;
  c.Isolate(gone);
  EXPECT_EQ(c.Change(ConfChangeType::RemoveNode, gone), "");
  EXPECT_EQ(c.at(gone).store().region_count(), 1u);
  c.Heal();
  ASSERT_TRUE(c.Until([&] { return c.at(gone).store().region_count() == 0; }));
  EXPECT_EQ(c.Stored(gone, "k"), "-");
}

TEST(Membership, AReplicaReplacedWhileAwayMakesRoomForTheNewOne) {
  TestCluster c(3, 3);
  EXPECT_EQ(c.Put("k", "old"), "");
  c.Tick(3);
  const uint64_t away = c.Leader() % 3 + 1;
  const uint64_t old = c.at(away).store().FindPeer(RegionId(1))->id().value;
  c.Isolate(away);
  EXPECT_EQ(c.Change(ConfChangeType::RemoveNode, away), "");
  EXPECT_EQ(c.Change(ConfChangeType::AddNode, away), "");
  EXPECT_EQ(c.Put("k", "new"), "");
  c.Heal();
  ASSERT_TRUE(c.Until([&] { return c.Stored(away, "k") == "new"; }));
  EXPECT_GT(c.at(away).store().FindPeer(RegionId(1))->id().value, old);
}

// A learner never stands for election and so never asks why nobody speaks to it.
TEST(Membership, ALearnerReplacedWhileAwayMakesRoomForTheNewOne) {
  TestCluster c(4, 3);
  EXPECT_EQ(c.Put("k", "old"), "");
  EXPECT_EQ(c.Change(ConfChangeType::AddLearnerNode, 4), "");
  ASSERT_TRUE(c.Until([&] { return c.Stored(4, "k") == "old"; }));
  const uint64_t old = c.at(4).store().FindPeer(RegionId(1))->id().value;
  c.Isolate(4);
  EXPECT_EQ(c.Change(ConfChangeType::RemoveNode, 4), "");
  EXPECT_EQ(c.Change(ConfChangeType::AddNode, 4), "");
  EXPECT_EQ(c.Put("k", "new"), "");
  c.Heal();
  ASSERT_TRUE(c.Until([&] { return c.Stored(4, "k") == "new"; }));
  EXPECT_GT(c.at(4).store().FindPeer(RegionId(1))->id().value, old);
}

TEST(Membership, ALearnerRemovedWhileAwayGoesWhenNobodySpeaksToIt) {
  TestCluster c(4, 3);
  c.config.leader_missing_check = std::chrono::milliseconds(2'000);
  EXPECT_EQ(c.Change(ConfChangeType::AddLearnerNode, 4), "");
  ASSERT_TRUE(c.Until([&] { return c.at(4).store().region_count() == 1; }));
  c.Tick(5);
  c.Isolate(4);
  EXPECT_EQ(c.Change(ConfChangeType::RemoveNode, 4), "");
  c.Heal();
  EXPECT_TRUE(c.Until([&] { return c.at(4).store().region_count() == 0; }));
}

// A replica that is destroyed never comes back, and its leader would wait for it for ever.
TEST(Membership, ANewReplicaOutlivesAnOldAnswerOfThePlacementDriver) {
  TestCluster c(4, 3);
  c.config.leader_missing_check = std::chrono::milliseconds(2'000);
  ASSERT_EQ(c.Put("k", "v"), "");
  c.Tick(5);
  const uint64_t leader = c.Leader();
  const pdpb::RegionHeartbeatRequest old = c.at(leader).heartbeats.at(1);
  c.drop = [](const auto& m) {
    return m.to_peer().store_id() == 4 && m.message().msg_type() != eraftpb::MsgHeartbeat;
  };
  ASSERT_EQ(c.Change(ConfChangeType::AddLearnerNode, 4), "");
  ASSERT_TRUE(c.Until([&] { return c.at(4).store().FindPeer(RegionId(1)) != nullptr; }));
  c.Isolate(4);
  c.at(4).hold_background = true;
  ASSERT_TRUE(c.Until([&] { return c.at(4).questions > 0; }));
  for (uint64_t store = 1; store <= 3; ++store) c.at(store).heartbeats = {{1, old}};
  c.at(4).hold_background = false;
  c.Settle();
  EXPECT_NE(c.at(4).store().FindPeer(RegionId(1)), nullptr);
  c.Heal();
  EXPECT_TRUE(c.Until([&] { return c.Stored(4, "k") == "v"; }));
}

TEST(Split, ChildrenServeAtOnceAndOldHeadersMiss) {
  TestCluster c(3, 3);
  EXPECT_EQ(c.Put("a", "1"), "");
  EXPECT_EQ(c.Put("x", "2"), "");
  const uint64_t leader = c.Leader();
  const RequestHeader old = c.Header(leader);
  const auto regions = c.Split({"m", "f"});
  ASSERT_EQ(regions.size(), 3u);
  EXPECT_EQ(regions[2].id(), 1u);
  EXPECT_EQ(c.at(leader).delegates().Find(old, c.now), nullptr);
  EXPECT_NE(c.PutAt(leader, old, "x", "3").find("epoch not match"), std::string::npos);
  for (const auto& region : regions) EXPECT_EQ(c.Leader(region.id()), leader);
  EXPECT_EQ(c.Put("a", "4", regions[0].id()), "");
  EXPECT_NE(c.Put("z", "5", regions[0].id()).find("is not in region"), std::string::npos);
  const auto around =
      c.at(leader).regions().Around(c.at(leader).store().FindPeer(RegionId(1))->region(), 1);
  EXPECT_EQ(around.size(), 3u);
  c.Tick(3);
  for (uint64_t s = 1; s <= 3; ++s) EXPECT_EQ(c.Stored(s, "a"), "4");
  for (uint64_t s = 1; s <= 3; ++s) c.at(s).Stop();
  for (uint64_t s = 1; s <= 3; ++s) c.at(s).Start();
  EXPECT_EQ(c.Put("a", "6", regions[0].id()), "");
  EXPECT_EQ(c.Put("x", "7"), "");
}

TEST(Split, ASlowFollowerSplitsLaterAndJoinsTheChild) {
  TestCluster c(3, 3);
  c.Tick(5);
  const uint64_t slow = c.Leader() % 3 + 1;
  c.Isolate(slow);
  const auto regions = c.Split({"m"});
  ASSERT_EQ(regions.size(), 2u);
  EXPECT_EQ(c.Put("a", "1", regions[0].id()), "");
  EXPECT_EQ(c.at(slow).store().region_count(), 1u);
  c.Heal();
  ASSERT_TRUE(c.Until([&] { return c.Stored(slow, "a") == "1"; }));
  EXPECT_EQ(c.at(slow).store().region_count(), 2u);
}

TEST(Split, AChildThatComesLateKnowsItsLeaderBeforeAnyHeartbeat) {
  TestCluster c(3, 3);
  const uint64_t leader = c.Leader();
  const uint64_t slow = leader % 3 + 1;
  c.at(slow).hold_rounds = true;
  const auto regions = c.Split({"m"});
  ASSERT_EQ(regions.size(), 2u);
  const RegionId child(regions[0].id());
  ASSERT_TRUE(c.at(leader).store().FindPeer(child)->IsLeader());
  ASSERT_EQ(c.at(slow).store().FindPeer(child), nullptr);
  c.at(slow).hold_rounds = false;
  c.Settle();  // No time passes.
  ASSERT_NE(c.at(slow).store().FindPeer(child), nullptr);
  EXPECT_EQ(c.at(slow).store().FindPeer(child)->raft().leader(),
            c.at(leader).store().FindPeer(child)->id().value);
  EXPECT_EQ(c.at(slow).store().FindPeer(child)->raft().commit(),
            c.at(leader).store().FindPeer(child)->raft().commit());
}

TEST(Split, AFollowerThatMissedTheSplitGetsSnapshotsOfBoth) {
  TestCluster c(3, 3);
  EXPECT_EQ(c.Put("b", "1"), "");
  c.Tick(5);
  const uint64_t slow = c.Leader() % 3 + 1;
  c.Isolate(slow);
  c.config.log_gc_count_limit = 15;
  const auto regions = c.Split({"c"});
  ASSERT_EQ(regions.size(), 2u);
  FillAndCutLog(c);
  EXPECT_EQ(c.Put("a", "1", regions[0].id()), "");
  c.Heal();
  ASSERT_TRUE(c.Until([&] { return c.Stored(slow, "fill029") == "v"; }));
  ASSERT_TRUE(c.Until([&] { return c.Stored(slow, "a") == "1"; }));
  EXPECT_EQ(c.Stored(slow, "b"), "1");
  EXPECT_EQ(c.at(slow).store().region_count(), 2u);
}

TEST(Split, BySizeOnceTheRegionHasGrown) {
  TestCluster c(1, 1);
  c.config.region_split_bytes = 20'000;
  c.config.region_max_bytes = 30'000;
  for (int i = 0; i < 60; ++i) {
    ASSERT_EQ(c.Put(fmt::format("k{:03}", i), std::string(1000, 'v'),
                    c.at(1).store().Regions().front().value),
              "");
  }
  ASSERT_TRUE(c.Until([&] { return c.at(1).store().region_count() > 1; }));
}

TEST(Heartbeat, SaysWhoLeadsAndWhoIsBehind) {
  TestCluster c(2, 1);
  FillAndCutLog(c);
  c.at(2).hold_background = true;
  EXPECT_EQ(c.Change(ConfChangeType::AddLearnerNode, 2), "");
  const auto& heartbeat = c.at(1).heartbeats[1];
  EXPECT_EQ(heartbeat.leader().store_id(), 1u);
  EXPECT_EQ(heartbeat.region().peers_size(), 2);
  ASSERT_EQ(heartbeat.pending_peers_size(), 1);
  EXPECT_EQ(heartbeat.pending_peers(0).store_id(), 2u);
  c.at(2).hold_background = false;
  EXPECT_TRUE(c.Until([&] { return c.at(1).heartbeats[1].pending_peers_size() == 0; }));
}

// An old one may hold data that is deleted by now, and too large for the recipient's disk.
TEST(Snapshots, OneThatFailsIsTakenAnew) {
  TestCluster c(4, 3);
  const uint64_t leader = c.Leader();
  uint64_t offered = 0;
  c.drop = [&](const raft_serverpb::RaftMessage& m) {
    if (m.message().msg_type() != eraftpb::MsgSnapshot) return false;
    offered = m.message().snapshot().metadata().index();
    return true;
  };
  ASSERT_EQ(c.Change(eraftpb::AddLearnerNode, 4), "");
  ASSERT_TRUE(c.Until([&] { return offered != 0; }));
  ASSERT_EQ(c.Put("k", "v"), "");
  EXPECT_TRUE(c.Until([&] { return offered == c.at(leader).log().LastIndex(1); }));
}

TEST(Snapshots, AMemberThatTakesNoneDoesNotStarveAnother) {
  TestCluster c(5, 3);
  c.Leader();
  c.at(4).store().SetDiskUsage(DiskUsage::kAlreadyFull, /*room_to_reclaim=*/false);
  ASSERT_EQ(c.Change(eraftpb::AddLearnerNode, 4), "");
  c.Tick(10);
  ASSERT_EQ(c.Change(eraftpb::AddLearnerNode, 5), "");
  EXPECT_TRUE(c.Until([&] { return c.Put("k", "v").empty() && c.Stored(5, "k") == "v"; }));
  EXPECT_EQ(c.Stored(4, "k"), "-");
}

TEST(Snapshots, OneWhosePlaceIsTakenIsNotWanted) {
  TestCluster c(1, 1);
  c.Leader();
  raft_serverpb::RaftMessage message;
  raft_serverpb::RaftSnapshotData data;
  data.mutable_region()->set_id(77);
  data.mutable_region()->set_start_key("a");
  data.mutable_region()->set_end_key("b");
  message.set_region_id(77);
  message.mutable_to_peer()->set_id(770);
  message.mutable_message()->mutable_snapshot()->set_data(data.SerializeAsString());
  EXPECT_FALSE(c.at(1).store().MayTakeSnapshot(message));
  data.mutable_region()->set_id(1);
  message.mutable_message()->mutable_snapshot()->set_data(data.SerializeAsString());
  EXPECT_TRUE(c.at(1).store().MayTakeSnapshot(message));
}

}  // namespace
}  // namespace tikv::server
