// How far the filling and emptying of stores is.
#include "pd/cluster/progress.h"

#include <gtest/gtest.h>

namespace tikv::pd {
namespace {

TEST(StoreProgress, ShowsHowFarAndHowLong) {
  StoreProgress progress;
  EXPECT_FALSE(progress.Of(StoreId(1)).has_value());
  progress.Update(StoreId(1), kRemoving, 100, 0);
  EXPECT_EQ(progress.Of(StoreId(1))->done, 0);
  EXPECT_EQ(progress.Of(StoreId(1))->left_seconds, std::numeric_limits<double>::max());
  progress.Update(StoreId(1), kRemoving, 75, 5'000);
  EXPECT_DOUBLE_EQ(progress.Of(StoreId(1))->done, 0.25);
  EXPECT_DOUBLE_EQ(progress.Of(StoreId(1))->mib_per_second, 5);
  EXPECT_DOUBLE_EQ(progress.Of(StoreId(1))->left_seconds, 15);
  // Regions may grow while they wait.
  progress.Update(StoreId(1), kRemoving, 120, 6'000);
  EXPECT_EQ(progress.Of(StoreId(1))->done, 0);
  progress.Update(StoreId(2), kRemoving, 0, 6'000);
  EXPECT_EQ(progress.Of(StoreId(2))->done, 1) << "nothing to move";
  EXPECT_DOUBLE_EQ(progress.Overall(kRemoving)->done, 0.5);
  EXPECT_FALSE(progress.Overall(kPreparing).has_value());
  progress.Update(StoreId(2), kPreparing, 40, 7'000);
  progress.Update(StoreId(2), kPreparing, 30, 8'000);
  EXPECT_DOUBLE_EQ(progress.Overall(kPreparing)->done, 0.25) << "another action starts anew";
  progress.Forget(StoreId(1));
  progress.Forget(StoreId(2));
  EXPECT_FALSE(progress.Overall(kRemoving).has_value());
}

}  // namespace
}  // namespace tikv::pd
