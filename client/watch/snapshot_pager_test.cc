#include "client/watch/snapshot_pager.h"

#include <gtest/gtest.h>

namespace tikv::client {
namespace {

TEST(SnapshotPagerTest, LargeValuesAfterSmallOnesComeInBoundedBatches) {
  SnapshotPager pager("", 10'000);
  pager.AddPage({{"a", ""}, {"b", ""}, {"c", ""}, {"d", ""}});
  EXPECT_EQ(pager.Take().size(), 4U);
  EXPECT_EQ(pager.next_limit(), 8U);

  const std::string large(6'000, 'v');
  pager.AddPage({{"e", large}, {"f", large}, {"g", large}});
  EXPECT_FALSE(pager.scanned()) << "the page is short because of its bytes";
  EXPECT_EQ(pager.next_key(), std::string("g") + '\0');
  EXPECT_EQ(pager.next_limit(), 1U);
  EXPECT_EQ(pager.Take().size(), 2U);
  EXPECT_EQ(pager.Take().at(0).key, "g");

  pager.AddPage({});
  EXPECT_TRUE(pager.scanned());
  EXPECT_FALSE(pager.has_rows());
}

}  // namespace
}  // namespace tikv::client
