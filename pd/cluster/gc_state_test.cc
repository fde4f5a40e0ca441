// Safe points, the services that hold them, and barriers.
#include "pd/cluster/gc_state.h"

#include <gtest/gtest.h>

namespace tikv::pd {
namespace {

TEST(GcState, BarriersHoldTheTransactionSafePoint) {
  GcState gc;
  using Barrier = GcState::Barrier;
  ASSERT_TRUE(gc.AdvanceTxn(100, 0).ok());
  EXPECT_FALSE(gc.SetBarrier(Barrier::kOfKeyspace, "late", 99, 10, 0).ok());
  EXPECT_FALSE(gc.SetBarrier(Barrier::kOfKeyspace, "", 200, 10, 0).ok());
  EXPECT_FALSE(gc.SetBarrier(Barrier::kOfKeyspace, "gc_worker", 200, 10, 0).ok());
  EXPECT_FALSE(gc.SetBarrier(Barrier::kOfKeyspace, "b", 200, 0, 0).ok());
  ASSERT_TRUE(gc.SetBarrier(Barrier::kOfKeyspace, "b", 200, 10, 0).ok());
  ASSERT_TRUE(gc.SetBarrier(Barrier::kGlobal, "all", 150, 5, 0).ok());
  auto advance = gc.AdvanceTxn(300, 1);
  ASSERT_TRUE(advance.ok());
  EXPECT_EQ(advance->new_point, 150u);
  EXPECT_NE(advance->blocker.find("all"), std::string::npos);
  EXPECT_EQ(gc.AdvanceTxn(300, 7)->new_point, 200u) << "the global one has ended";
  EXPECT_EQ(gc.DeleteBarrier(Barrier::kOfKeyspace, "b")->safe_point, 200u);
  EXPECT_FALSE(gc.DeleteBarrier(Barrier::kOfKeyspace, "b").has_value());
  EXPECT_EQ(gc.AdvanceTxn(300, 8, {{"sql", 250}})->new_point, 250u);
}

TEST(GcState, SafePointsRiseAndServicesHoldThem) {
  GcState gc;
  const int64_t forever = std::numeric_limits<int64_t>::max();
  gc.RaiseTo(100);
  gc.RaiseTo(50);
  EXPECT_EQ(gc.gc_safe_point(), 100u);
  EXPECT_EQ(gc.UpdateService("gc_worker", forever, 110, 0)->min.safe_point, 110u);
  EXPECT_EQ(gc.UpdateService("br", 1000, 120, 0)->min_service, "gc_worker");
  auto held = gc.UpdateService("gc_worker", forever, 130, 0);
  EXPECT_EQ(held->min_service, "br");
  EXPECT_EQ(held->min.safe_point, 120u);
  EXPECT_NE(gc.UpdateService("cdc", 1000, 5, 0)->min_service, "cdc");
  EXPECT_EQ(gc.UpdateService("br", 0, 0, 0)->min_service, "gc_worker");
  EXPECT_FALSE(gc.UpdateService("gc_worker", 100, 1, 0).ok());
  EXPECT_FALSE(gc.UpdateService("", 100, 1, 0).ok());
  EXPECT_EQ(gc.AdvanceTxn(200, 0)->new_point, 200u);
  EXPECT_FALSE(gc.AdvanceTxn(199, 0).ok());
  EXPECT_FALSE(gc.AdvanceGc(201).ok());
  EXPECT_EQ(*gc.AdvanceGc(200), 100u);
}

TEST(GcState, AServiceBehindTheTransactionSafePointIsNotTaken) {
  GcState gc;
  ASSERT_TRUE(gc.AdvanceTxn(100, 0).ok());
  const auto update = gc.UpdateService("backup", 1000, 99, 0);
  EXPECT_FALSE(update->changed);
  EXPECT_EQ(update->min.safe_point, 100u);
  EXPECT_TRUE(gc.UpdateService("backup", 1000, 100, 0)->changed);
}

TEST(GcState, ExpiredServicesDoNotCountAgainstTheLimit) {
  GcState gc;
  for (int i = 0; i < 10'000; ++i) gc.LoadService(std::to_string(i), {1, /*expired_at_s=*/10});
  EXPECT_FALSE(gc.UpdateService("backup/job", 10, 1, 5).ok());
  EXPECT_TRUE(gc.UpdateService("backup/job", 10, 1, 11).ok());
  while (!gc.DropExpiredServices(11).empty()) {
  }
  EXPECT_EQ(gc.services().size(), 1u);
}

}  // namespace
}  // namespace tikv::pd
