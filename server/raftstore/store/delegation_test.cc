// Snapshots that a follower sends within its zone.
#include <gtest/gtest.h>

#include "server/raftstore/testing/cluster.h"

namespace tikv::server {
namespace {

// Store 4 is empty, and shares its zone with one follower.
class Delegation : public testing::Test {
 protected:
  Delegation() {
    EXPECT_EQ(c_.Put("k", "v"), "");
    near_.zone = c_.at(4).zone = "west";
  }

  void AddReplica() {
    ASSERT_EQ(c_.Change(eraftpb::AddLearnerNode, 4), "");
    ASSERT_TRUE(c_.Until([&] { return c_.Stored(4, "k") == "v"; }));
    ASSERT_EQ(c_.Put("later", "v"), "");
    ASSERT_TRUE(c_.Until([&] { return c_.Stored(4, "later") == "v"; }));
    c_.Tick(100);
  }
  std::pair<int, int> SentByLeaderAndFollower() {
    return {leader_.snapshots_sent, near_.snapshots_sent};
  }

  TestCluster c_{4, 3};
  TestStore& leader_ = c_.at(c_.Leader());
  TestStore& near_ = c_.at(leader_.id().value % 3 + 1);
};

TEST_F(Delegation, AFollowerSendsOnceAlthoughMessagesAreLost) {
  c_.AllowHibernation();
  leader_.store().AllowSnapshotDelegation();
  c_.drop = [n = 0](const auto& m) mutable {
    return m.extra_msg().check_peers_size() > 0 && ++n % 3 == 1;
  };
  AddReplica();
  EXPECT_EQ(SentByLeaderAndFollower(), std::pair(0, 1));
  EXPECT_EQ(near_.store().awake_count(), 0U);
}

TEST_F(Delegation, WaitsForTheFormatGate) {
  AddReplica();
  EXPECT_EQ(SentByLeaderAndFollower(), std::pair(1, 0));
}

TEST_F(Delegation, ALeaderInThatZoneSendsItself) {
  leader_.store().AllowSnapshotDelegation();
  leader_.zone = "west";
  AddReplica();
  EXPECT_EQ(SentByLeaderAndFollower(), std::pair(1, 0));
}

TEST_F(Delegation, TheLeaderTakesOverFromAFollowerThatFails) {
  leader_.store().AllowSnapshotDelegation();
  near_.fail_snapshots = true;
  AddReplica();
  EXPECT_EQ(SentByLeaderAndFollower(), std::pair(1, SnapshotDelegation::kMaxAttempts));
}

TEST_F(Delegation, TheLeaderTakesOverFromAFollowerThatLags) {
  leader_.store().AllowSnapshotDelegation();
  near_.hold_apply = true;
  AddReplica();
  EXPECT_EQ(SentByLeaderAndFollower(), std::pair(1, 0));
}

}  // namespace
}  // namespace tikv::server
