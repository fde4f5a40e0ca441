// Messages of whoever knows a store's port.
#include <gtest/gtest.h>

#include "lib/engine/write_batch.h"
#include "server/codec/keys.h"
#include "server/raftstore/testing/cluster.h"

namespace tikv::server {
namespace {

// What a stranger can say in the names of others, and must not be believed.
class Strangers : public testing::Test {
 protected:
  Strangers() {
    EXPECT_EQ(c_.Put("k", "v"), "");
    c_.Tick(3);
    victim_ = c_.Leader() % 3 + 1;
    region_ = Victim()->region();
  }
  Peer* Victim() { return c_.at(victim_).store().FindPeer(RegionId(1)); }
  // A message from the leader's replica to the victim's.
  raft_serverpb::RaftMessage Message(eraftpb::MessageType type) {
    raft_serverpb::RaftMessage m;
    m.set_region_id(1);
    for (const metapb::Peer& peer : region_.peers()) {
      if (peer.store_id() == victim_) *m.mutable_to_peer() = peer;
      if (peer.store_id() == c_.Leader()) *m.mutable_from_peer() = peer;
    }
    *m.mutable_region_epoch() = region_.region_epoch();
    m.mutable_message()->set_msg_type(type);
    m.mutable_message()->set_to(m.to_peer().id());
    m.mutable_message()->set_from(m.from_peer().id());
    m.mutable_message()->set_term(Victim()->term());
    return m;
  }
  void Tell(const raft_serverpb::RaftMessage& message) {
    c_.at(victim_).store().OnMessage(message, nullptr, c_.now);
    c_.Settle();
  }

  TestCluster c_{3, 3};
  uint64_t victim_ = 0;
  metapb::Region region_;
};

TEST_F(Strangers, CannotUseUpTheTerms) {
  const uint64_t term = Victim()->term();
  auto m = Message(eraftpb::MessageType::MsgHeartbeat);
  m.mutable_message()->set_term(UINT64_MAX);
  Tell(m);
  EXPECT_EQ(Victim()->term(), term);
}

TEST_F(Strangers, AreNoMembers) {
  const uint64_t term = Victim()->term();
  for (const auto type : {eraftpb::MessageType::MsgAppend, eraftpb::MessageType::MsgRequestVote}) {
    auto m = Message(type);
    m.mutable_from_peer()->set_id(999);
    m.mutable_message()->set_from(999);
    m.mutable_message()->set_term(term + 5);
    Tell(m);
    auto elsewhere = Message(type);
    elsewhere.mutable_from_peer()->set_store_id(77);
    elsewhere.mutable_message()->set_term(term + 5);
    Tell(elsewhere);
  }
  EXPECT_EQ(Victim()->term(), term);
}

TEST_F(Strangers, CannotEndAReplicaWithData) {
  auto m = Message(eraftpb::MessageType::MsgHeartbeat);
  m.set_is_tombstone(true);
  m.mutable_region_epoch()->set_conf_ver(region_.region_epoch().conf_ver() + 9);
  Tell(m);
  EXPECT_EQ(c_.at(victim_).store().region_count(), 1u);
  EXPECT_EQ(c_.Stored(victim_, "k"), "v");
  // Nor by naming another that is said to stand in its place.
  m.set_is_tombstone(false);
  m.mutable_to_peer()->set_id(999);
  m.mutable_message()->set_to(999);
  Tell(m);
  EXPECT_EQ(c_.Stored(victim_, "k"), "v");
}

TEST_F(Strangers, CannotFloodThePlacementDriverWithQuestions) {
  c_.at(victim_).hold_background = true;  // No answer comes.
  auto gone = Message(eraftpb::MessageType::MsgHeartbeat);
  gone.set_is_tombstone(true);
  gone.mutable_region_epoch()->set_conf_ver(region_.region_epoch().conf_ver() + 9);
  auto replaced = gone;
  replaced.set_is_tombstone(false);
  replaced.mutable_to_peer()->set_id(999);
  replaced.mutable_message()->set_to(999);
  for (int tick = 0; tick < 20; ++tick) {
    for (int i = 0; i < 100; ++i) {
      Tell(gone);
      Tell(replaced);
    }
    c_.Tick();
  }
  EXPECT_GE(c_.at(victim_).questions, 1);  // It may be true.
  EXPECT_LE(c_.at(victim_).questions, 2);
}

TEST_F(Strangers, CannotMakeReplicasOfRangesThatAreNone) {
  auto m = Message(eraftpb::MessageType::MsgRequestVote);
  m.set_region_id(4711);
  m.set_start_key("z");
  m.set_end_key("a");
  Tell(m);
  EXPECT_EQ(c_.at(victim_).store().region_count(), 1u);
}

// Reading it would stall the Raft thread with the engine.  Here it would end the matter.
TEST_F(Strangers, AHeartbeatForAnOccupiedRangeReadsNoTombstone) {
  engine::WriteBatch damage;
  damage.Put(engine::Cf::kRaft, RegionStateKey(RegionId(4711)), "\xff");
  ASSERT_TRUE(c_.at(victim_).engine().Write(&damage).ok());
  auto m = Message(eraftpb::MessageType::MsgHeartbeat);
  m.set_region_id(4711);
  m.set_start_key("m");
  Tell(m);
  c_.Tick(2);
  EXPECT_EQ(c_.at(victim_).questions, 1);
  EXPECT_EQ(c_.at(victim_).store().region_count(), 1u);
}

TEST(Newcomers, AreRefusedWhereATombstoneCannotBeRead) {
  TestCluster c(4, 3);
  engine::WriteBatch damage;
  damage.Put(engine::Cf::kRaft, RegionStateKey(RegionId(1)), "\xff");
  ASSERT_TRUE(c.at(4).engine().Write(&damage).ok());
  ASSERT_EQ(c.Change(eraftpb::AddLearnerNode, 4), "");
  c.Tick(10);
  EXPECT_EQ(c.at(4).store().region_count(), 0u);
}

// Its region was split off a moment ago, and no leader could tell the placement driver yet.
TEST(Newcomers, AReplicaOfAnUnheardOfRegionStaysWhileThereIsRoom) {
  TestCluster c(4, 3);
  c.config.leader_missing_check = std::chrono::milliseconds(2'000);
  const auto ask_for_vote = [&](uint64_t region) {
    raft_serverpb::RaftMessage m;
    m.set_region_id(region);
    m.mutable_region_epoch()->set_conf_ver(3);
    m.mutable_region_epoch()->set_version(2);
    m.mutable_from_peer()->set_id(10 * region + 1);
    m.mutable_from_peer()->set_store_id(1);
    m.mutable_to_peer()->set_id(10 * region + 4);
    m.mutable_to_peer()->set_store_id(4);
    m.mutable_message()->set_msg_type(eraftpb::MessageType::MsgRequestVote);
    m.mutable_message()->set_from(m.from_peer().id());
    m.mutable_message()->set_to(m.to_peer().id());
    m.mutable_message()->set_term(6);
    m.mutable_message()->set_index(6);
    m.mutable_message()->set_log_term(5);
    c.at(4).store().OnMessage(m, nullptr, c.now);
  };
  ask_for_vote(50);
  ASSERT_TRUE(c.Until([&] { return c.at(4).questions > 1; }));
  c.Settle();
  EXPECT_EQ(c.at(4).store().region_count(), 1u);
  // In a flood of such names, room counts for more.
  for (uint64_t region = 100; region < 2'200; ++region) ask_for_vote(region);
  EXPECT_EQ(c.at(4).store().region_count(), 2'101u);
  EXPECT_TRUE(c.Until([&] { return c.at(4).store().region_count() == 2'048; }));
}

}  // namespace
}  // namespace tikv::server
