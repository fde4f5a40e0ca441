// Which operators run, how they end, what they say, and which stores they spare.
#include "pd/schedule/controller.h"

#include <gtest/gtest.h>

#include "pd/schedule/filter.h"
#include "pd/schedule/testing/world.h"

namespace tikv::pd {
namespace {

TEST_F(World, OperatorsEndWhenTheRegionChangesOrTimeRunsOut) {
  RegionPtr r = Put(Region(1, {1, 2, 3}));
  auto op = MoveLeader(View(), r, StoreId(2), "test", 0);
  ASSERT_TRUE(controller_.Add(View(), *op).ok());
  auto split = std::make_shared<RegionInfo>(*r);
  split->meta.mutable_region_epoch()->set_version(2);
  pdpb::RegionHeartbeatResponse order;
  EXPECT_FALSE(controller_.OnHeartbeat(View(), *split, &order));
  EXPECT_EQ(controller_.Latest(RegionId(1))->status, OperatorStatus::kCanceled);

  ASSERT_TRUE(controller_.Add(View(), *op).ok());
  EXPECT_TRUE(controller_.OnHeartbeat(View(), *r, &order));
  now_ms_ += 61'000;
  EXPECT_FALSE(controller_.OnHeartbeat(View(), *r, &order));
  EXPECT_EQ(controller_.Latest(RegionId(1))->status, OperatorStatus::kTimeout);
}

class Moving : public World {
 protected:
  // A replica of region 1 goes from store 2 to 4, where the new one has just been added.
  std::shared_ptr<RegionInfo> BeginMove() {
    AddStore(4);
    RegionPtr r = Put(Region(1, {1, 2, 3}));
    auto op = MovePeer(View(), r, StoreId(2), StoreId(4), "test", kOpAdmin);
    EXPECT_TRUE(controller_.Add(View(), *op).ok());
    pdpb::RegionHeartbeatResponse order;
    EXPECT_TRUE(controller_.OnHeartbeat(View(), *r, &order));
    return Obey(*r, order);
  }
};

TEST_F(Moving, NobodyWaitsForAReplicaOnAStoreThatIsDown) {
  const std::shared_ptr<RegionInfo> joined = BeginMove();
  pdpb::RegionHeartbeatResponse order;
  joined->pending_peers = {*joined->PeerOn(StoreId(4))};
  EXPECT_TRUE(controller_.OnHeartbeat(View(), *joined, &order)) << "it is being filled";
  stores_.FindMutable(StoreId(4))->meta.set_last_heartbeat((now_ms_ - 3'600'000) * 1'000'000);
  EXPECT_FALSE(controller_.OnHeartbeat(View(), *joined, &order));
  EXPECT_EQ(controller_.Latest(RegionId(1))->status, OperatorStatus::kCanceled);
}

TEST_F(Moving, ASoundVoterStaysUntilEnoughOthersFollow) {
  const std::shared_ptr<RegionInfo> joined = BeginMove();
  pdpb::RegionHeartbeatResponse order;
  joined->pending_peers = {*joined->PeerOn(StoreId(3))};
  order.Clear();
  EXPECT_TRUE(controller_.OnHeartbeat(View(), *joined, &order)) << "two of three are left";
  EXPECT_EQ(order.change_peer_v2().changes_size(), 2);

  joined->down_peers.emplace_back();
  *joined->down_peers[0].mutable_peer() = *joined->PeerOn(StoreId(4));
  order.Clear();
  EXPECT_FALSE(controller_.OnHeartbeat(View(), *joined, &order)) << "one of three would be left";
  EXPECT_NE(controller_.Running(RegionId(1)), nullptr);
  joined->pending_peers.clear();
  EXPECT_TRUE(controller_.OnHeartbeat(View(), *joined, &order));
}

TEST_F(World, PriorityAndLimitsDecideWhoGetsIn) {
  AddStore(4);
  config_.SetStoreLimit(StoreId(4), "add-peer", 15);
  RegionPtr r = Put(Region(1, {1, 2, 3}, 100));
  auto low = MoveLeader(View(), r, StoreId(2), "low", 0);
  auto high = MoveLeader(View(), r, StoreId(3), "high", 0);
  high->priority = OperatorPriority::kUrgent;
  ASSERT_TRUE(controller_.Add(View(), *low).ok());
  EXPECT_FALSE(controller_.Add(View(), *low).ok());
  ASSERT_TRUE(controller_.Add(View(), *high).ok());
  EXPECT_EQ(controller_.Running(RegionId(1))->desc, "high");
  ASSERT_TRUE(controller_.Cancel(RegionId(1), now_ms_, "").ok());
  EXPECT_FALSE(controller_.Cancel(RegionId(1), now_ms_, "").ok());

  RegionPtr big = Put(Region(2, {1, 2, 3}, 100));
  auto move = MovePeer(View(), r, StoreId(1), StoreId(4), "move", 0);
  auto move2 = MovePeer(View(), big, StoreId(1), StoreId(4), "move", 0);
  ASSERT_TRUE(controller_.Add(View(), *move).ok());
  EXPECT_FALSE(controller_.Add(View(), *move2).ok()) << "15 per minute is one in four seconds";
  now_ms_ += 4'001;
  EXPECT_TRUE(controller_.Add(View(), *move2).ok());
}

TEST_F(World, CopiesAreLimitedByTheRatesOfTheSenderAndTheReceiver) {
  for (const uint64_t store : {4, 5}) AddStore(store);
  uint64_t last_region = 0;
  const auto starts = [&](uint64_t leader, uint64_t to) {
    const RegionPtr region = Put(Region(++last_region, {leader, 3}, 1000));
    return controller_.Add(View(), *MovePeer(View(), region, StoreId(3), StoreId(to), "", 0)).ok();
  };
  EXPECT_TRUE(starts(1, 4));
  EXPECT_FALSE(starts(2, 4));
  EXPECT_FALSE(starts(1, 5));
  EXPECT_TRUE(starts(2, 5)) << "the store that loses the replica has no work";

  pdpb::RecordPair* rate = stores_.FindMutable(StoreId(5))->stats.add_op_latencies();
  rate->set_key("snapshot-rate");
  rate->set_value(50 << 20);
  now_ms_ += 7'100;
  EXPECT_FALSE(starts(1, 5));
  EXPECT_TRUE(starts(1, 4));
}

TEST_F(World, ADeadStoresLimitDelaysNoRepair) {
  config_.SetStoreLimit(StoreId(3), "", 0.001);
  const RegionPtr region = Put(Region(1, {1, 2, 3}, 100));
  AddStore(4);
  ASSERT_TRUE(
      controller_.Add(View(), *MovePeer(View(), region, StoreId(3), StoreId(4), "", 0)).ok());
  EXPECT_FALSE(controller_.HasLimit(View(), StoreId(3), StoreWork::kRemove, *region));
  now_ms_ += kDisconnectedMs + 1;
  EXPECT_TRUE(controller_.HasLimit(View(), StoreId(3), StoreWork::kRemove, *region));
}

TEST_F(Moving, ACopyThatIsUnderWayDoesNotTimeOut) {
  const std::shared_ptr<RegionInfo> joined = BeginMove();
  joined->pending_peers = {*joined->PeerOn(StoreId(4))};
  now_ms_ += 3'600'000;
  StoreInfo* target = AddStore(4);
  target->meta.set_last_heartbeat(now_ms_ * 1'000'000);
  target->stats.set_receiving_snap_count(1);
  pdpb::RegionHeartbeatResponse order;
  EXPECT_TRUE(controller_.OnHeartbeat(View(), *joined, &order));
  target->stats.set_receiving_snap_count(0);
  EXPECT_FALSE(controller_.OnHeartbeat(View(), *joined, &order));
  EXPECT_EQ(controller_.Latest(RegionId(1))->status, OperatorStatus::kTimeout);
}

TEST_F(World, FiltersKnowWhomToSpare) {
  StoreInfo* s = stores_.FindMutable(StoreId(1));
  EXPECT_EQ(RegionTargetObstacle(View(), *s), nullptr);
  s->stats.set_available(1 << 20);
  EXPECT_STREQ(RegionTargetObstacle(View(), *s), "low-space");
  s->stats.set_is_busy(true);
  EXPECT_STREQ(RegionTargetObstacle(View(), *s), "busy");
  EXPECT_STREQ(LeaderTargetObstacle(View(), *s), "busy");
  s->stats.set_is_busy(false);
  s->stats.set_is_stopping(true);
  EXPECT_STREQ(LeaderTargetObstacle(View(), *s), "stopping");
  now_ms_ += kDisconnectedMs + 1;
  EXPECT_STREQ(LeaderSourceObstacle(View(), *s), "disconnected");
  ASSERT_TRUE(stores_.Remove(StoreId(1), true, 0).ok());
  EXPECT_STREQ(LeaderTargetObstacle(View(), *s), "removing");
}

TEST(Operator, SaysWhatItIs) {
  Operator op;
  op.desc = "admin-add-peer";
  op.brief = "add peer: store [4]";
  op.region = RegionId(7);
  op.kind = kOpAdmin | kOpRegion;
  op.steps.push_back(AddLearner{{StoreId(4), PeerId(9)}});
  EXPECT_EQ(op.Text().find("admin-add-peer {add peer: store [4]} (kind:region,admin, region:7("),
            0u);
  EXPECT_TRUE(op.Text().ends_with("on store 4}], timeout:[10m0s])")) << op.Text();
  op.current = 1;
  EXPECT_TRUE(op.Text().ends_with("timeout:[10m0s]) finished")) << op.Text();
  EXPECT_EQ(KindByName("admin"), kOpAdmin);
  EXPECT_EQ(KindByName("x"), 0u);
}

}  // namespace
}  // namespace tikv::pd
