#include "client/watch/change_log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace tikv::client {
namespace {

using protocol::RangeChange;
using testing::ElementsAre;
using testing::IsEmpty;

TEST(ChangeLog, ReportsEachChangeInTheRangeOnceAndInOrder) {
  const ChangeLogPage page{.records = {{{"", "", true, 30, 40}, 4},
                                       {{"c", "d", false, 8, 20}, 3},
                                       {{"c", "d", true, 5, 10}, 1},
                                       {{"m", "", true, 11, 99}, 2}},
                           .revision = 4};
  ChangeLog log({"b", "m"}, 10, page);
  EXPECT_EQ(log.min_revision(), 3);
  EXPECT_THAT(*log.Advance(page, 50), ElementsAre(RangeChange{"c", "d", false, 8, 20},
                                                  RangeChange{"b", "m", true, 30, 40}));
  EXPECT_EQ(log.min_revision(), 5);
  EXPECT_THAT(*log.Advance(page, 60), IsEmpty());
  EXPECT_EQ(log.position(), 60);
}

TEST(ChangeLog, WaitsForAnOpenChangeToEndOrBeWithdrawn) {
  ChangeLog log({"", ""}, 10, {});
  EXPECT_THAT(*log.Advance({.records = {{{"a", "b", true, 20, 999}, 7}}, .revision = 9}, 50),
              IsEmpty());
  EXPECT_EQ(log.position(), 20);
  EXPECT_EQ(log.min_revision(), 7);
  EXPECT_TRUE(log.blocker());
  EXPECT_EQ(log.Advance({.records = {{{"a", "b", true, 20, 25}, 10}}, .revision = 10}, 60)->size(),
            1);

  // Recorded only after the position had passed its beginning.
  EXPECT_THAT(*log.Advance({.records = {{{"a", "b", true, 55, 999}, 11}}, .revision = 11}, 70),
              IsEmpty());
  EXPECT_EQ(log.position(), 60);
  EXPECT_THAT(*log.Advance({.revision = 12}, 80), IsEmpty());
  EXPECT_EQ(log.position(), 80);
  EXPECT_FALSE(log.blocker());
}

TEST(ChangeLog, NoticesAnotherHistoryAndPossibleLosses) {
  ChangeLog log({"", ""}, 10, {.revision = 5});
  EXPECT_FALSE(log.NeedsSafePoint({.revision = 6}, 20));
  EXPECT_TRUE(log.NeedsSafePoint({.revision = 6, .last_change = "new"}, 20));
  EXPECT_TRUE(log.NeedsSafePoint({.revision = 6}, uint64_t{1} << 40));
  EXPECT_TRUE(absl::IsFailedPrecondition(log.Advance({.revision = 4}, 20).status()));
  EXPECT_TRUE(
      absl::IsFailedPrecondition(log.Advance({.revision = 6, .history = "x"}, 20).status()));
}

}  // namespace
}  // namespace tikv::client
