#include "pd/meta/replica/member_directory.h"

#include <gtest/gtest.h>

#include "pd/meta/testing/members.h"

namespace tikv::pd::meta {
namespace {

TEST_F(MembersTest, TheDirectoryKnowsWhichMembersAreAlive) {
  Node& node = *nodes_[1];
  MemberDirectory directory(1, node.machine.clock());
  directory.OnHeard(8);
  EXPECT_TRUE(directory.IsAlive(8)) << "a member that joins has no list yet";
  directory.Publish(node.store->machine());
  EXPECT_EQ(directory.Members().size(), 3u);
  for (uint64_t id : {2, 9}) directory.OnHeard(id);
  EXPECT_TRUE(directory.IsAlive(2));
  EXPECT_FALSE(directory.IsAlive(3));
  EXPECT_FALSE(directory.IsAlive(9));
  sim_.RunFor(std::chrono::seconds(4));
  EXPECT_FALSE(directory.IsAlive(2));
  EXPECT_TRUE(directory.IsAlive(1));
}

}  // namespace
}  // namespace tikv::pd::meta
