#include "pd/core/merge_history.h"

#include <gtest/gtest.h>

namespace tikv::pd {
namespace {

RegionInfo RegionFrom(const char* start, uint64_t id, uint64_t version) {
  RegionInfo region;
  region.meta.set_id(id);
  region.meta.set_start_key(start);
  region.meta.mutable_region_epoch()->set_version(version);
  return region;
}

TEST(MergeHistory, OutdatesOnlyOldClaimsToTheLostKey) {
  MergeHistory history;
  history.Add(RegionFrom("b", 1, 2), RegionFrom("a", 2, 9));
  EXPECT_TRUE(history.Outdates(RegionFrom("b", 1, 8)));
  EXPECT_FALSE(history.Outdates(RegionFrom("c", 1, 8)));
  EXPECT_FALSE(history.Outdates(RegionFrom("b", 1, 10)));
}

TEST(MergeHistory, ALoadedRingGoesOnWithItsOldestSlot) {
  const RegionInfo target = RegionFrom("a", 99'999, 9);
  MergeHistory history, loaded;
  std::map<uint64_t, std::string> slots;
  for (uint64_t id = 1; id <= MergeHistory::kSlots + 2; ++id) {
    const MergeHistory::Record record = history.Add(RegionFrom("b", id, 2), target);
    slots[record.slot] = record.value;
  }
  for (const auto& [slot, value] : slots) loaded.Load(value);
  loaded.Load("cut off");
  EXPECT_EQ(loaded.Add(RegionFrom("b", 9'999, 2), target).slot, 2);
  EXPECT_FALSE(loaded.Outdates(RegionFrom("b", 3, 2)));
  EXPECT_TRUE(loaded.Outdates(RegionFrom("b", 4, 2)));
}

}  // namespace
}  // namespace tikv::pd
