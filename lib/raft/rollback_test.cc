// Elections with replicas whose disks are older copies.
#include <gtest/gtest.h>

#include "lib/raft/testing/cluster.h"

namespace tikv::raft {
namespace {

// Only replicas 1 and 3 have acknowledged "a", and 3 has lost it.
void LoseOneOfTwoCopies(Cluster* c, bool is_told) {
  c->Elect(1);
  Replica& third = c->at(3);
  const ReplicaStorage copy = *third.storage;
  const uint64_t applied = third.applied_index;
  c->isolated() = {2};
  ASSERT_TRUE(c->node(1).Propose("a").ok());
  c->Settle();
  ASSERT_EQ(c->at(1).state, "a");
  c->Crash(3);
  *third.storage = copy;
  third.applied_index = applied;
  third.state = "";
  third.config.rolled_back = is_told;
  c->Restart(3);
}

TEST(Rollback, NoLeaderIsElectedWithoutTheLastCopy) {
  for (const bool is_told : {true, false}) {
    SCOPED_TRACE(is_told);
    Cluster c(3, 1);
    LoseOneOfTwoCopies(&c, is_told);
    c.filter = [](const eraftpb::Message& m) { return m.msg_type() == eraftpb::MsgAppend; };
    if (!is_told) c.TickAll(3);  // A heartbeat tells it.
    c.filter = nullptr;
    c.isolated() = {1};
    c.TickAll(100);
    EXPECT_FALSE(c.node(2).IsLeader() || c.node(3).IsLeader());

    c.isolated() = {};
    c.TickAll(100);
    EXPECT_EQ(c.at(2).state + c.at(3).state, "aa");
    c.isolated() = {1};
    c.TickAll(100);
    EXPECT_TRUE(c.node(2).IsLeader() || c.node(3).IsLeader()) << "its vote counts again";
  }
}

TEST(Rollback, OfAllReplicasEndsInAUnanimousElection) {
  Cluster c(3, 1);
  LoseOneOfTwoCopies(&c, /*is_told=*/true);
  for (const uint64_t id : {1, 2}) {
    c.Crash(id);
    c.at(id).config.rolled_back = true;
    c.Restart(id);
  }
  c.isolated() = {};
  c.TickAll(200);
  EXPECT_TRUE(c.node(1).IsLeader());
  for (const uint64_t id : {1, 2, 3}) {
    EXPECT_EQ(c.at(id).state, "a");
    EXPECT_FALSE(c.node(id).GetStatus().rolled_back);
  }
}

}  // namespace
}  // namespace tikv::raft
