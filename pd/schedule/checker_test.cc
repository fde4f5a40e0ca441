// What is done about missing, superfluous, dead and badly spread replicas.
#include "pd/schedule/checker.h"

#include <gtest/gtest.h>

#include "lib/base/memcomparable.h"
#include "pd/schedule/testing/world.h"

namespace tikv::pd {
namespace {

TEST_F(World, TheCheckerFillsUpReplicas) {
  Put(Region(1, {1}));
  for (int i = 0; i < 2; ++i) {
    auto op = checker_.Check(View(), regions_.ById(RegionId(1)));
    ASSERT_TRUE(op.has_value());
    EXPECT_EQ(op->desc, "make-up-replica");
    ASSERT_TRUE(controller_.Add(View(), *op).ok());
    EXPECT_FALSE(checker_.Check(View(), regions_.ById(RegionId(1))).has_value()) << "one at a time";
    Run(1);
  }
  EXPECT_EQ(StoresOf(1), (std::set<uint64_t>{1, 2, 3}));
  EXPECT_FALSE(checker_.Check(View(), regions_.ById(RegionId(1))).has_value());
}

TEST_F(World, TheCheckerEmptiesAnOfflineStore) {
  AddStore(4);
  Put(Region(1, {1, 2, 3}));
  ASSERT_TRUE(stores_.Remove(StoreId(1), false, 3).ok());
  auto op = checker_.Check(View(), regions_.ById(RegionId(1)));
  ASSERT_TRUE(op.has_value());
  EXPECT_EQ(op->desc, "replace-offline-replica");
  ASSERT_TRUE(controller_.Add(View(), *op).ok());
  Run(1);
  EXPECT_EQ(StoresOf(1), (std::set<uint64_t>{2, 3, 4}));
}

TEST_F(World, TheCheckerReplacesWhatIsDownForLong) {
  AddStore(4);
  auto r = Region(1, {1, 2, 3});
  auto& down = r->down_peers.emplace_back();
  *down.mutable_peer() = r->meta.peers(2);
  down.set_down_seconds(3600);
  Put(r);
  EXPECT_FALSE(checker_.Check(View(), regions_.ById(RegionId(1))).has_value())
      << "its store reports";
  now_ms_ += 3'600'000;
  for (uint64_t id : {1, 2, 4})
    stores_.FindMutable(StoreId(id))->meta.set_last_heartbeat(now_ms_ * 1'000'000);
  auto op = checker_.Check(View(), regions_.ById(RegionId(1)));
  ASSERT_TRUE(op.has_value());
  EXPECT_EQ(op->desc, "replace-down-replica");
}

TEST_F(World, TheSilenceOfAStoreIsEnoughToReplaceItsPeers) {
  for (uint64_t id : {4, 5}) AddStore(id);
  now_ms_ += 3'600'000;
  for (uint64_t id : {1, 2, 4}) {
    stores_.FindMutable(StoreId(id))->meta.set_last_heartbeat(now_ms_ * 1'000'000);
  }
  ClusterView view = View();
  const auto op = checker_.Check(view, Put(Region(1, {1, 2, 3})));
  ASSERT_TRUE(op.has_value());
  EXPECT_EQ(op->brief, "mv peer: store [3] to [4]");
  EXPECT_FALSE(checker_.Check(view, Put(Region(2, {3, 1, 2})))) << "no leader to tell";
  EXPECT_FALSE(checker_.Check(view, Put(Region(3, {1, 3, 5})))) << "no majority to agree";
  view.leader_since_ms = now_ms_ - 1'000;
  EXPECT_FALSE(checker_.Check(view, regions_.ById(RegionId(1)))) << "it may not have found us yet";
}

TEST_F(World, TheCheckerRemovesExtrasAndLeavesJointStates) {
  AddStore(4);
  Put(Region(1, {1, 2, 3, 4}));
  auto op = checker_.Check(View(), regions_.ById(RegionId(1)));
  ASSERT_TRUE(op.has_value());
  EXPECT_EQ(op->desc, "remove-extra-replica");
  auto joint = Region(2, {1, 2, 3});
  joint->meta.mutable_peers(1)->set_role(metapb::IncomingVoter);
  Put(joint);
  op = checker_.Check(View(), regions_.ById(RegionId(2)));
  ASSERT_TRUE(op.has_value());
  EXPECT_EQ(op->desc, "leave-joint-state");
  checker_.Pause("joint-state", now_ms_ + 1);
  EXPECT_FALSE(checker_.Check(View(), regions_.ById(RegionId(2))).has_value());
}

TEST_F(World, TheCheckerRemovesALearnerWhoseStoreIsGone) {
  auto r = Region(1, {1, 2, 3});
  auto* learner = r->meta.add_peers();
  learner->set_id(900);
  learner->set_store_id(99);
  learner->set_role(metapb::Learner);
  r->pending_peers.push_back(*learner);
  const ClusterView view = View();
  auto op = checker_.Check(view, Put(r));
  ASSERT_TRUE(op.has_value());
  EXPECT_EQ(op->desc, "remove-extra-learner");
}

TEST_F(World, ShrinkingKeepsTheVotersThatWork) {
  for (uint64_t id : {4, 5}) AddStore(id);
  Put(Region(1, {1, 2, 3, 4, 5}));
  now_ms_ += 60'000;
  for (uint64_t id : {1, 2, 3}) {
    stores_.FindMutable(StoreId(id))->meta.set_last_heartbeat(now_ms_ * 1'000'000);
    // By score they would go first.
    stores_.FindMutable(StoreId(id))->region_weight = 0.1;
  }
  const ClusterView view = View();
  OperatorBuilder sound(view, regions_.ById(RegionId(1)), "test");
  EXPECT_FALSE(sound.RemovePeerOn(StoreId(3)).Build(kOpRegion, "").ok())
      << "two of four would not be able to agree";
  OperatorBuilder admin(view, regions_.ById(RegionId(1)), "test");
  EXPECT_TRUE(admin.RemovePeerOn(StoreId(3)).Build(kOpAdmin, "").ok());
  for (int i = 0; i < 2; ++i) {
    auto op = checker_.Check(View(), regions_.ById(RegionId(1)));
    ASSERT_TRUE(op.has_value());
    ASSERT_TRUE(controller_.Add(View(), *op).ok());
    Run(1);
  }
  EXPECT_EQ(StoresOf(1), (std::set<uint64_t>{1, 2, 3}));
}

TEST_F(World, ReplicasSpreadOverZones) {
  ASSERT_TRUE(config_.Update({{"location-labels", "zone"}}).ok());
  AddStore(11, "z1");
  AddStore(12, "z1");
  AddStore(13, "z2");
  AddStore(14, "z3");
  Put(Region(1, {11, 12, 13}));
  auto op = checker_.Check(View(), regions_.ById(RegionId(1)));
  ASSERT_TRUE(op.has_value());
  ASSERT_TRUE(controller_.Add(View(), *op).ok());
  Run(1);
  auto after = StoresOf(1);
  EXPECT_EQ(after.size(), 3u);
  EXPECT_TRUE(after.contains(13));
  EXPECT_FALSE(after.contains(11) && after.contains(12));
}

// The parameter has the zones of four stores; "" is a missing label.
class SharedHostTest : public World,
                       public ::testing::WithParamInterface<std::vector<std::string>> {
 protected:
  void AddStoreOn(uint64_t id, const std::string& host) {
    metapb::StoreLabel* label = AddStore(id, GetParam()[id - 11])->meta.add_labels();
    label->set_key("host");
    label->set_value(host);
  }
};

TEST_P(SharedHostTest, AReplicaMovesOnceAStoreOnAFreeHostExists) {
  ASSERT_TRUE(config_.Update({{"location-labels", "zone,host"}}).ok());
  for (uint64_t id : {1, 2, 3}) stores_.Erase(StoreId(id));
  AddStoreOn(11, "a");
  AddStoreOn(12, "a");
  AddStoreOn(13, "b");
  Put(Region(1, {11, 12, 13}));
  EXPECT_FALSE(checker_.Check(View(), regions_.ById(RegionId(1))).has_value());
  AddStoreOn(14, "c");
  auto op = checker_.Check(View(), regions_.ById(RegionId(1)));
  ASSERT_TRUE(op.has_value());
  ASSERT_TRUE(controller_.Add(View(), *op).ok());
  Run(1);
  const std::set<uint64_t> after = StoresOf(1);
  EXPECT_EQ(after.size(), 3u);
  EXPECT_TRUE(after.contains(13) && after.contains(14));
  EXPECT_FALSE(checker_.Check(View(), regions_.ById(RegionId(1))).has_value());
}

INSTANTIATE_TEST_SUITE_P(Zones, SharedHostTest,
                         ::testing::ValuesIn(std::vector<std::vector<std::string>>{
                             {"", "", "", ""},
                             {"z1", "z1", "z1", "z1"},
                             {"z1", "z1", "z2", "z3"},
                             {"z1", "z1", "z2", "z2"},
                             {"z1", "z1", "z2", ""},
                             {"z1", "", "z1", "z1"}}));

TEST_F(World, AReplicaRatherStaysMissingThanSharesAnIsolatedZone) {
  ASSERT_TRUE(config_.Update({{"location-labels", "zone,host"}}).ok());
  ASSERT_TRUE(config_.Update({{"isolation-level", "zone"}}).ok());
  for (uint64_t id : {1, 2, 3}) stores_.Erase(StoreId(id));
  AddStore(11, "z1");
  AddStore(12, "z1");
  AddStore(13, "z2");
  Put(Region(1, {11, 13}));
  EXPECT_FALSE(checker_.Check(View(), regions_.ById(RegionId(1))).has_value());
  AddStore(14, "z3");
  auto op = checker_.Check(View(), regions_.ById(RegionId(1)));
  ASSERT_TRUE(op.has_value());
  ASSERT_TRUE(controller_.Add(View(), *op).ok());
  Run(1);
  EXPECT_EQ(StoresOf(1), (std::set<uint64_t>{11, 13, 14}));
}

TEST_F(World, RegionsAreSplitAtKeyspaceBoundsOnlyWithApiV2) {
  auto whole = Region(1, {1, 2, 3});
  whole->meta.clear_start_key();
  whole->meta.clear_end_key();
  const RegionPtr region = Put(whole);
  ClusterView view = View();
  EXPECT_FALSE(checker_.Check(view, region).has_value());
  const KeyspaceTable keyspaces;
  view.keyspaces = &keyspaces;
  const auto op = checker_.Check(view, region);
  ASSERT_TRUE(op.has_value());
  const auto bounds = KeyspaceBounds(0);
  EXPECT_EQ(std::get<SplitRegion>(op->steps.at(0)).keys,
            std::vector<std::string>(bounds.begin(), bounds.end()));
  EXPECT_FALSE(checker_.Check(view, Put(Region(2, {1, 2, 3}))).has_value());
}

TEST_F(World, AStoreThatRejectsLeadersGivesThemAwayAndGetsNone) {
  AddStore(4, "far");
  ASSERT_TRUE(config_.SetLabelProperty("reject-leader", "set", "zone", "far").ok());
  const auto op = checker_.Check(View(), Put(Region(1, {4, 2, 3})));
  ASSERT_TRUE(op.has_value());
  ASSERT_TRUE(controller_.Add(View(), *op).ok());
  Run(1);
  const RegionPtr region = regions_.ById(RegionId(1));
  EXPECT_NE(region->leader.store_id(), 4u);
  EXPECT_FALSE(checker_.Check(View(), region).has_value());
  EXPECT_FALSE(MoveLeader(View(), region, StoreId(4), "by hand", kOpAdmin).ok());
  // The only replica of a region cannot move there, since it would have to lead.
  for (const bool joint : {true, false}) {
    ASSERT_TRUE(config_.Update({{"enable-joint-consensus", joint}}).ok());
    EXPECT_FALSE(MovePeer(View(), Put(Region(2, {1})), StoreId(1), StoreId(4), "", kOpAdmin).ok());
  }
}

TEST_F(World, TheOnlyReplicaLeavesForAStoreThatMayLead) {
  AddStore(4, "far");
  Put(Region(2, {2}));
  Put(Region(3, {3}));
  ASSERT_TRUE(config_.Update({{"max-replicas", 1}}).ok());
  ASSERT_TRUE(config_.SetLabelProperty("reject-leader", "set", "zone", "far").ok());
  ASSERT_TRUE(stores_.Remove(StoreId(1), false, 1).ok());
  const auto op = checker_.Check(View(), Put(Region(1, {1})));
  ASSERT_TRUE(op.has_value());
  EXPECT_NE(std::get<AddLearner>(op->steps.at(0)).at.store, StoreId(4));
}

using LabelBoundsTest = World;

TEST_F(LabelBoundsTest, SplitsAtRuleBoundariesAfterRepairs) {
  labels_.Load({{"r", 0, {{"schedule", "deny"}}, {{"00001a", "00002"}}}});
  EXPECT_EQ(checker_.Check(View(), Put(Region(1, {1, 2})))->desc, "make-up-replica");
  const auto split = checker_.Check(View(), Put(Region(1, {1, 2, 3})));
  ASSERT_TRUE(split.has_value());
  EXPECT_EQ(std::get<SplitRegion>(split->steps[0]).keys, std::vector<std::string>{"00001a"});
  EXPECT_FALSE(checker_.Check(View(), Put(Region(2, {1, 2, 3}))).has_value());
}

TEST_F(LabelBoundsTest, DoesNotSplitBetweenTheVersionsOfAKey) {
  const std::string version = EncodeMemcomparable("00001a") + "version!";
  labels_.Load({{"r", 0, {{"schedule", "deny"}}, {{version, "00002"}}}});
  EXPECT_FALSE(checker_.Check(View(), Put(Region(1, {1, 2, 3}))).has_value());
}

}  // namespace
}  // namespace tikv::pd
