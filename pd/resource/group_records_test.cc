#include "pd/resource/group_records.h"

#include <gtest/gtest.h>

#include "pd/cluster/testing/fake_meta_store.h"

namespace tikv::pd {
namespace {

// Groups are told apart by their priorities.
class GroupRecordsTest : public testing::Test {
 protected:
  GroupRecords Of(uint32_t keyspace) { return {&store_, keyspace, shared_}; }
  absl::Status Apply(const absl::StatusOr<meta::Txn>& txn) {
    // The fake store cannot compare revisions.
    if (txn.ok()) store_.Commit({.then = txn->then}, [](absl::StatusOr<meta::TxnResult>) {});
    return txn.status();
  }
  absl::Status Put(uint32_t keyspace, const std::string& name, uint32_t priority) {
    ResourceGroup group;
    group.set_name(name);
    group.set_priority(priority);
    group.mutable_keyspace_id()->set_value(keyspace);
    return Apply(Of(keyspace).PlanPut(group));
  }
  std::string Listed(uint32_t keyspace) {
    std::string text;
    const auto groups = Of(keyspace).List();
    for (const ResourceGroup& group : *groups) {
      EXPECT_EQ(Of(keyspace).Get(group.name())->priority(), group.priority());
      text += fmt::format("{}={} ", group.name(), group.priority());
    }
    return text;
  }

  FakeMetaStore store_{1};
  bool shared_ = false;
};

TEST_F(GroupRecordsTest, KeyspacesHaveTheirOwnGroups) {
  ASSERT_TRUE(Put(1, "app", 1).ok());
  ASSERT_TRUE(Put(10, "app", 2).ok());
  ASSERT_TRUE(Put(10, "default", 3).ok());
  ASSERT_TRUE(Put(kNullKeyspace, "app", 4).ok());
  EXPECT_NE(store_.Value("resource_group/keyspace/settings/1/app"), "");
  EXPECT_EQ(Listed(1), "app=1 default=8 ");
  ASSERT_TRUE(Apply(Of(1).PlanDelete("app")).ok());
  EXPECT_TRUE(absl::IsNotFound(Of(1).Get("app").status()));
  EXPECT_EQ(Listed(0), "default=8 ");
  EXPECT_EQ(Listed(10), "app=2 default=3 ");
  EXPECT_EQ(Listed(kNullKeyspace), "app=4 default=8 ");
}

TEST_F(GroupRecordsTest, ReleasedRecordsBelongToTheKeyspaceThatTheyName) {
  shared_ = true;
  for (const char* name : {"a", "b", "c"}) ASSERT_TRUE(Put(1, name, 1).ok());
  EXPECT_NE(store_.Value("resource_group/settings/a"), "");
  EXPECT_EQ(Listed(2), "a=1 b=1 c=1 default=8 ");

  shared_ = false;
  for (const uint32_t other : {2u, kNullKeyspace}) {
    EXPECT_EQ(Listed(other), "default=8 ");
    ASSERT_TRUE(Apply(Of(other).PlanDelete("a")).ok());
    ASSERT_TRUE(Put(other, "b", 2).ok());
  }
  EXPECT_EQ(Listed(1), "a=1 b=1 c=1 default=8 ");
  ASSERT_TRUE(Put(1, "a", 3).ok());
  EXPECT_EQ(store_.Value("resource_group/settings/a"), "");
  ASSERT_TRUE(Apply(Of(1).PlanDelete("c")).ok());
  EXPECT_EQ(Listed(1), "a=3 b=1 default=8 ");
}

TEST_F(GroupRecordsTest, RefusesBadGroups) {
  EXPECT_FALSE(Put(1, "", 1).ok());
  EXPECT_FALSE(Put(1, "a/b", 1).ok());
  EXPECT_FALSE(Put(1, "a", 17).ok());
  EXPECT_FALSE(Of(1).PlanDelete("default").ok());
  ResourceGroup large = *Of(1).Get("default");
  large.mutable_background_settings()->add_job_types(
      std::string(GroupRecords::kMaxGroupBytes, 'x'));
  EXPECT_FALSE(Of(1).PlanPut(large).ok());
}

TEST_F(GroupRecordsTest, AFullKeyspaceCanOnlyChangeItsGroups) {
  for (int i = 0; i < GroupRecords::kMaxGroups; ++i) ASSERT_TRUE(Put(1, std::to_string(i), 1).ok());
  EXPECT_FALSE(Put(1, "more", 1).ok());
  EXPECT_TRUE(Put(1, "0", 2).ok());
  EXPECT_TRUE(Put(2, "more", 1).ok());
}

TEST(NarrowToKeyspaceTest, ChangesOnlyThePrefixOfOneKeyspace) {
  const std::string root = "resource_group/keyspace/settings/";
  EXPECT_TRUE(NarrowToKeyspace(meta::KeySelector::Prefix(root + "1")).contains(root + "1/app"));
  EXPECT_FALSE(NarrowToKeyspace(meta::KeySelector::Prefix(root + "1")).contains(root + "10/app"));
  EXPECT_TRUE(NarrowToKeyspace(meta::KeySelector::Prefix(root)).contains(root + "10/app"));
  EXPECT_TRUE(NarrowToKeyspace({root + "1", root + "3"}).contains(root + "10/app"));
}

}  // namespace
}  // namespace tikv::pd
