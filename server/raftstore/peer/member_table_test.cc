#include "server/raftstore/peer/member_table.h"

#include <gtest/gtest.h>

namespace tikv::server {
namespace {

constexpr uint64_t kTableMember = 2;

TEST(MemberTable, AnEntryIsDueAfterAWholePeriod) {
  MemberTable table;
  table.Expect(5);
  EXPECT_TRUE(table.Lags(kTableMember, 0));
  table.Tick(9, 1);
  EXPECT_FALSE(table.Lags(kTableMember, 5));
  table.Tick(12, 1);
  EXPECT_TRUE(table.Lags(kTableMember, 8));
  EXPECT_FALSE(table.Lags(kTableMember, 9));
}

TEST(MemberTable, AMemberLagsWhileItReportsLessThanIsDue) {
  MemberTable table;
  table.Expect(9);
  table.NoteApplied(kTableMember, 8);
  EXPECT_TRUE(table.Lags(kTableMember, 9));
  table.NoteApplied(kTableMember, 9);
  EXPECT_FALSE(table.Lags(kTableMember, 9));
  table.NoteApplied(kTableMember, 0);
  EXPECT_FALSE(table.Lags(kTableMember, 9));
}

// Every member acknowledges an entry before it applies it.
TEST(MemberTable, AReportDoesNotCountAgainstEntriesThatWereNotDueYet) {
  MemberTable table;
  table.Expect(8);
  table.NoteApplied(kTableMember, 8);
  table.Tick(9, 1);
  table.Tick(9, 1);
  EXPECT_FALSE(table.Lags(kTableMember, 9));
}

}  // namespace
}  // namespace tikv::server
