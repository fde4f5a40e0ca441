#include "server/raftstore/router/region_map.h"

#include <gtest/gtest.h>

namespace tikv::server {
namespace {

RegionMap::Region Span(uint64_t id, const char* start, const char* end, uint64_t store = 1) {
  auto region = std::make_shared<metapb::Region>();
  region->set_id(id);
  region->set_start_key(start);
  region->set_end_key(end);
  region->add_peers()->set_store_id(store);
  return region;
}

TEST(RegionMap, FindsOverlaps) {
  RegionMap map;
  map.Replace(nullptr, {Span(1, "b", "d"), Span(2, "f", "")});
  EXPECT_FALSE(map.Overlaps("", "b", RegionId()));
  EXPECT_FALSE(map.Overlaps("d", "f", RegionId()));
  EXPECT_TRUE(map.Overlaps("c", "e", RegionId()));
  EXPECT_FALSE(map.Overlaps("c", "e", RegionId(1)));
  EXPECT_TRUE(map.Overlaps("c", "", RegionId(1)));
  EXPECT_TRUE(map.Overlaps("z", "", RegionId()));
  EXPECT_EQ(map.Intersecting("c", "g"), (std::vector{RegionId(1), RegionId(2)}));
}

TEST(RegionMap, FindsRegionsByIdThroughSplitsAndMerges) {
  RegionMap map;
  const auto whole = Span(1, "", ""), left = Span(2, "", "m"), right = Span(1, "m", "");
  map.Replace(nullptr, {whole});
  map.Replace(whole, {left, right});
  EXPECT_EQ(map.Find(RegionId(1)), right);
  map.Merge(*left, *right, whole);
  EXPECT_EQ(map.Find(RegionId(1)), whole);
  EXPECT_EQ(map.Find(RegionId(2)), nullptr);
}

TEST(RegionMap, CountsTheStoresOfMembers) {
  RegionMap map;
  const auto first = Span(1, "", "m", 7);
  map.Replace(nullptr, {first, Span(2, "m", "", 8)});
  map.Replace(first, {Span(1, "", "m", 9)});
  EXPECT_EQ(map.Stores(), (std::vector{StoreId(8), StoreId(9)}));
}

TEST(RegionMap, ClaimsExcludeEachOtherAndWaitForCleanups) {
  RegionMap map;
  const auto old = Span(9, "a", "c");
  map.BeginCleanup(old);
  EXPECT_FALSE(map.Claim(Span(1, "b", "e")));
  map.EndCleanup(old);
  EXPECT_TRUE(map.Claim(Span(1, "b", "e")));
  EXPECT_FALSE(map.Claim(Span(2, "d", "f")));
  EXPECT_FALSE(map.Claim(Span(1, "x", "y")));
  EXPECT_FALSE(map.BeginSplit(RegionId(1), PeerId(11)));
  map.Unclaim(RegionId(1));
  EXPECT_TRUE(map.Claim(Span(2, "d", "f")));
}

TEST(RegionMap, ASplitTakesOverOnlyItsOwnReplica) {
  RegionMap map;
  const RegionId child(1);
  ASSERT_TRUE(map.AddUninitialized(child, PeerId(11)));
  EXPECT_FALSE(map.BeginSplit(child, PeerId(10)));
  EXPECT_TRUE(map.BeginSplit(child, PeerId(11)));
  EXPECT_EQ(map.uninitialized(), 0U);
  EXPECT_FALSE(map.BeginDestroy(child));
  EXPECT_FALSE(map.AddUninitialized(child, PeerId(12)));
  EXPECT_FALSE(map.Claim(Span(1, "a", "b")));
  map.EndTransition(child);
  EXPECT_TRUE(map.BeginDestroy(child));
  EXPECT_FALSE(map.BeginSplit(child, PeerId(11)));
}

}  // namespace
}  // namespace tikv::server
