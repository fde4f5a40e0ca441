#include <gtest/gtest.h>

#include "proto/errorpb.pb.h"
#include "server/raftstore/apply/snapshot_header.h"
#include "server/raftstore/testing/cluster.h"

namespace tikv::server {
namespace {

using raft_serverpb::RaftMessage;

// Region `left` has the key "a", and region 1 the key "z".  One store leads both.
class Merge : public testing::Test {
 protected:
  void SetUp() override {
    c.config.log_gc_threshold = 3;
    c.config.log_gc_count_limit = 5;
    c.config.leader_missing_check = std::chrono::seconds(3);
    ASSERT_EQ(c.Put("a", "left"), "");
    ASSERT_EQ(c.Put("z", "right"), "");
    left = c.Split({"m"}).front().id();
    leader = c.Leader(left);
    ASSERT_EQ(c.Leader(1), leader);
    follower = leader % 3 + 1;
    c.Tick(3);
  }

  Peer* Find(uint64_t store, uint64_t region) {
    return c.at(store).store().FindPeer(RegionId(region));
  }
  bool IsMergedOn(uint64_t store, uint64_t target = 1) {
    const Peer* peer = Find(store, target);
    return c.at(store).store().region_count() == 1 && peer != nullptr && peer->initialized() &&
           peer->region().start_key().empty() && peer->region().end_key().empty();
  }
  bool IsApartOn(uint64_t store) {
    return Find(store, left) != nullptr && Find(store, left)->merge() == nullptr &&
           Find(store, 1)->merge() == nullptr;
  }
  void ExpectMerged(uint64_t target = 1) {
    for (uint64_t store = 1; store <= 3; ++store) {
      ASSERT_TRUE(c.Until([&] { return IsMergedOn(store, target); })) << "store " << store;
      EXPECT_EQ(c.Stored(store, "a"), "left");
      EXPECT_EQ(c.Stored(store, "z"), "right");
      EXPECT_FALSE(c.at(store).log().Contains(target == 1 ? left : 1));
    }
    EXPECT_EQ(c.Put("b", "after", target), "");
  }
  void ExpectApart() {
    ASSERT_TRUE(c.Until([&] { return IsApartOn(1) && IsApartOn(2) && IsApartOn(3); }));
    EXPECT_EQ(c.Put("b", "after", left), "");
  }
  void Restart(uint64_t store) {
    c.at(store).Stop();
    c.at(store).Start();
  }
  // The follower votes for the merge, and is cut off at once.
  void MergeWithoutFollower() {
    c.drop = [this, voted = false](const RaftMessage& m) mutable {
      if (m.from_peer().store_id() != follower) return voted && m.to_peer().store_id() == follower;
      return std::exchange(voted, voted || m.has_extra_msg());
    };
    c.OrderMerge(left, 1);
    ASSERT_TRUE(c.Until([&] { return IsMergedOn(leader); }));
    ASSERT_NE(Find(follower, 1)->merge(), nullptr);
  }
  void TruncateLog() {
    for (int i = 0; i < 20; ++i) ASSERT_EQ(c.Put("y", "filler"), "");
    c.Tick(70);
    ASSERT_GT(c.at(leader).log().FirstIndex(1), c.at(follower).log().LastIndex(1) + 1);
  }

  TestCluster c{3, 3};
  uint64_t left = 0;
  uint64_t leader = 0;
  uint64_t follower = 0;
};

TEST_F(Merge, WaitsForNoTimerAndSurvivesARestart) {
  const RequestHeader old = c.Header(leader, left);
  c.OrderMerge(left, 1);
  c.Settle();
  EXPECT_TRUE(IsMergedOn(1) && IsMergedOn(2) && IsMergedOn(3));
  EXPECT_EQ(c.PutAt(leader, old, "a", "late"), RegionError::RegionNotFound(old.region).message());
  for (uint64_t store = 1; store <= 3; ++store) Restart(store);
  ExpectMerged();
}

TEST_F(Merge, WakesSleepingRegionsAndGoesLeft) {
  c.AllowHibernation();
  ASSERT_TRUE(c.Until([&] { return Find(leader, 1)->asleep() && Find(leader, left)->asleep(); }));
  c.Tick(50);
  c.OrderMerge(1, left);
  ExpectMerged(left);
  EXPECT_TRUE(c.Until([&] { return Find(leader, left)->asleep(); }));
}

TEST_F(Merge, DoesNotBeginWithASilentMember) {
  c.Isolate(follower);
  c.Tick(15);
  c.OrderMerge(left, 1);
  c.Settle();
  EXPECT_TRUE(IsApartOn(leader));
}

TEST_F(Merge, DoesNotBeginWhileAStoreIsStalled) {
  c.at(follower).hold_apply = true;
  ASSERT_EQ(c.Put("y", "stalls"), "");
  c.Tick(20);
  c.OrderMerge(left, 1);
  c.Settle();
  EXPECT_TRUE(IsApartOn(leader));
}

TEST_F(Merge, FreezesTheSourceAndRollsBackWithoutEveryVote) {
  c.OrderMerge(left, 1);
  c.Isolate(follower);
  c.Tick(3);
  const RequestHeader header = c.Header(leader, left);
  EXPECT_EQ(c.PutAt(leader, header, "a", "frozen"), RegionError::Merging(header.region).message());
  EXPECT_EQ(c.at(leader).delegates().Find(header, c.now), nullptr);
  bool refused = false;
  c.at(leader).store().Read(header, c.now, [&](const ReadResult& result) {
    refused = result.error && result.error.proto().has_proposal_in_merging_mode();
  });
  EXPECT_TRUE(refused);
  EXPECT_EQ(c.Put("y", "the target serves"), "");
  ASSERT_TRUE(c.Until([&] { return IsApartOn(leader); }));
  c.Heal();
  ExpectApart();
  c.OrderMerge(left, 1);  // Too soon.
  c.Settle();
  EXPECT_TRUE(IsApartOn(leader));
  c.Tick(150);
  c.OrderMerge(left, 1);
  ExpectMerged();
}

TEST_F(Merge, OfTwoRegionsIntoEachOtherRollsBack) {
  c.at(leader).hold_rounds = true;
  c.OrderMerge(left, 1);
  c.OrderMerge(1, left);
  c.at(leader).hold_rounds = false;
  ExpectApart();
  EXPECT_EQ(c.Header(leader).version, 4);
}

TEST_F(Merge, WaitsForTheLocksInMemoryOfBoth) {
  uint64_t draining = left;
  c.handover_check = [&](const RegionRange& range) { return range.id.value != draining; };
  c.OrderMerge(left, 1);
  c.Tick(2);
  EXPECT_TRUE(IsApartOn(leader));
  draining = 1;
  c.Tick(2);
  EXPECT_NE(Find(leader, 1)->merge(), nullptr);
  ExpectMerged();  // But not forever.
}

TEST_F(Merge, ALaggingStoreKeepsTheSourceForItsTarget) {
  MergeWithoutFollower();
  Restart(follower);
  c.Tick(100);  // PD says that the source is gone.
  EXPECT_NE(Find(follower, left), nullptr);
  c.drop = [](const RaftMessage& m) { return m.message().has_snapshot(); };
  ExpectMerged();
}

TEST_F(Merge, ALaggingStoreCatchesUpByASnapshot) {
  MergeWithoutFollower();
  TruncateLog();
  c.Heal();
  ExpectMerged();
}

TEST_F(Merge, ALaggingStoreCatchesUpAfterAnotherSplit) {
  MergeWithoutFollower();
  const uint64_t child = c.Split({"p"}).front().id();
  ASSERT_EQ(c.Put("a", "newer", child), "");
  TruncateLog();
  for (uint64_t store = 1; store <= 3; ++store) c.at(store).heartbeats.clear();  // PD is no help.
  c.Heal();
  EXPECT_TRUE(c.Until([&] { return c.Stored(follower, "a") == "newer"; }));
  EXPECT_EQ(Find(follower, left), nullptr);
}

TEST_F(Merge, ATargetThatLostItsSourceIsReplaced) {
  MergeWithoutFollower();
  RaftMessage offer = Find(leader, 1)->Envelope(Find(follower, 1)->Self());
  offer.mutable_message()->set_from(offer.from_peer().id());
  offer.mutable_message()->set_term(Find(leader, 1)->term());
  *offer.mutable_message()->mutable_snapshot() =
      EncodeSnapshotHeader(Find(leader, 1)->applier(), 0);
  EXPECT_FALSE(c.at(follower).store().MayTakeSnapshot(offer));
  ASSERT_TRUE(c.Until([&] { return Find(follower, left) == nullptr; }));
  c.Heal();  // The log comes instead of the snapshot.
  c.at(leader).Stop();
  c.Tick(80);
  EXPECT_EQ(c.Put("y", "it still counts for the quorum"), "");
  EXPECT_EQ(Find(follower, 1)->progress().merge_commit(), MergeCommit::kImpossible);
  c.at(leader).Start();
  ASSERT_TRUE(c.Until([&] { return Find(follower, 1) == nullptr; }));
  ASSERT_EQ(c.Change(eraftpb::AddNode, follower), "");
  ExpectMerged();
}

TEST_F(Merge, ARemovedReplicaFindsOutThatItsRegionIsGone) {
  c.at(follower).Stop();
  ASSERT_EQ(c.Change(eraftpb::RemoveNode, follower, left), "");
  ASSERT_EQ(c.Change(eraftpb::RemoveNode, follower, 1), "");
  c.OrderMerge(left, 1);
  ASSERT_TRUE(c.Until([&] { return IsMergedOn(leader); }));
  c.Isolate(follower);
  c.at(follower).Start();
  EXPECT_TRUE(c.Until([&] { return c.at(follower).store().region_count() == 0; }));
  EXPECT_EQ(c.Stored(follower, "a"), "-");
}

// The network fails after so many messages.  Then all stores restart, or the leader stays down.
class InterruptedMerge : public Merge, public testing::WithParamInterface<std::tuple<int, bool>> {};

TEST_P(InterruptedMerge, EndsTheSameWayOnEveryStore) {
  c.OrderMerge(left, 1);
  c.drop = [budget = std::get<0>(GetParam())](const RaftMessage&) mutable { return --budget < 0; };
  c.Settle();
  c.Heal();
  if (std::get<1>(GetParam())) {
    for (uint64_t store = 1; store <= 3; ++store) Restart(store);
    c.Tick(80);
  } else {
    c.at(leader).Stop();
    c.Tick(80);
    EXPECT_TRUE(IsMergedOn(follower) || IsApartOn(follower));
    c.at(leader).Start();
  }
  IsMergedOn(follower) ? ExpectMerged() : ExpectApart();
}

INSTANTIATE_TEST_SUITE_P(AtEachStep, InterruptedMerge,
                         testing::Combine(testing::Range(0, 36, 3), testing::Bool()));

}  // namespace
}  // namespace tikv::server
