#include "server/cdc/inbox.h"

#include <gtest/gtest.h>

namespace tikv::server::cdc {
namespace {

// CockroachDB's rangefeeds slow writes down even if nobody uses them.
TEST(InboxTest, WritesToUnwatchedRegionsAreNotCopiedAndWakeNobody) {
  int wake_ups = 0;
  Inbox inbox([&wake_ups] { ++wake_ups; });
  inbox.SetLimit(1 << 20);
  const auto write = [&inbox](uint64_t region) {
    inbox.AfterApply({RegionId(region), CommandKind::kTransaction, "commands"});
  };
  write(1);
  inbox.Watch(RegionId(1));
  write(2);
  EXPECT_EQ(wake_ups, 0);
  write(1);
  write(1);
  inbox.Unwatch(RegionId(1));
  write(1);
  EXPECT_EQ(wake_ups, 1);
  EXPECT_EQ(inbox.Take().size(), 2U);
}

TEST(InboxTest, AFloodInOneRegionCostsAnotherNothing) {
  Inbox inbox([] {});
  inbox.SetLimit(10'000);
  inbox.Watch(RegionId(1));
  inbox.Watch(RegionId(2));
  const std::string commands(1'000, 'c');
  for (int i = 0; i < 100; ++i)
    inbox.AfterApply({RegionId(1), CommandKind::kTransaction, commands});
  inbox.AfterApply({RegionId(2), CommandKind::kTransaction, commands});
  const std::vector<RegionEvent> events = inbox.Take();
  ASSERT_LT(events.size(), 15U);
  EXPECT_TRUE(events[events.size() - 2].overflowed);
  EXPECT_EQ(events.back().region, RegionId(2));
  EXPECT_EQ(events.back().commands, commands);
}

}  // namespace
}  // namespace tikv::server::cdc
