#include "pd/cluster/scheduling_loop.h"

#include "pd/cluster/testing/cluster_fixture.h"

namespace tikv::pd::cluster_testing {
namespace {

TEST_F(ClusterTest, ARegionThatNeverReportsAgainIsToldToReplaceItsLostReplica) {
  Bootstrap();
  for (uint64_t id : {4, 5, 6}) AddStore(id);
  const auto shorten = [](Config& c) { return c.Update({{"max-store-down-time", "1m"}}); };
  ASSERT_TRUE(Ask([&](auto done) { cluster_->settings().Change(shorten, std::move(done)); }).ok());
  ReportRegion(0, 1);
  for (int second = 0; second < 65; second += 5) {
    EXPECT_TRUE(sink_->commands.empty()) << "after " << second << " s";
    for (uint64_t id : {1, 4, 6}) Beat(id);
    sim_.RunFor(seconds(5));
  }
  ASSERT_FALSE(sink_->commands.empty());
  EXPECT_EQ(sink_->commands[0].change_peer().peer().store_id(), 6u);
}

// A clock that went an hour ahead and came back held up all that was to be done in that hour.
TEST_F(ClusterTest, StepsOfTheClockHoldNothingUp) {
  Bootstrap();
  for (uint64_t id : {4, 5, 6}) AddStore(id);
  Settle();
  for (const int hours : {1, -1}) {
    machine_.clock()->StepWall(std::chrono::hours(hours));
    sim_.RunFor(seconds(5));
    EXPECT_EQ(cluster_->ReadView([](const ClusterState& s, const ClusterView& view) {
      return s.stores.Find(StoreId(4))->StateName(view.now_ms, 60'000);
    }),
              "Up");
  }
  ASSERT_TRUE(
      Ask([&](auto done) { cluster_->stores().Remove(StoreId(6), false, std::move(done)); }).ok());
  Settle();
  sim_.RunFor(seconds(3));
  EXPECT_TRUE(
      cluster_->Read([](const ClusterState& s) { return s.stores.Find(StoreId(6))->removed(); }));
}

TEST_F(ClusterTest, SleepingRegionsAreToldToMergeAfterTheInterval) {
  Bootstrap();
  for (uint64_t id : {1, 4, 5}) {
    metapb::Store store = StoreMeta(id);
    store.set_git_hash("format-4");
    ASSERT_TRUE(Ask([&](auto done) { cluster_->stores().Put(store, std::move(done)); }).ok());
  }
  const auto set = [](Config& c) {
    return c.Update({{"split-merge-interval", "15s"}, {"leader-schedule-limit", 0}});
  };
  ASSERT_TRUE(Ask([&](auto done) { cluster_->settings().Change(set, std::move(done)); }).ok());
  const auto commands_after_report = [&] {
    for (uint64_t n : {0, 1}) ReportRegion(n, 2);
    for (uint64_t id : {1, 4, 5}) Beat(id);
    sim_.RunFor(seconds(10));
    return sink_->commands.size();
  };
  EXPECT_EQ(commands_after_report(), 0);
  Reelect();
  EXPECT_EQ(commands_after_report(), 0) << "a new leader does not know when they were split";
  ASSERT_GE(commands_after_report(), 2) << "the command is repeated";
  EXPECT_EQ(sink_->commands.back().merge().target().id(), 100'001);
}

}  // namespace
}  // namespace tikv::pd::cluster_testing
