#include "pd/schedule/patrol.h"

#include <gtest/gtest.h>

#include "pd/schedule/testing/world.h"

namespace tikv::pd {
namespace {

class PatrolTest : public World {
 protected:
  static constexpr uint64_t kRegions = 5'000;

  PatrolTest() {
    for (uint64_t id : {4, 5}) AddStore(id);
    for (uint64_t id = 1; id <= kRegions; ++id) Put(Region(id, {1, 2, 3}, 1));
  }

  // Returns the regions that were checked.  All stores but `silent_` send a heartbeat.
  std::set<uint64_t> Tick(int64_t after_ms = 100) {
    now_ms_ += after_ms;
    for (uint64_t id = 1; id <= 5; ++id) {
      if (id == silent_) continue;
      stores_.FindMutable(StoreId(id))->meta.set_last_heartbeat(now_ms_ * 1'000'000);
    }
    std::set<uint64_t> checked;
    const ClusterView view = View();
    patrol_.NoticeStores(view);
    const auto took = patrol_.Run(view, checker_, 100, [&](const RegionPtr& region) {
      checked.insert(region->meta.id());
      const std::optional<Operator> op = checker_.Check(view, region);
      return op && controller_.Add(view, *op).ok();
    });
    sweeps_ += took.has_value();
    return checked;
  }

  void FinishSweep() {
    for (const int before = sweeps_; sweeps_ == before;) Tick();
  }

  Patrol patrol_;
  uint64_t silent_ = 0;
  int sweeps_ = 0;
};

TEST_F(PatrolTest, CrawlsOnceASweepHasFoundNothing) {
  EXPECT_EQ(Tick().size(), 1'280u);
  FinishSweep();
  EXPECT_EQ(Tick().size(), 128u);
  patrol_.Hurry();
  EXPECT_EQ(Tick().size(), 1'280u);
  FinishSweep();
  EXPECT_EQ(Tick().size(), 1'280u) << "the first keys were swept before the change";
}

TEST_F(PatrolTest, GoesStraightToTheRegionsOfALostStore) {
  Put(Region(4'000, {1, 2, 4}, 1));
  FinishSweep();
  silent_ = 4;
  Tick(60'000);
  EXPECT_TRUE(controller_.running().empty()) << "it may come back";
  Tick(3'600'000);
  ASSERT_NE(controller_.Running(RegionId(4'000)), nullptr);
  EXPECT_EQ(controller_.Running(RegionId(4'000))->desc, "replace-down-replica");
  Run(4'000);
  EXPECT_FALSE(StoresOf(4'000).contains(4));
  Tick();
  EXPECT_EQ(patrol_.suspects(), 0u);
}

TEST_F(PatrolTest, ASuspectIsTriedUntilItCanBeRepaired) {
  FinishSweep();
  ASSERT_TRUE(config_.Update({{"replica-schedule-limit", 0}}).ok());
  patrol_.Notice(View(), *Put(Region(4'000, {1, 2})));
  patrol_.Notice(View(), *regions_.ById(RegionId(4'001)));
  EXPECT_EQ(patrol_.suspects(), 1u);
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(Tick().contains(4'000));
  ASSERT_TRUE(config_.Update({{"replica-schedule-limit", 1}}).ok());
  Tick();
  EXPECT_NE(controller_.Running(RegionId(4'000)), nullptr);
}

TEST_F(PatrolTest, ManySuspectsCostNoMorePerTick) {
  FinishSweep();
  ASSERT_TRUE(stores_.Remove(StoreId(3), false, 3).ok());
  EXPECT_LE(Tick().size(), 256u);
  EXPECT_EQ(patrol_.suspects(), kRegions);
  EXPECT_EQ(controller_.running().size(), config_.schedule().replica_schedule_limit);
}

TEST_F(PatrolTest, ChecksRequestedRegionsOnce) {
  FinishSweep();
  patrol_.Request(regions_, "04000", "04002");
  patrol_.RequestSplitAt(regions_, "04500a");
  patrol_.RequestSplitAt(regions_, "04600");
  std::set<uint64_t> checked = Tick();
  checked.erase(checked.begin(), checked.upper_bound(128));
  EXPECT_EQ(checked, (std::set<uint64_t>{4'000, 4'001, 4'500}));
  EXPECT_FALSE(Tick().contains(4'000));
}

}  // namespace
}  // namespace tikv::pd
