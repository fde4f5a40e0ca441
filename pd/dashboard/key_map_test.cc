#include "pd/dashboard/key_map.h"

#include <fmt/core.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace tikv::pd::dashboard {
namespace {

using testing::ElementsAre;

// Their ids count from 1.
StoreTable StoresIn(const std::vector<std::string>& zones) {
  StoreTable table;
  for (const std::string& zone : zones) {
    metapb::Store store;
    store.set_id(table.all().size() + 1);
    metapb::StoreLabel* label = store.add_labels();
    label->set_key("zone");
    label->set_value(zone);
    table.Load(store);
  }
  return table;
}

// On stores 1 to 4, and led by the first.
std::shared_ptr<RegionInfo> NumberedRegion(uint64_t id) {
  auto region = std::make_shared<RegionInfo>();
  region->meta.set_id(id);
  region->meta.set_start_key(fmt::format("{:04}", id));
  region->meta.set_end_key(fmt::format("{:04}", id + 1));
  for (uint64_t store = 1; store <= 4; ++store) region->meta.add_peers()->set_store_id(store);
  region->leader.set_id(1);
  region->leader.set_store_id(1);
  region->measured_bytes = 10;
  return region;
}

TEST(KeyMap, RowsAreZonesOrStoresAndBounded) {
  EXPECT_EQ(ZoneLabel(StoresIn({"a"}), {"region", "zone"}), "zone");
  EXPECT_EQ(ZoneLabel(StoresIn({""}), {"dc", "host"}), "dc");
  EXPECT_THAT(MapRows::Of(StoresIn({"b", "", "b"}), "zone").names, ElementsAre("no zone", "b"));
  EXPECT_THAT(MapRows::Of(StoresIn({"a", "a"}), "zone").names, ElementsAre("store 1", "store 2"));
  const MapRows many = MapRows::Of(StoresIn(std::vector<std::string>(50)), "zone");
  EXPECT_EQ(many.names.size(), kMaxRows);
  EXPECT_EQ(many.names[many.by_store.at(50)], "all others");
}

TEST(KeyMap, CountsEachRegionOnce) {
  const MapRows rows = MapRows::Of(StoresIn({"a", "b", "b"}), "zone");  // Store 4 is unknown.
  for (const size_t count : {0, 1, 128, 129, 1000}) {
    std::vector<RegionPtr> regions;
    while (regions.size() < count) regions.push_back(NumberedRegion(regions.size()));
    const std::vector<Bucket> buckets = SumRegions(regions, rows, {}, 0);
    EXPECT_EQ(buckets.size(), std::min(count, kMaxBuckets));
    size_t seen = 0;
    for (const Bucket& bucket : buckets) {
      EXPECT_EQ(bucket.start, fmt::format("{:04}", seen));
      seen += bucket.regions;
      EXPECT_EQ(bucket.end, fmt::format("{:04}", seen));
      EXPECT_EQ(bucket.size_bytes, 10 * bucket.regions);
      EXPECT_THAT(bucket.leaders, ElementsAre(bucket.regions, 0));
      EXPECT_THAT(bucket.replicas, ElementsAre(bucket.regions, 2 * bucket.regions));
    }
    EXPECT_EQ(seen, count);
  }
}

TEST(KeyMap, RoundsLongKeysOutwards) {
  const auto region = NumberedRegion(1);
  region->meta.set_start_key(std::string(5000, 'a'));
  region->meta.set_end_key(std::string(5001, 'a'));
  const Bucket bucket = SumRegions({region}, {}, {}, 0).at(0);
  EXPECT_EQ(bucket.start, std::string(kMaxKeyBytes, 'a'));
  EXPECT_EQ(bucket.end, std::string(kMaxKeyBytes - 1, 'a') + "b");
}

TEST(KeyMap, PrefersHotStatisticsAndForgetsOldTraffic) {
  const auto region = NumberedRegion(1);
  region->written_bytes = 600;
  region->interval_start_s = 940;
  region->interval_end_s = 1000;
  EXPECT_EQ(SumRegions({region}, {}, {}, 1010).at(0).traffic.written, 10);
  EXPECT_EQ(SumRegions({region}, {}, {{1, Traffic{0, 99}}}, 1010).at(0).traffic.written, 99);
  EXPECT_EQ(SumRegions({region}, {}, {}, 2000).at(0).traffic.written, 0);
}

}  // namespace
}  // namespace tikv::pd::dashboard
