// What a start finds after crashes.
#include "server/raftstore/store/recovery.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/engine/mem/mem_engine.h"
#include "server/codec/keys.h"
#include "server/raftstore/pipeline/records.h"
#include "server/raftstore/testing/cluster.h"

namespace tikv::server {
namespace {

TEST(Recovery, DataOfNoRegionIsRemoved) {
  TestCluster c(2, 1);
  ASSERT_EQ(c.Put("mine", "v"), "");
  c.at(2).Stop();
  engine::WriteBatch batch;
  batch.Put(engine::Cf::kDefault, DataKey("stray"), "v");
  ASSERT_TRUE(c.at(2).engine().Write(&batch).ok());
  c.at(2).Start();
  EXPECT_EQ(c.Stored(2, "stray"), "-");
  c.at(1).Stop();
  c.at(1).Start();
  EXPECT_EQ(c.Stored(1, "mine"), "v");
}

TEST(Recovery, ATombstoneFinishesTheLog) {
  TestCluster c(3, 3);
  ASSERT_EQ(c.Put("k", "v"), "");
  const uint64_t gone = c.Leader() % 3 + 1;
  const metapb::Region region = c.at(gone).store().FindPeer(RegionId(1))->region();
  c.at(gone).Stop();
  engine::WriteBatch batch;
  Applier::SaveRegion(region, raft_serverpb::PeerState::Tombstone, &batch);
  ASSERT_TRUE(c.at(gone).engine().Write(&batch).ok());
  c.at(gone).Start();
  EXPECT_EQ(c.at(gone).store().region_count(), 0u);
  EXPECT_FALSE(c.at(gone).log().Contains(1));
  // And it does not come back: its leader's messages are for the dead.
  c.Tick(20);
  EXPECT_EQ(c.at(gone).store().region_count(), 0u);
}

TEST(Recovery, AReplicaThatAppliedItsRemovalIsDestroyed) {
  TestCluster c(3, 3);
  ASSERT_EQ(c.Put("k", "v"), "");
  const uint64_t gone = c.Leader() % 3 + 1;
  metapb::Region region = c.at(gone).store().FindPeer(RegionId(1))->region();
  c.at(gone).Stop();
  auto* peers = region.mutable_peers();
  peers->erase(std::remove_if(peers->begin(), peers->end(),
                              [&](const metapb::Peer& p) { return p.store_id() == gone; }),
               peers->end());
  engine::WriteBatch batch;
  Applier::SaveRegion(region, raft_serverpb::PeerState::Normal, &batch);
  ASSERT_TRUE(c.at(gone).engine().Write(&batch).ok());
  c.at(gone).Start();
  EXPECT_EQ(c.at(gone).store().region_count(), 0u);
  EXPECT_FALSE(c.at(gone).log().Contains(1));
  EXPECT_EQ(c.Stored(gone, "k"), "-") << "its data goes too";
  EXPECT_EQ(ReadRegionState(c.at(gone).engine(), RegionId(1))->state(),
            raft_serverpb::PeerState::Tombstone);
}

TEST(Recovery, EntriesTakeTheCommitIndexToDisk) {
  TestCluster c(3, 3);
  ASSERT_EQ(c.Put("k", "1"), "");
  c.Tick(30);  // What is committed is known to all by now, told alone.
  std::map<uint64_t, uint64_t> committed;
  for (uint64_t s = 1; s <= 3; ++s) committed[s] = c.at(s).log().LastIndex(1);
  ASSERT_EQ(c.Put("k", "2"), "");
  for (uint64_t s = 1; s <= 3; ++s) {
    EXPECT_GE(c.at(s).log().GetHardState(1).commit, committed[s]) << "store " << s;
  }
}

TEST(Recovery, TheEngineMayBeBehindTheLog) {
  TestCluster c(1, 1);
  for (int i = 0; i < 5; ++i) ASSERT_EQ(c.Put("k" + std::to_string(i), "v"), "");
  c.at(1).Stop();
  // As if the last batches had never reached the disk.
  engine::WriteBatch batch;
  auto state = *ReadApplyState(c.at(1).engine(), RegionId(1));
  state.applied -= 2;
  Applier::SaveApplyState(1, state, &batch);
  batch.Delete(engine::Cf::kDefault, DataKey("k3"));
  batch.Delete(engine::Cf::kDefault, DataKey("k4"));
  ASSERT_TRUE(c.at(1).engine().Write(&batch).ok());
  c.at(1).Start();
  c.Settle();
  EXPECT_EQ(c.Stored(1, "k3"), "v");
  EXPECT_EQ(c.Stored(1, "k4"), "v");
}

TEST(Recovery, AChildWhoseSplitTheEngineLostWaitsForItsParent) {
  TestCluster c(3, 3);
  ASSERT_EQ(c.Put("a", "1"), "");
  const uint64_t store = c.Leader() % 3 + 1;
  const metapb::Region before = c.at(store).store().FindPeer(RegionId(1))->region();
  const uint64_t child = c.Split({"m"})[0].id();
  ASSERT_EQ(c.Put("a", "2", child), "");
  c.Tick(5);
  c.at(store).Stop();
  engine::WriteBatch batch;
  Applier::SaveRegion(before, raft_serverpb::PeerState::Normal, &batch);
  Applier::SaveApplyState(1, kInitialApplyState, &batch);
  batch.Delete(engine::Cf::kRaft, RegionStateKey(RegionId(child)));
  batch.Delete(engine::Cf::kRaft, ApplyStateKey(RegionId(child)));
  ASSERT_TRUE(c.at(store).engine().Write(&batch).ok());
  c.at(store).hold_rounds = true;  // The child's leader is heard before the parent is applied.
  c.at(store).Start();
  c.Tick(3);
  EXPECT_EQ(c.at(store).store().region_count(), 1u);
  c.at(store).hold_rounds = false;
  ASSERT_TRUE(c.Until([&] { return c.at(store).store().region_count() == 2; }));
  ASSERT_EQ(c.Put("a", "3", child), "");
  ASSERT_TRUE(c.Until([&] { return c.Stored(store, "a") == "3"; }));
}

// The parent is past the split already: nothing makes the child again, and no message may try.
TEST(Recovery, AChildThatLostItsRegionIsNotMadeByMessages) {
  TestCluster c(3, 3);
  ASSERT_EQ(c.Put("a", "1"), "");
  const uint64_t store = c.Leader() % 3 + 1;
  const uint64_t child = c.Split({"m"})[0].id();
  ASSERT_EQ(c.Put("a", "2", child), "");
  c.Tick(5);
  c.at(store).Stop();
  engine::WriteBatch batch;
  batch.Delete(engine::Cf::kRaft, RegionStateKey(RegionId(child)));
  batch.Delete(engine::Cf::kRaft, ApplyStateKey(RegionId(child)));
  ASSERT_TRUE(c.at(store).engine().Write(&batch).ok());
  c.at(store).Start();
  // Without a leader the third replica asks for votes, which may start replicas.
  c.Isolate(c.Leader(child));
  c.Tick(50);
  c.Heal();
  ASSERT_EQ(c.Put("a", "3", child), "");
  c.Tick(5);
  EXPECT_EQ(c.at(store).store().region_count(), 1u);
  EXPECT_GT(c.at(store).log().LastIndex(child), 0u);
}

// How a store starts on what the first one has written.
absl::Status StartAgain(TestCluster* c) {
  NullObserver observer;
  const PipelineContext context{
      .store = StoreId(1), .engine = &c->at(1).engine(), .log = &c->at(1).log()};
  return RecoverReplicas(context, &observer).status();
}

// Its log would be taken for that of a split's child, and the replica never be created again.
TEST(Recovery, AnEngineThatLostASnapshotIsRefused) {
  TestCluster c(2, 1);
  ASSERT_EQ(c.Put("k", "v"), "");
  ASSERT_EQ(c.Change(eraftpb::AddLearnerNode, 2), "");
  ASSERT_TRUE(c.Until([&] { return c.Stored(2, "k") == "v"; }));
  const auto blank = engine::NewMemEngine(&c.fs);
  NullObserver observer;
  const PipelineContext context{.store = StoreId(2), .engine = blank.get(), .log = &c.at(2).log()};
  EXPECT_TRUE(absl::IsDataLoss(RecoverReplicas(context, &observer).status()));
}

TEST(Recovery, ALostLogIsRefused) {
  TestCluster c(1, 1);
  ASSERT_EQ(c.Put("k", "v"), "");
  raftlog::LogBatch batch;
  batch.RemoveGroup(1);
  ASSERT_TRUE(c.at(1).log().Append(&batch, true).ok());
  EXPECT_TRUE(absl::IsDataLoss(StartAgain(&c)));
}

TEST(Recovery, AnEngineThatWentBackIsRefused) {
  TestCluster c(1, 1);
  c.Split({"m"});
  ASSERT_EQ(c.Put("z", "v"), "");
  ASSERT_EQ(StartAgain(&c), absl::OkStatus());
  engine::WriteBatch batch;
  batch.Delete(engine::Cf::kRaft, kMilestoneKey);
  ASSERT_TRUE(c.at(1).engine().Write(&batch).ok());
  EXPECT_THAT(std::string(StartAgain(&c).message()), testing::HasSubstr("lost synced data"));
}

TEST(Recovery, ARegionOlderThanItsLogIsRefused) {
  TestCluster c(1, 1);
  ASSERT_EQ(c.Put("k", "v"), "");
  raftlog::LogBatch batch;
  const uint64_t last = c.at(1).log().LastIndex(1);
  batch.CompactTo(1, last + 10, *c.at(1).log().Term(1, last));
  ASSERT_TRUE(c.at(1).log().Append(&batch, true).ok());
  EXPECT_THAT(std::string(StartAgain(&c).message()), testing::HasSubstr("lost synced data"));
}

}  // namespace
}  // namespace tikv::server
