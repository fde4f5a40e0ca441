// Leases among stores whose timing differs.
#include <gtest/gtest.h>

#include "server/raftstore/testing/cluster.h"

namespace tikv::server {
namespace {

class MixedTimingTest : public testing::Test {
 protected:
  Peer& PeerOn(uint64_t store) { return *c_.at(store).store().FindPeer(RegionId(1)); }
  void Restart(uint64_t store, int election_ticks) {
    c_.at(store).Stop();
    RaftStoreConfig& config = c_.at(store).own_config.emplace();
    config.election_ticks = election_ticks;
    config.lease = config.vote_delay() - std::chrono::milliseconds(5);
    c_.at(store).Start();
  }
  // Store 1 gets a lease of almost eight seconds.
  void LeadSlowly() {
    Restart(1, 80);
    const uint64_t leader = c_.Leader();
    c_.Tick(5);
    ASSERT_TRUE(PeerOn(leader).transfer().Start(PeerOn(1).id()).ok());
    c_.Tick(5);
    ASSERT_TRUE(PeerOn(1).IsEstablishedLeader());
  }
  void ExpectLeaseEndsFirst() {
    c_.Isolate(1);
    ASSERT_TRUE(c_.Until([&] { return PeerOn(2).IsLeader() || PeerOn(3).IsLeader(); }));
    EXPECT_FALSE(PeerOn(1).lease().IsValid(c_.now));
  }

  TestCluster c_{3, 3};
};

TEST_F(MixedTimingTest, TheLeaseFollowsFasterFollowers) {
  LeadSlowly();
  EXPECT_TRUE(PeerOn(1).lease().IsValid(c_.now));
  ExpectLeaseEndsFirst();
}

TEST_F(MixedTimingTest, APromiseOutlastsARestartWithFasterTimers) {
  Restart(2, 80);
  LeadSlowly();
  EXPECT_TRUE(PeerOn(1).lease().IsValid(c_.now + std::chrono::seconds(7)));
  Restart(2, 10);
  ExpectLeaseEndsFirst();
}

TEST_F(MixedTimingTest, FollowersOfTheLastReleaseGrantNone) {
  c_.rewrite = [](raft_serverpb::RaftMessage* m) {
    if (m->message().msg_type() == eraftpb::MsgHeartbeatResponse)
      m->mutable_message()->clear_log_term();
  };
  LeadSlowly();
  EXPECT_FALSE(PeerOn(1).lease().IsValid(c_.now));
}

// Such a leader acts as if its followers had its own timing.
TEST_F(MixedTimingTest, ALeaderOfTheLastReleaseGetsNone) {
  c_.rewrite = [](raft_serverpb::RaftMessage* m) {
    if (m->message().msg_type() == eraftpb::MsgHeartbeat) m->mutable_message()->clear_index();
    if (m->message().msg_type() == eraftpb::MsgHeartbeatResponse)
      m->mutable_message()->set_log_term(8000);
  };
  LeadSlowly();
  ExpectLeaseEndsFirst();
}

}  // namespace
}  // namespace tikv::server
