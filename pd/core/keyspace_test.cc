#include "pd/core/keyspace.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/base/bytes.h"

namespace tikv::pd {
namespace {

TEST(KeyspaceBounds, AreTheEncodedPrefixes) {
  const auto bounds = KeyspaceBounds(0x01FF);
  EXPECT_EQ(Hex(bounds[0]), "720001FF00000000FB");
  EXPECT_EQ(Hex(bounds[1]), "7200020000000000FB");
  EXPECT_EQ(Hex(bounds[2]), "780001FF00000000FB");
  EXPECT_EQ(Hex(bounds[3]), "7800020000000000FB");
}

TEST(KeyspaceTable, FindsTheBoundsInsideARange) {
  KeyspaceTable table;
  const auto first = KeyspaceBounds(0), second = KeyspaceBounds(1);
  EXPECT_THAT(table.BoundsInside("", "", 10), testing::ElementsAreArray(first));
  EXPECT_THAT(table.BoundsInside(first[0], first[1], 10), testing::IsEmpty());
  EXPECT_THAT(table.BoundsInside("", "", 1), testing::ElementsAre(first[0]));
  ASSERT_EQ(table.Create("a", {}, 1)->id(), 1u);
  EXPECT_THAT(table.BoundsInside(first[1], first[2], 10), testing::ElementsAre(second[1]));
}

TEST(KeyspaceTable, RefusesBadNamesAndConfigurations) {
  KeyspaceTable table;
  for (const std::string name : {"", "DEFAULT", "a/b", "a b"}) {
    EXPECT_FALSE(table.Create(name, {}, 1).ok()) << name;
  }

  EXPECT_FALSE(
      table.Create("a", {{"k", std::string(KeyspaceTable::kMaxConfigBytes, 'v')}}, 1).ok());
  ASSERT_TRUE(table.Create("a", {{"k", "v"}}, 1).ok());
  EXPECT_TRUE(absl::IsAlreadyExists(table.Create("a", {}, 1).status()));
  EXPECT_TRUE(table.Configure(1, {{"k", std::nullopt}})->config().empty());
  EXPECT_EQ(table.From(0, 0).size(), 2u);
}

TEST(KeyspaceTable, TheKindOfGcIsFixedAtCreation) {
  KeyspaceTable table;
  ASSERT_TRUE(table.Create("own", {{"gc_management_type", "keyspace_level"}}, 1).ok());
  ASSERT_TRUE(table.Create("unified", {}, 1).ok());
  EXPECT_FALSE(table.Configure(1, {{"gc_management_type", std::nullopt}}).ok());
  EXPECT_FALSE(table.Configure(2, {{"gc_management_type", "keyspace_level"}}).ok());
  EXPECT_TRUE(table.Configure(2, {{"gc_management_type", "unified"}}).ok());
}

TEST(KeyspaceTable, StatesChangeInOrder) {
  KeyspaceTable table;
  ASSERT_TRUE(table.Create("a", {}, 1).ok());
  EXPECT_FALSE(table.SetState(0, keyspacepb::DISABLED, 2).ok());
  EXPECT_FALSE(table.SetState(1, keyspacepb::ARCHIVED, 2).ok());
  EXPECT_EQ(table.SetState(1, keyspacepb::DISABLED, 3)->state_changed_at(), 3);
  EXPECT_TRUE(table.SetState(1, keyspacepb::ARCHIVED, 4).ok());
  EXPECT_FALSE(table.SetState(1, keyspacepb::ENABLED, 5).ok());
  EXPECT_FALSE(table.Configure(1, {{"k", "v"}}).ok());
  EXPECT_TRUE(absl::IsNotFound(table.SetState(2, keyspacepb::DISABLED, 5).status()));
}

TEST(KeyspaceTable, ReservedIdsMustBeAskedFor) {
  KeyspaceTable table;
  table.Reserve(20'000);
  EXPECT_EQ(table.Create("old", {}, 1, 7)->id(), 7u);
  EXPECT_EQ(table.Create("new", {}, 1)->id(), 20'001u);
  EXPECT_FALSE(table.Create("beyond", {}, 1, KeyspaceTable::kMaxId + 1).ok());
}

TEST(KeyspaceTable, APurgeFreesThePlaceAndTheBoundsButNotTheId) {
  KeyspaceTable table;
  constexpr uint32_t kLast = KeyspaceTable::kMaxKeyspaces - 1;
  for (uint32_t id = 1; id <= kLast; ++id)
    ASSERT_TRUE(table.Create(std::to_string(id), {}, 0).ok());
  EXPECT_FALSE(table.Delete(0, 0, 0).ok());
  ASSERT_TRUE(table.Delete(kLast, 0, 0).ok());
  EXPECT_FALSE(table.Create("more", {}, 0).ok());
  table.BeginPurge(kLast, 0);
  table.FinishPurge(kLast);
  EXPECT_TRUE(table.IsBound(KeyspaceBounds(kLast)[0])) << "its neighbor ends there";
  EXPECT_FALSE(table.IsBound(KeyspaceBounds(kLast)[1]));
  EXPECT_EQ(table.Create("more", {}, 0)->id(), kLast + 1);
  ASSERT_TRUE(table.SetState(3, keyspacepb::DISABLED, 0).ok());
  EXPECT_THAT(table.ClosedIds(), testing::ElementsAre(3, kLast));
}

}  // namespace
}  // namespace tikv::pd
