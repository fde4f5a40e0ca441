#include "pd/cluster/forced_records.h"

#include <gtest/gtest.h>

#include "lib/base/bytes.h"

namespace tikv::pd {
namespace {

TEST(ForcedRecords, EachForcingSkipsFurther) {
  std::map<std::string, std::string> records;
  EXPECT_TRUE(ForcedRecords(records, 1'000, 1).empty());
  PutBig64(&records["/pd/cluster_id"], 7);
  PutBig64(&records["/pd/7/alloc_id"], 2'000);
  auto first = ForcedRecords(records, 1'000, 1);
  first.merge(records);
  auto second = ForcedRecords(first, 1'000, 2);
  EXPECT_EQ(GetBig64(second["/pd/7/alloc_id"]), 200'002'000u);
  EXPECT_EQ(GetBig64(second["/pd/7/timestamp"]), 11'000'000'000u);
  EXPECT_EQ(second["/pd/7/keyspaces/last_id"], "32768");
  const std::string history = "/global/config/tikv-backup/history";
  EXPECT_NE(second[history], first[history]);
}

}  // namespace
}  // namespace tikv::pd
