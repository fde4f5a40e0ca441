#include "pd/cluster/storage_meter.h"

#include "pd/cluster/testing/tenants_fixture.h"

namespace tikv::pd::cluster_testing {
namespace {

TEST(QuotaLevelOf, LeavesHeadroom) {
  constexpr uint64_t kMib = 1 << 20;
  EXPECT_EQ(QuotaLevelOf(UINT64_MAX, 0), QuotaLevel::kWithin);
  EXPECT_EQ(QuotaLevelOf(kMib - 1, kMib), QuotaLevel::kWithin);
  EXPECT_EQ(QuotaLevelOf(kMib, kMib), QuotaLevel::kOver);
  EXPECT_EQ(QuotaLevelOf(256 * kMib, kMib), QuotaLevel::kOver);
  EXPECT_EQ(QuotaLevelOf(257 * kMib, kMib), QuotaLevel::kFarOver);
  EXPECT_EQ(QuotaLevelOf(4999 * kMib, 4000 * kMib), QuotaLevel::kOver);
  EXPECT_EQ(QuotaLevelOf(5000 * kMib, 4000 * kMib), QuotaLevel::kFarOver);
}

TEST_F(TenantsTest, OnlyATenantsOwnRegionsCount) {
  ASSERT_TRUE(Put(Tenant("a", 100)).ok());
  ReportRange(1, "", "a0", 1'000'000);
  ReportRange(2, "a9", "", 1'000'000);
  const uint64_t count = StorageMeter::kRegionsPerTick + 10;
  for (uint64_t i = 1000; i < 1000 + count; ++i)
    ReportRange(i, fmt::format("a{}", i), fmt::format("a{}", i + 1), 10);
  SyncFor(2);
  EXPECT_EQ(Access().grants[0].storage.bytes, 10 * count);
  EXPECT_EQ(Access().grants[0].storage.regions, count);
}

TEST_F(TenantsTest, AFailoverLiftsNoQuota) {
  ASSERT_TRUE(Put(Tenant("a", 100)).ok());
  ReportRange(1, "a", "a5", 1 << 30);
  ReportRange(2, "a5", "b", 10);
  SyncFor(2);
  EXPECT_THAT(restrictions_.far_over_quota(), testing::ElementsAre("a"));

  Reelect();
  EXPECT_FALSE(Sync()->has_restrictions());
  ReportRange(2, "a5", "b", 10);
  SyncFor(3);
  EXPECT_THAT(restrictions_.far_over_quota(), testing::ElementsAre("a"));
  ASSERT_TRUE(Put(Tenant("a", 1 << 30)).ok() && Sync().ok());
  EXPECT_THAT(restrictions_.far_over_quota(), testing::IsEmpty());
  EXPECT_THAT(restrictions_.over_quota(), testing::ElementsAre("a"));

  ReportRange(1, "a", "a5", 10);
  SyncFor(2);
  EXPECT_THAT(restrictions_.over_quota(), testing::IsEmpty());
  Reelect();
  EXPECT_FALSE(Sync()->has_restrictions());
}

TEST_F(TenantsTest, AQuotaRaisesTheLimitOnRegions) {
  ASSERT_TRUE(Put(Tenant("a")).ok());
  for (uint64_t i = 1000; i < 1000 + RegionLimitOf(0, 0); ++i)
    ReportRange(i, fmt::format("a{}", i), fmt::format("a{}", i + 1));
  SyncFor(2);
  EXPECT_THAT(restrictions_.out_of_regions(), testing::ElementsAre("a"));
  ASSERT_TRUE(Put(Tenant("a", 1 << 30)).ok() && Sync().ok());
  EXPECT_THAT(restrictions_.out_of_regions(), testing::IsEmpty());
}

}  // namespace
}  // namespace tikv::pd::cluster_testing
