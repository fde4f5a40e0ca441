#include "server/load/region_traffic.h"

#include <gtest/gtest.h>

namespace tikv::server {
namespace {

pdpb::StoreStats ReportOver(RegionTraffic* traffic, uint64_t seconds) {
  pdpb::StoreStats stats;
  stats.mutable_interval()->set_end_timestamp(seconds);
  traffic->Report(&stats);
  return stats;
}

TEST(RegionTraffic, ScalesToTheHeartbeatsInterval) {
  RegionTraffic traffic;
  const std::vector<LoadSample> samples = {
      {.region = RegionId(5), .weight = 8, .keys = 2, .bytes = 100},
      {.region = RegionId(5), .weight = 4, .write = true, .keys = 1, .bytes = 10}};
  traffic.Add(samples, std::chrono::seconds(2));
  EXPECT_EQ(ReportOver(&traffic, 0).peer_stats_size(), 0);

  const pdpb::StoreStats stats = ReportOver(&traffic, 3);
  ASSERT_EQ(stats.peer_stats_size(), 2);
  const pdpb::PeerStat& region = stats.peer_stats(0);
  EXPECT_EQ(region.region_id(), 5u);
  EXPECT_EQ(region.query_stats().get(), 12u);
  EXPECT_EQ(region.read_keys(), 24u);
  EXPECT_EQ(region.read_bytes(), 1200u);
  EXPECT_EQ(region.query_stats().put(), 6u);
  EXPECT_EQ(region.written_bytes(), 60u);
  EXPECT_EQ(ReportOver(&traffic, 1).peer_stats(0).read_bytes(), 400u);

  traffic.Add({}, std::chrono::seconds(1));
  EXPECT_EQ(ReportOver(&traffic, 1).peer_stats_size(), 1);
}

TEST(RegionTraffic, ListsTheBusiestAndSumsTheRest) {
  constexpr uint64_t kRegions = RegionTraffic::kMaxCounted + 100;
  std::vector<LoadSample> samples;
  for (uint64_t id = 1; id <= kRegions; ++id)
    samples.push_back({.region = RegionId(id), .bytes = 1});
  samples[9'999].bytes = 1 << 20;
  RegionTraffic traffic;
  traffic.Add(samples, std::chrono::seconds(1));

  const pdpb::StoreStats stats = ReportOver(&traffic, 1);
  ASSERT_EQ(static_cast<size_t>(stats.peer_stats_size()), RegionTraffic::kMaxListed + 1);
  EXPECT_EQ(stats.peer_stats(0).region_id(), 10'000u);
  const pdpb::PeerStat& rest = stats.peer_stats(RegionTraffic::kMaxListed);
  EXPECT_EQ(rest.region_id(), 0u);
  EXPECT_EQ(rest.query_stats().get(), kRegions - RegionTraffic::kMaxListed);
}

}  // namespace
}  // namespace tikv::server
