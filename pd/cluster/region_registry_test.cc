#include "pd/cluster/region_registry.h"

#include "pd/cluster/testing/cluster_fixture.h"

namespace tikv::pd::cluster_testing {
namespace {

TEST_F(ClusterTest, ANewLeaderServesWhileItLoadsManyRegions) {
  constexpr uint64_t kRegions = 18'000;
  Bootstrap();
  for (uint64_t n = 0; n < kRegions; ++n) ReportRegion(n, kRegions);
  meta_.Lead(false);
  sim_.RunReady();
  EXPECT_TRUE(sink_->ended) << "only a new stream makes idle regions report";
  meta_.Lead(true);
  ASSERT_TRUE(sim_.RunUntil([&] { return cluster_->bootstrapped(); }, seconds(1)));
  EXPECT_TRUE(cluster_->Read([](const ClusterState& s) { return s.loading; }));
  EXPECT_TRUE(cluster_->regions().DefersHeartbeats());
  ReportRegion(kRegions - 1, kRegions, 7);
  sim_.RunReady();
  EXPECT_FALSE(cluster_->regions().DefersHeartbeats());
  cluster_->Read([&](const ClusterState& s) {
    EXPECT_FALSE(s.loading);
    EXPECT_TRUE(s.regions.Covered());
    EXPECT_EQ(s.regions.ByKey("z")->approximate_keys, 7u) << "the report is newer";
  });
  EXPECT_EQ(cluster_->regions().Scan("", "", 0).size(), kRegions);
  EXPECT_EQ(cluster_->regions().Scan("00100", "", 2'048).back()->start(), "02147");
  EXPECT_EQ(cluster_->regions().Scan("00100", "01124", 0).size(), 1'024u);
}

TEST_F(ClusterTest, LoadingEndsWithTheTermOrWhenAllRegionsAreDropped) {
  constexpr uint64_t kRegions = 16'384 + 2 * 1'024;  // The last batch is empty.
  Bootstrap();
  for (uint64_t n = 0; n < kRegions; ++n) ReportRegion(n, kRegions);
  const auto size = [&] { return cluster_->regions().Lookup(std::mem_fn(&RegionTable::size)); };
  const auto load_one_batch = [&] {
    meta_.Lead(false);
    sim_.RunReady();
    meta_.Lead(true);
    ASSERT_TRUE(sim_.RunUntil([&] { return size() == kRegions - 1'024; }, seconds(1)));
  };
  load_one_batch();
  Reelect();
  EXPECT_EQ(size(), kRegions);
  EXPECT_FALSE(cluster_->regions().DefersHeartbeats());
  load_one_batch();
  cluster_->regions().DropAll();
  sim_.RunReady();
  EXPECT_EQ(size(), 0u);
  EXPECT_FALSE(cluster_->regions().DefersHeartbeats());
}

TEST_F(ClusterTest, SchedulingWaitsWhileRegionsAreStillArriving) {
  Bootstrap();
  const auto prepared_after = [&](milliseconds wait) {
    sim_.RunFor(wait);
    return cluster_->Read([](const ClusterState& s) { return s.prepared; });
  };
  for (uint64_t n = 0; n < 5; ++n) {
    ReportRegion(n, 10);
    EXPECT_FALSE(prepared_after(seconds(2)));
  }
  EXPECT_TRUE(prepared_after(seconds(2))) << "the other keys may have no leader";
}

TEST_F(ClusterTest, SplitIdsAreFreshAndEpochsAreChecked) {
  Bootstrap();
  Settle();
  auto ask = [&](metapb::Region r, uint32_t n) {
    absl::StatusOr<std::vector<pdpb::SplitID>> out = absl::UnknownError("no answer");
    cluster_->regions().AllocateSplitIds(r, n, [&](auto ids) { out = std::move(ids); });
    sim_.RunReady();
    return out;
  };
  auto ids = ask(region_, 3);
  ASSERT_TRUE(ids.ok());
  std::set<uint64_t> seen;
  for (const auto& id : *ids) {
    EXPECT_TRUE(seen.insert(id.new_region_id()).second);
    for (uint64_t p : id.new_peer_ids()) EXPECT_TRUE(seen.insert(p).second);
  }
  EXPECT_EQ(seen.size(), 6u);
  metapb::Region stale = region_;
  stale.mutable_region_epoch()->set_version(0);
  EXPECT_TRUE(absl::IsInvalidArgument(ask(stale, 1).status()));
  stale.set_id(99);
  EXPECT_TRUE(absl::IsNotFound(ask(stale, 1).status()));
}

TEST_F(ClusterTest, ALateHeartbeatDoesNotBringBackAMergedRegion) {
  Bootstrap();
  for (uint64_t n : {0, 1}) ReportRegion(n, 2);
  auto source = HeartbeatOf(1, 2), target = HeartbeatOf(0, 1);
  source.mutable_region()->mutable_region_epoch()->set_version(3);
  target.mutable_region()->mutable_region_epoch()->set_version(4);
  ASSERT_EQ(Deliver(target), "");
  EXPECT_THAT(Deliver(source), testing::HasSubstr("stale"));
  sim_.RunReady();
  cluster_->regions().DropAll();  // As on a member that has saved none.
  Reelect();
  EXPECT_THAT(Deliver(source), testing::HasSubstr("has been merged"));
  EXPECT_EQ(Deliver(target), "");
}

}  // namespace
}  // namespace tikv::pd::cluster_testing
