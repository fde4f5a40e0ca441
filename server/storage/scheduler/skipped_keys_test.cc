#include "server/storage/scheduler/skipped_keys.h"

#include <gtest/gtest.h>

namespace tikv::server {
namespace {

TEST(SkippedKeys, ShowsTheWorstRegionsUntilTheyHaveBeenQuietForAWindow) {
  SkippedKeys skipped;
  const MonotonicTime start;
  for (uint64_t id = 1; id <= 9; ++id) skipped.Add(RegionId(id), id, start);
  skipped.Add(RegionId(2), 100, start);
  const auto worst = skipped.Worst(start);
  ASSERT_EQ(worst.size(), SkippedKeys::kShown);
  EXPECT_EQ(worst[0], std::pair(RegionId(2), uint64_t{102}));
  EXPECT_EQ(worst[1].first, RegionId(9));
  EXPECT_EQ(skipped.Worst(start + SkippedKeys::kWindow), worst);
  EXPECT_TRUE(skipped.Worst(start + 2 * SkippedKeys::kWindow).empty());
}

}  // namespace
}  // namespace tikv::server
