#include "pd/schedule/scatter.h"

#include "pd/schedule/testing/world.h"

namespace tikv::pd {
namespace {

class ScatterTest : public World {
 protected:
  using Counts = std::map<uint64_t, int>;

  absl::StatusOr<bool> Scatter(const RegionPtr& region, const ScatterOptions& options = {}) {
    return scatterer_.Scatter(View(), region, options, &controller_);
  }

  // Scatters empty regions that start on stores 1 to 3, then carries out the operators.
  void ScatterNewRegions(uint64_t count) {
    for (uint64_t id = 1; id <= count; ++id)
      ASSERT_TRUE(Scatter(Put(Region(id, {1, 2, 3}, 1))).ok());
    for (uint64_t id = 1; id <= count; ++id) {
      Run(id);
      const Operator* op = controller_.Latest(RegionId(id));
      EXPECT_TRUE(op == nullptr || op->status == OperatorStatus::kSuccess);
      for (uint64_t store : StoresOf(id)) ++peers_[store];
      ++leaders_[regions_.ById(RegionId(id))->leader.store_id()];
    }
  }

  Scatterer scatterer_;
  Counts peers_, leaders_;
};

TEST_F(ScatterTest, SpreadsReplicasAndLeadersEvenly) {
  for (uint64_t id : {4, 5, 6}) AddStore(id);
  ScatterNewRegions(24);
  for (uint64_t store = 1; store <= 6; ++store) {
    EXPECT_EQ(peers_[store], 12) << store;
    EXPECT_NEAR(leaders_[store], 4, 1) << store;
  }
}

TEST_F(ScatterTest, KeepsOneReplicaPerZone) {
  ASSERT_TRUE(config_.UpdateSection("replication", {{"location-labels", "zone"}}).ok());
  for (const auto& [id, zone] : {std::pair(1, "a"), {2, "b"}, {3, "c"}, {4, "a"}, {5, "a"}}) {
    AddStore(id, zone);
  }
  ScatterNewRegions(9);
  EXPECT_EQ(peers_, (Counts{{1, 3}, {2, 9}, {3, 9}, {4, 3}, {5, 3}}));
}

TEST_F(ScatterTest, AvoidsStoresThatMayNotTakeReplicasOrLeaders) {
  AddStore(4)->stats.set_is_busy(true);
  AddStore(5)->meta.set_state(metapb::Offline);
  stores_.FindMutable(StoreId(5))->meta.set_node_state(metapb::Removing);
  stores_.FindMutable(StoreId(2))->pause_leader_in = true;
  ScatterNewRegions(8);
  EXPECT_EQ(peers_, (Counts{{1, 8}, {2, 8}, {3, 8}}));
  EXPECT_EQ(leaders_, (Counts{{1, 4}, {3, 4}}));
}

TEST_F(ScatterTest, MovesOnlyTheLeaderOfARegionWithADownPeer) {
  AddStore(4);
  ScatterNewRegions(1);
  auto region = Region(2, {1, 2, 3});
  *region->down_peers.emplace_back().mutable_peer() = region->meta.peers(1);
  ASSERT_TRUE(Scatter(Put(region)).ok());
  EXPECT_EQ(Run(2), std::vector<std::string>{"transfer leader from store 1 to store 3"});
}

TEST_F(ScatterTest, GroupsAreIndependentAndExpire) {
  AddStore(4);
  ScatterNewRegions(1);
  EXPECT_FALSE(*Scatter(Put(Region(2, {2, 1, 3})), {"other"}));
  now_ms_ += Scatterer::kGroupTtlMs + 1;
  for (uint64_t id : {1, 2, 3, 4}) {
    pdpb::StoreStats stats = stores_.Find(StoreId(id))->stats;
    stats.set_store_id(id);
    ASSERT_TRUE(stores_.Heartbeat(stats, now_ms_).ok());
  }
  EXPECT_FALSE(*Scatter(Put(Region(3, {3, 1, 2}))));
  EXPECT_TRUE(*Scatter(Put(Region(4, {1, 2, 3}))));
  EXPECT_FALSE(*Scatter(regions_.ById(RegionId(4)))) << "it is being scattered already";
}

TEST_F(ScatterTest, HonoursStoreLimitsUnlessToldNotTo) {
  for (uint64_t id : {4, 5, 6}) AddStore(id);
  for (uint64_t id : {1, 2, 3}) ASSERT_TRUE(Scatter(Put(Region(id, {1, 2, 3}, 100))).ok());
  const RegionPtr region = Put(Region(4, {1, 2, 3}, 100));
  EXPECT_FALSE(Scatter(region).ok());
  EXPECT_TRUE(Scatter(region, {.skip_store_limit = true}).value_or(false));
}

}  // namespace
}  // namespace tikv::pd
