#include "pd/schedule/hot_statistics.h"

#include "pd/schedule/testing/world.h"

namespace tikv::pd {
namespace {

class HotStatisticsTest : public World {
 protected:
  HotStatisticsTest() {
    for (uint64_t id : {1, 2}) Put(Region(id, {1, 2, 3}));
  }

  int64_t Queries(uint64_t store, LoadKind kind) {
    return hot_.Of(StoreId(store)).hot[{kind, LoadDimension::kQuery}];
  }
  int64_t Reads(uint64_t store) { return Queries(store, LoadKind::kReadLeader); }

  // A heartbeat of store 1 that covers a second.
  static pdpb::StoreStats Listing(std::vector<uint64_t> regions, uint64_t reads) {
    pdpb::StoreStats stats;
    stats.set_store_id(1);
    stats.mutable_interval()->set_end_timestamp(1);
    for (const uint64_t region : regions) {
      pdpb::PeerStat* stat = stats.add_peer_stats();
      stat->set_region_id(region);
      stat->mutable_query_stats()->set_get(reads);
      stat->mutable_query_stats()->set_scan(reads);
    }
    return stats;
  }
};

TEST_F(HotStatisticsTest, LeadersCarryReadsAndAllPeersWrites) {
  SetTraffic(1, 1000, 200);
  SetTraffic(2, 5, 0);
  ReportTraffic();
  EXPECT_EQ(Reads(1), 1000);
  EXPECT_EQ(Reads(2), 0);
  EXPECT_EQ(Queries(1, LoadKind::kWriteLeader), 200);
  EXPECT_EQ(Queries(2, LoadKind::kWriteLeader), 0);
  EXPECT_EQ(Queries(2, LoadKind::kWritePeer), 200);
  EXPECT_EQ(hot_.Find(RegionId(2)), nullptr);
  EXPECT_EQ((hot_.Of(StoreId(1)).rest[{LoadKind::kReadLeader, LoadDimension::kQuery}]), 5);
}

TEST_F(HotStatisticsTest, OneBurstIsHiddenAndAnIdleRegionForgotten) {
  SetTraffic(1, 1000, 0);
  ReportTraffic(2);
  SetTraffic(1, 9000, 0);
  ReportTraffic();
  EXPECT_EQ(Reads(1), 1000);
  ReportTraffic();
  EXPECT_EQ(Reads(1), 9000);
  traffic_.clear();
  ReportTraffic();
  EXPECT_EQ(hot_.size(), 0u);
  EXPECT_EQ(Reads(1), 0);
}

TEST_F(HotStatisticsTest, LoadFollowsTheLeaderAtOnceAndSurvivesItsFirstHeartbeat) {
  SetTraffic(1, 1000, 0);
  ReportTraffic();
  hot_.OnRegionChanged(*Put(Region(1, {2, 1, 3})));
  EXPECT_EQ(Reads(1), 0);
  EXPECT_EQ(Reads(2), 1000);
  SetTraffic(1, 10, 0);  // It led for a hundredth of the interval.
  ReportTraffic();
  EXPECT_EQ(Reads(2), 1000);
}

TEST_F(HotStatisticsTest, ASplitStartsTheMeasurementAgain) {
  SetTraffic(1, 1000, 0);
  ReportTraffic(5);
  auto half = Region(1, {1, 2, 3});
  half->meta.mutable_region_epoch()->set_version(2);
  Put(half);
  SetTraffic(1, 500, 0);
  ReportTraffic();
  EXPECT_EQ(Reads(1), 500);
  EXPECT_EQ(hot_.Find(RegionId(1))->degree, 1u);
}

TEST_F(HotStatisticsTest, IgnoresWhatCannotBeTrue) {
  Put(Region(3, {2, 1, 3}));
  hot_.OnStoreHeartbeat(Listing({1, 1, 3, 99}, UINT64_MAX), regions_);
  EXPECT_EQ(hot_.size(), 1u);
  EXPECT_EQ(hot_.Find(RegionId(1))->degree, 1u);
  EXPECT_GT(Reads(1), 0);

  pdpb::StoreStats backwards = Listing({2}, 1000);
  backwards.mutable_interval()->set_start_timestamp(7);
  hot_.OnStoreHeartbeat(backwards, regions_);
  EXPECT_EQ(hot_.Find(RegionId(2)), nullptr);

  regions_.Remove(RegionId(1));
  hot_.OnStoreHeartbeat(Listing({1}, 1000), regions_);
  EXPECT_EQ(hot_.size(), 0u);
}

TEST_F(HotStatisticsTest, ABusyStoreThatListsNothingHasAnUnknownLoad) {
  pdpb::StoreStats stats = Listing({}, 0);
  hot_.OnStoreHeartbeat(stats, regions_);
  EXPECT_FALSE(hot_.Of(StoreId(1)).unknown);
  stats.mutable_query_stats()->set_get(1000);
  hot_.OnStoreHeartbeat(stats, regions_);
  EXPECT_TRUE(hot_.Of(StoreId(1)).unknown);
}

}  // namespace
}  // namespace tikv::pd
