#include "pd/schedule/patrol.h"
#include "pd/schedule/testing/world.h"

namespace tikv::pd {
namespace {

class DamagedWorld : public World {
 protected:
  using Names = std::vector<std::string>;

  void ReportDamage(uint64_t store, const std::vector<uint64_t>& regions) {
    pdpb::StoreStats stats = stores_.Find(StoreId(store))->stats;
    stats.set_store_id(store);
    stats.mutable_damaged_regions_id()->Assign(regions.begin(), regions.end());
    ASSERT_TRUE(stores_.Heartbeat(stats, now_ms_).ok());
  }

  // Runs the checker's operators for region 1 until it has no more.
  Names Repair() {
    Names names;
    while (const auto op = checker_.Check(View(), regions_.ById(RegionId(1)))) {
      names.push_back(op->desc);
      if (names.size() > 5 || !controller_.Add(View(), *op).ok()) break;
      Run(1);
    }
    return names;
  }
};

TEST_F(DamagedWorld, WithThreeStoresTheReplicaLeavesAndComesBack) {
  Put(Region(1, {1, 2, 3}, 1));
  ReportDamage(1, {9, 5, 1});
  EXPECT_EQ(Repair(), (Names{"move-damaged-leader", "remove-damaged-replica"}));
  EXPECT_EQ(StoresOf(1), (std::set<uint64_t>{2, 3}));
  ReportDamage(1, {});
  EXPECT_EQ(Repair(), Names{"make-up-replica"});
}

TEST_F(DamagedWorld, TwoDamagedReplicasWaitForASpareStore) {
  Put(Region(1, {1, 2, 3}, 1));
  for (const uint64_t store : {1, 2}) ReportDamage(store, {1});
  EXPECT_EQ(Repair(), Names{"move-damaged-leader"});
  EXPECT_EQ(regions_.ById(RegionId(1))->leader.store_id(), 3u);
  AddStore(4);
  EXPECT_EQ(Repair(), (Names{"replace-damaged-replica", "remove-damaged-replica"}));
  EXPECT_EQ(StoresOf(1), (std::set<uint64_t>{3, 4}));
}

TEST_F(DamagedWorld, AReplicaThatTheQuorumNeedsStays) {
  auto region = Region(1, {1, 2, 3});
  region->pending_peers.push_back(region->meta.peers(2));
  Put(region);
  ReportDamage(2, {1});
  EXPECT_FALSE(MoveLeader(View(), region, StoreId(2), "balance-leader", 0).ok());
  EXPECT_EQ(Repair(), Names{});
}

TEST_F(DamagedWorld, NoRegionIsLeftWithOneCopy) {
  Put(Region(1, {3, 2}));
  for (const uint64_t store : {1, 2}) ReportDamage(store, {1});
  EXPECT_EQ(Repair(), Names{});
}

TEST_F(DamagedWorld, NothingIsRemovedWithoutAGoodCopy) {
  AddStore(4);
  Put(Region(1, {1, 2, 3}));
  for (const uint64_t store : {1, 2, 3}) ReportDamage(store, {1});
  EXPECT_EQ(Repair(), Names{});
}

TEST_F(DamagedWorld, ThePatrolDoesNotWaitForItsSweep) {
  Put(Region(1, {1, 2, 3}));
  ReportDamage(2, {1, 77});
  Patrol patrol;
  patrol.NoticeStores(View());
  EXPECT_EQ(patrol.suspects(), 1u);
}

TEST_F(DamagedWorld, AFullStoreGivesUpAStaleReplicaOnlyIfTheOthersHaveShrunk) {
  const auto report = [this](uint64_t store, uint64_t used, uint64_t capacity) {
    pdpb::StoreStats stats;
    stats.set_store_id(store);
    stats.set_capacity(capacity << 30);
    stats.set_used_size(used << 30);
    stats.set_available((capacity - used) << 30);
    for (const auto& [name, bytes] : {std::pair("disk/data/available_bytes", stats.available()),
                                      {"disk/data/reserve_bytes", uint64_t{5} << 30}}) {
      pdpb::RecordPair* pair = stats.add_op_latencies();
      pair->set_key(name);
      pair->set_value(bytes);
    }
    ASSERT_TRUE(stores_.Heartbeat(stats, now_ms_).ok());
  };
  auto region = Region(1, {1, 2, 3});
  region->pending_peers.push_back(region->meta.peers(2));
  Put(region);
  for (const uint64_t store : {1, 2, 3}) report(store, 98, store == 3 ? 100 : 200);
  EXPECT_EQ(Repair(), Names{});
  report(2, 50, 200);
  EXPECT_EQ(Repair(), Names{"remove-full-replica"});
  report(3, 1, 100);
  EXPECT_EQ(Repair(), Names{"make-up-replica"});
}

}  // namespace
}  // namespace tikv::pd
