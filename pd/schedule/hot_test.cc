// balance-hot-region, alone and together with the balance schedulers.
#include <algorithm>

#include "pd/schedule/hot_forecast.h"
#include "pd/schedule/scheduler.h"
#include "pd/schedule/testing/world.h"

namespace tikv::pd {
namespace {

class HotSchedulerTest : public World {
 protected:
  // Regions on stores 1 to 3, led by 1. They are small, so that store limits do not apply.
  void AddHot(uint64_t count, uint64_t reads, uint64_t writes) {
    for (uint64_t i = 0; i < count; ++i) {
      Put(Region(++last_region_, {1, 2, 3}, 1));
      SetTraffic(last_region_, reads, writes);
    }
    ReportTraffic(3);
  }

  // Runs the schedulers and their operators; returns how many there were.
  int Rounds(int rounds, std::vector<Scheduler*> others = {}) {
    others.push_back(&scheduler_);
    int moves = 0;
    for (int round = 0; round < rounds; ++round) {
      for (Scheduler* scheduler : others) {
        for (Operator& op : scheduler->Schedule(View(), controller_)) {
          const uint64_t region = op.region.value;
          if (!controller_.Add(View(), std::move(op)).ok()) continue;
          Run(region);
          ++moves;
        }
      }
      ReportTraffic();
    }
    return moves;
  }

  double BusiestOverMean(LoadKind kind) {
    const LoadMeasure measure{kind, LoadDimension::kQuery};
    const ClusterView view = View();
    const LoadForecast forecast(view, controller_);
    int64_t most = 0;
    for (const auto& [id, load] : forecast.stores()) most = std::max(most, load[measure]);
    return static_cast<double>(most) / forecast.Mean(measure);
  }

  bool FindsWork() { return !scheduler_.Schedule(View(), controller_).empty(); }

  BalanceHotRegion scheduler_;
  uint64_t last_region_ = 0;
};

TEST_F(HotSchedulerTest, SpreadsReadsByTheFewestLeaderTransfers) {
  AddHot(6, 1000, 0);
  EXPECT_EQ(scheduler_.Schedule(View(), controller_).at(0).desc, "transfer-hot-read-leader");
  EXPECT_EQ(Rounds(20), 4);
  EXPECT_DOUBLE_EQ(BusiestOverMean(LoadKind::kReadLeader), 1);
}

TEST_F(HotSchedulerTest, MovesPeersToStoresThatHaveNone) {
  for (uint64_t id : {4, 5, 6}) AddStore(id);
  AddHot(12, 0, 1000);
  Rounds(60);
  EXPECT_DOUBLE_EQ(BusiestOverMean(LoadKind::kWritePeer), 1);
  EXPECT_DOUBLE_EQ(BusiestOverMean(LoadKind::kWriteLeader), 1);
  EXPECT_EQ(Rounds(10), 0);
}

TEST_F(HotSchedulerTest, MovesALeaderWithItsPeerWhenAllFollowersAreBusy) {
  AddStore(4);
  AddHot(4, 1000, 0);
  EXPECT_EQ(Rounds(20), 3);
  EXPECT_DOUBLE_EQ(BusiestOverMean(LoadKind::kReadLeader), 1);
}

TEST_F(HotSchedulerTest, LeavesASingleHotRegionAlone) {
  AddStore(4);
  AddHot(1, 50'000, 50'000);
  EXPECT_EQ(Rounds(10), 0);
}

TEST_F(HotSchedulerTest, CountsOperatorsThatAreStillRunning) {
  AddHot(3, 1000, 0);
  for (int i = 0; i < 4; ++i) {
    for (Operator& op : scheduler_.Schedule(View(), controller_)) {
      ASSERT_TRUE(controller_.Add(View(), std::move(op)).ok());
    }
  }
  EXPECT_EQ(controller_.running().size(), 2u);
  EXPECT_DOUBLE_EQ(BusiestOverMean(LoadKind::kReadLeader), 1);
}

TEST_F(HotSchedulerTest, CountsTheLoadOfRegionsThatAreNotHot) {
  AddHot(2, 1000, 0);
  ASSERT_TRUE(FindsWork());
  for (uint64_t store : {2, 3}) {
    pdpb::StoreStats stats;
    stats.set_store_id(store);
    stats.mutable_interval()->set_end_timestamp(1);
    *stats.add_peer_stats() = traffic_.at(1);
    stats.mutable_peer_stats(0)->set_region_id(0);
    hot_.OnStoreHeartbeat(stats, regions_);
  }
  EXPECT_FALSE(FindsWork());
}

TEST_F(HotSchedulerTest, KeepsReplicasInSeparateZones) {
  ASSERT_TRUE(config_.Update({{"location-labels", "zone"}}).ok());
  AddStore(1, "a");
  AddStore(2, "b");
  AddStore(3, "c");
  AddStore(4, "c");
  AddHot(8, 0, 1000);
  Rounds(40);
  EXPECT_EQ(hot_.Of(StoreId(1)).peers.size(), 8u);
  EXPECT_EQ(hot_.Of(StoreId(2)).peers.size(), 8u);
  EXPECT_EQ(hot_.Of(StoreId(4)).peers.size(), 2u);  // That brings store 3 down to the mean.
}

TEST_F(HotSchedulerTest, IdleStoresInAnotherZoneDoNotHideTheOnlyTarget) {
  ASSERT_TRUE(config_.Update({{"location-labels", "zone"}}).ok());
  AddStore(1, "a");
  AddStore(2, "b");
  for (uint64_t id = 3; id < 30; ++id) AddStore(id, "c");
  AddStore(30, "a");
  AddHot(4, 0, 1000);
  Rounds(60);
  EXPECT_EQ(hot_.Of(StoreId(30)).peers.size(), 2u);
}

TEST_F(HotSchedulerTest, GivesNoLeadersToAnEvictedStore) {
  stores_.FindMutable(StoreId(3))->pause_leader_in = true;
  AddHot(6, 1000, 0);
  EXPECT_EQ(Rounds(20), 3);
  EXPECT_TRUE(hot_.Of(StoreId(3)).leaders.empty());
}

TEST_F(HotSchedulerTest, HeedsItsSettings) {
  AddHot(3, 1000, 0);
  const Scheduler::Json defaults = scheduler_.ConfigJson();
  for (const char* change :
       {R"({"forbid-rw-type": "read"})", R"({"src-tolerance-ratio": 3})",
        R"({"dst-tolerance-ratio": 3})", R"({"minor-dec-ratio": 0.5})", R"({"max-peer-number": 0})",
        R"({"read-priorities": ["key"], "min-hot-key-rate": 1001})"}) {
    ASSERT_TRUE(FindsWork());
    ASSERT_TRUE(scheduler_.Configure(Scheduler::Json::parse(change)).ok());
    EXPECT_FALSE(FindsWork()) << change;
    scheduler_.Load(defaults);
  }
  for (const char* bad : {R"({"read-priorities": []})", R"({"read-priorities": ["byte", 7]})"}) {
    EXPECT_FALSE(scheduler_.Configure(Scheduler::Json::parse(bad)).ok()) << bad;
  }
  ASSERT_TRUE(config_.SetTemporary({{"schedule.hot-region-schedule-limit", 0}}, INT64_MAX).ok());
  EXPECT_FALSE(FindsWork());
}

TEST_F(HotSchedulerTest, HeedsTheLimitsOfLeadersAndPeers) {
  AddStore(4);
  AddHot(4, 0, 1000);
  for (const char* change :
       {R"({"leader-schedule-limit": 0, "region-schedule-limit": 0})",
        R"({"region-schedule-limit": 4, "max-movable-hot-peer-size": 0})",
        R"({"leader-schedule-limit": 4, "hot-region-cache-hits-threshold": 4})"}) {
    ASSERT_TRUE(config_.Update(Scheduler::Json::parse(change)).ok());
    EXPECT_FALSE(FindsWork()) << change;
  }
  ReportTraffic();
  EXPECT_TRUE(FindsWork());
}

TEST_F(HotSchedulerTest, BalanceLeaderDoesNotUndoItsWork) {
  AddHot(2, 10'000, 0);
  AddHot(10, 1000, 0);
  BalanceLeader leaders;
  Rounds(60, {&leaders});
  EXPECT_DOUBLE_EQ(BusiestOverMean(LoadKind::kReadLeader), 1);  // With 1, 1 and 10 leaders.
  EXPECT_EQ(Rounds(30, {&leaders}), 0);
}

TEST_F(HotSchedulerTest, BalanceRegionMayMoveOnlyFollowersOfAHotRegion) {
  AddStore(4);
  AddHot(1, 1000, 0);
  const ClusterView view = View();
  const LoadForecast forecast(view, controller_);
  EXPECT_FALSE(forecast.Permits(RegionId(1), {StoreId(1), StoreId(4), false, true}));
  EXPECT_TRUE(forecast.Permits(RegionId(1), {StoreId(2), StoreId(4), false, true}));
}

TEST_F(HotSchedulerTest, AllSchedulersComeToRestUnderASkewedLoad) {
  for (uint64_t id : {4, 5}) AddStore(id);
  for (uint64_t rank = 3; rank < 30; ++rank) AddHot(1, 30'000 / rank, 10'000 / rank);
  AddHot(20, 0, 0);
  BalanceLeader leaders;
  BalanceRegion peers;
  Rounds(150, {&leaders, &peers});
  EXPECT_EQ(Rounds(30, {&leaders, &peers}), 0);
  for (const LoadKind kind : kLoadKinds) EXPECT_LT(BusiestOverMean(kind), 1.15) << LoadName(kind);
}

}  // namespace
}  // namespace tikv::pd
