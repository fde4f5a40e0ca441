#include "pd/cluster/tenants.h"

#include "pd/cluster/testing/tenants_fixture.h"

namespace tikv::pd::cluster_testing {
namespace {

TEST_F(TenantsTest, StoresGetOnlyWhatIsNewAndDurable) {
  ASSERT_TRUE(Put(Tenant("a")).ok());
  EXPECT_TRUE(Sync()->has_table());
  absl::Status early;
  LoseWriteOf([&] {
    cluster_->access().Change({.grants = {{"b", Tenant("b")}}}, "", [](const auto&) {});
    cluster_->tenants().Sync(sync_, [&](const auto& response) { early = response.status(); });
  });
  EXPECT_FALSE(early.ok());
  const auto response = Sync();
  EXPECT_FALSE(response->has_table() || response->has_restrictions());
}

TEST_F(TenantsTest, AGrantIsReadyOnceSplitAndConfirmed) {
  ReportRange(1, "", "");
  ASSERT_TRUE(Put(Tenant("a")).ok());
  SyncFor(1);
  EXPECT_THAT(Access().lagging.connected, testing::ElementsAre(1));
  SyncFor(1);
  EXPECT_FALSE(Access().ready);
  ASSERT_FALSE(sink_->commands.empty());
  EXPECT_THAT(sink_->commands.back().split_region().keys(), testing::ElementsAre("a", "b"));
  ReportRange(1, "b", "");
  ReportRange(2, "a", "b");
  EXPECT_TRUE(Access().ready);

  ASSERT_TRUE(Put(Tenant("a", 100)).ok());
  EXPECT_FALSE(Access().ready);
  sim_.RunFor(seconds(21));
  EXPECT_TRUE(Access().ready);
  EXPECT_THAT(Access().lagging.unreachable, testing::ElementsAre(1));
}

TEST_F(TenantsTest, ActivityIsCountedAndAnsweredWithShares) {
  Grant limited = Tenant("a");
  limited.set_rate(100);
  ASSERT_TRUE(Put(limited).ok() && Put(Tenant("b")).ok());
  sync_.set_elapsed_ms(500);
  for (const char* name : {"a", "b", "stranger"}) {
    replicapb::TenantActivity* activity = sync_.add_activity();
    activity->set_name(name);
    activity->set_units(25);
    activity->set_refused_for_rate(3);
  }
  SyncFor(1);
  sync_.set_store_id(2);
  const auto response = Sync();
  ASSERT_EQ(response->shares_size(), 1);
  EXPECT_DOUBLE_EQ(response->shares(0).fraction(), 0.5);
  EXPECT_EQ(Access().grants[0].traffic.units_per_second, 100);
  sim_.RunFor(seconds(7));
  EXPECT_EQ(Access().grants[0].traffic.units_per_second, 0);
  EXPECT_EQ(Access().grants[0].traffic.refused_for_rate, 6U);
}

TEST_F(TenantsTest, ShowsDebtAndPassesDeletionsOn) {
  Grant grant = Tenant("a");
  grant.set_rate(100);
  ASSERT_TRUE(Put(grant).ok());
  replicapb::TenantActivity* activity = sync_.add_activity();
  activity->set_name("a");
  activity->set_debt_ms(5'000);
  activity->set_deleted_keys(3);
  ASSERT_TRUE(Sync().ok());
  EXPECT_EQ(Sync()->shares(0).deleted_keys(), 6U);
  EXPECT_GT(Access().grants[0].traffic.debt_ms, 4'000);
  sync_.clear_activity();
  SyncFor(6);
  EXPECT_EQ(Access().grants[0].traffic.debt_ms, 0);
}

}  // namespace
}  // namespace tikv::pd::cluster_testing
