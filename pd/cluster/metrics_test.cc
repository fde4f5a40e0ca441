// What schedulers and operators leave in the metrics.
#include "pd/cluster/metrics.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "pd/schedule/scatter.h"
#include "pd/schedule/scheduler.h"
#include "pd/schedule/testing/world.h"

namespace tikv::pd {
namespace {

using testing::HasSubstr;

class ClusterMetricsTest : public World {
 protected:
  ClusterMetricsTest() { controller_.Observe(&metrics_); }

  ClusterView Watched() {
    ClusterView view = View();
    view.observer = &metrics_;
    return view;
  }
  // Carries out what the scheduler asks for once.
  void RunOnce(Scheduler* scheduler) {
    for (Operator& op : scheduler->Schedule(Watched(), controller_)) {
      const uint64_t id = op.region.value;
      ASSERT_TRUE(controller_.Add(View(), std::move(op)).ok());
      Run(id);
    }
  }

  metrics::Registry registry_;
  ClusterMetrics metrics_{&registry_};
};

TEST_F(ClusterMetricsTest, LimitsOfOperators) {
  ASSERT_TRUE(config_.Update({{"leader-schedule-limit", 0}}).ok());
  BalanceLeader balance;
  RunOnce(&balance);
  EXPECT_THAT(
      registry_.Text(),
      HasSubstr(R"(pd_schedule_operator_limit{type="balance-leader-scheduler",name="leader"} 1)"));
}

TEST_F(ClusterMetricsTest, StoresThatMayNotGiveOrTake) {
  for (uint64_t id = 1; id <= 12; ++id) Put(Region(id, {1, 2, 3}));
  stores_.FindMutable(StoreId(1))->pause_leader_out = true;
  stores_.FindMutable(StoreId(3))->stats.set_is_busy(true);
  BalanceLeader balance;
  RunOnce(&balance);
  const std::string text = registry_.Text();
  EXPECT_THAT(text, HasSubstr(R"(pd_schedule_source_filter{scope="balance-leader-scheduler",)"
                              R"(type="store-state-pause-leader-filter",source="1"} 1)"));
  EXPECT_THAT(text, HasSubstr(R"(pd_schedule_target_filter{scope="balance-leader-scheduler",)"
                              R"(type="store-state-busy-filter",target="3"} 1)"));
}

TEST_F(ClusterMetricsTest, HowFarStoresMayDiffer) {
  ASSERT_TRUE(config_.Update({{"max-replicas", 1}}).ok());
  for (uint64_t id = 1; id <= 30; ++id) Put(Region(id, {1}, 50));
  BalanceRegion balance;
  RunOnce(&balance);
  EXPECT_THAT(
      registry_.Text(),
      HasSubstr(R"(pd_scheduler_tolerant_resource{scheduler="balance-region-scheduler"} 50)"));
}

TEST_F(ClusterMetricsTest, WhereHotRegionsGo) {
  for (uint64_t id : {1, 2}) {
    Put(Region(id, {1, 2}));
    SetTraffic(id, 0, 1000);
  }
  ReportTraffic(3);
  BalanceHotRegion balance;
  RunOnce(&balance);
  const std::string text = registry_.Text();
  EXPECT_THAT(
      text,
      HasSubstr(R"(pd_scheduler_hot_region{type="src-store-succ-write-leader",store="1"} 1)"));
  EXPECT_THAT(
      text,
      HasSubstr(R"(pd_scheduler_hot_region{type="dst-store-succ-write-leader",store="2"} 1)"));
  const std::string moved =
      R"(pd_scheduler_hot_region_direction{type="transfer-leader",rw="write",)";
  EXPECT_THAT(text, HasSubstr(moved + R"(store="1",direction="out",dim="query"} 1)"));
  EXPECT_THAT(text, HasSubstr(moved + R"(store="2",direction="in",dim="query"} 1)"));
}

TEST_F(ClusterMetricsTest, WhereScatteringPutsLeaders) {
  Scatterer scatterer;
  ASSERT_FALSE(*scatterer.Scatter(View(), Put(Region(1, {1, 2})), {}, &controller_));
  stores_.FindMutable(StoreId(3))->pause_leader_in = true;
  ASSERT_TRUE(*scatterer.Scatter(View(), Put(Region(2, {1, 2})), {}, &controller_));
  const std::string text = registry_.Text();
  EXPECT_THAT(text, HasSubstr(R"(pd_schedule_scatter_operators_count{type="success",event=""} 1)"));
  EXPECT_THAT(
      text,
      HasSubstr(R"(pd_schedule_scatter_distribution{store="2",is_leader="true",engine="tikv"} 1)"));
  EXPECT_THAT(text,
              HasSubstr(R"(scatter_distribution{store="3",is_leader="false",engine="tikv"} 1)"));
}

}  // namespace
}  // namespace tikv::pd
