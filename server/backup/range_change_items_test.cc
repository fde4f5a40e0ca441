#include "server/backup/range_change_items.h"

#include <gtest/gtest.h>

#include "proto/pdpb.pb.h"

namespace tikv::server {
namespace {

pdpb::StoreGlobalConfigRequest ParsedItemRequest(const RangeChangeLog::Item& item) {
  pdpb::StoreGlobalConfigRequest request;
  EXPECT_TRUE(request.ParseFromString(StoreItemRequest(item)));
  return request;
}

TEST(StoreItemRequest, AnEmptyPayloadDeletesTheItem) {
  const auto request = ParsedItemRequest({.name = "a"});
  ASSERT_EQ(request.changes_size(), 1);
  EXPECT_EQ(request.changes(0).kind(), pdpb::DELETE);
}

TEST(StoreItemRequest, EachAttemptMarksAChangeWithANewValue) {
  const RangeChangeLog::Item item{.name = "a", .payload = "b", .changed = true};
  const auto first = ParsedItemRequest(item), second = ParsedItemRequest(item);
  ASSERT_EQ(first.changes_size(), 2);
  EXPECT_EQ(first.changes(0).payload(), "b");
  EXPECT_NE(first.changes(1).payload(), second.changes(1).payload());
}

}  // namespace
}  // namespace tikv::server
