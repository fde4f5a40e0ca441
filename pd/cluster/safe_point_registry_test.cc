#include "pd/cluster/safe_point_registry.h"

#include "pd/cluster/testing/tenants_fixture.h"
#include "protocol/reason.h"

namespace tikv::pd::cluster_testing {
namespace {

class SafePointTest : public ClusterTest {
 protected:
  using GcAdvance = SafePointRegistry::GcAdvance;

  absl::StatusOr<GcAdvance> AdvanceBoth(uint32_t keyspace, uint64_t target) {
    return AskFor<GcAdvance>([&](auto done) {
      cluster_->safe_points().AdvanceBoth(keyspace, target, {}, std::move(done));
    });
  }
};

TEST_F(SafePointTest, StopsAtABarrierAndNeverGoesBack) {
  Bootstrap();
  const auto barrier = AskFor<ServiceSafePoint>([&](auto done) {
    cluster_->safe_points().SetBarrier(kNullKeyspace, GcState::Barrier::kOfKeyspace, "backup", 300,
                                       INT64_MAX, 0, std::move(done));
  });
  ASSERT_TRUE(barrier.ok());
  Reelect();
  EXPECT_EQ(AdvanceBoth(kNullKeyspace, 500)->new_point, 300u);
  EXPECT_EQ(AdvanceBoth(kNullKeyspace, 100)->new_point, 300u);
  Reelect();
  EXPECT_EQ(cluster_->safe_points().GcSafePoint(kNullKeyspace).value(), 300u);
  EXPECT_TRUE(absl::IsInvalidArgument(AdvanceBoth(77, 100).status()));
}

TEST_F(SafePointTest, ARenewedServiceSafePointSurvivesAnElection) {
  Bootstrap();
  for (const uint64_t safe_point : {200, 300}) {
    ASSERT_TRUE(AskFor<GcState::ServiceUpdate>([&](auto done) {
                  cluster_->safe_points().UpdateService(kNullKeyspace, "backup", INT64_MAX,
                                                        safe_point, 0, std::move(done));
                }).ok());
  }
  Reelect();
  EXPECT_EQ(AdvanceBoth(kNullKeyspace, 500)->new_point, 300u);
}

TEST_F(SafePointTest, ALateBarrierIsRefusedWithAReason) {
  Bootstrap();
  ASSERT_TRUE(AdvanceBoth(kNullKeyspace, 500).ok());
  for (const auto kind : {GcState::Barrier::kOfKeyspace, GcState::Barrier::kGlobal}) {
    const auto barrier = AskFor<ServiceSafePoint>([&](auto done) {
      cluster_->safe_points().SetBarrier(kNullKeyspace, kind, "watch", 300, 60, 0, std::move(done));
    });
    EXPECT_EQ(protocol::DeclaredReason(barrier.status()), protocol::Reasons::BELOW_SAFE_POINT);
  }
}

TEST_F(SafePointTest, UnderApiV2TheSharedGcSafePointIsLeftToTheCollector) {
  Bootstrap();
  cluster_->keyspaces().NoteApiV2();
  std::optional<GcAdvance> answer;
  cluster_->safe_points().AdvanceBoth(kNullKeyspace, 500, {},
                                      [&](absl::StatusOr<GcAdvance> a) { answer = a.value(); });
  sim_.RunFor(seconds(1));
  EXPECT_FALSE(answer.has_value());
  sim_.RunFor(seconds(1));
  EXPECT_EQ(answer.value_or(GcAdvance{1, 1}).new_point, 0u);
  cluster_->Read(
      [](const ClusterState& s) { EXPECT_EQ(s.gc.Get(kNullKeyspace).run.client_target, 500u); });
}

TEST_F(SafePointTest, OnlyAKeyspaceWithItsOwnSafePointsHasALifetime) {
  Bootstrap();
  cluster_->keyspaces().Create("own", {{"gc_management_type", "keyspace_level"}}, 1,
                               [](const auto&) {});
  const auto set = [&](uint32_t keyspace, int64_t ms) {
    return Ask(
        [&](auto done) { cluster_->safe_points().SetLifetime(keyspace, ms, std::move(done)); });
  };
  EXPECT_TRUE(absl::IsInvalidArgument(set(0, 3'600'000)));
  EXPECT_TRUE(absl::IsFailedPrecondition(set(1, 1))) << "below gc.min-lifetime";
  ASSERT_TRUE(set(1, 3'600'000).ok());
  Reelect();
  cluster_->Read(
      [](const ClusterState& s) { EXPECT_EQ(s.gc.Get(1).state.lifetime_ms(), 3'600'000); });
}

TEST_F(TenantsTest, AKeyspacesBarriersCannotBurdenTheStores) {
  cluster_->keyspaces().Create("a", {{"gc_management_type", "keyspace_level"}}, 1,
                               [](const auto&) {});
  ASSERT_TRUE(Sync().ok() && Change({.mode = AccessTable::ENFORCE}).ok());
  const auto holds = [&](const std::string& id) {
    return AskFor<GcState::ServiceUpdate>([&](auto done) {
             cluster_->safe_points().UpdateService(1, id, 60, 5, 0, std::move(done));
           })
        .ok();
  };
  EXPECT_FALSE(holds("\xFF"));
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(holds(std::to_string(i)));
  EXPECT_FALSE(holds("more"));
  EXPECT_TRUE(holds("7"));
}

}  // namespace
}  // namespace tikv::pd::cluster_testing
