// Replicas are apart, under a scheduler that packs pods wherever it may.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "operator/reconcile/testing/world.h"

namespace tikv_operator::reconcile {
namespace {

class Placement : public testing::Test {
 protected:
  void TearDown() override { EXPECT_THAT(world_.complaints(), testing::IsEmpty()) << world_.Log(); }

  // Long enough for every timeout of the scheduling to pass.
  void Wait() {
    for (int i = 0; i < 12; ++i) {
      ASSERT_TRUE(world_.Settle()) << world_.Log();
      world_.Skip(absl::Minutes(2));
    }
  }
  std::multiset<std::string> NodesOf(const std::string& component) {
    std::multiset<std::string> out;
    for (const api::Pod& pod : world_.Look().pods) {
      if (pod.meta.Label(api::kComponentLabel) == component) out.insert(pod.node);
    }
    return out;
  }
  void ExpectApart() {
    EXPECT_THAT(NodesOf("pd"), testing::ElementsAre("a", "b", "c")) << world_.Log();
    EXPECT_THAT(NodesOf("tikv"), testing::ElementsAre("a", "b", "c")) << world_.Log();
    EXPECT_EQ(world_.Condition("ReplicasColocated"), "False: NoneFound");
    EXPECT_EQ(world_.Condition("Ready"), "True: AsWanted");
  }

  World world_{R"({"version": "1"})"};
  std::map<std::string, FakeScheduler::Node>& nodes_ = world_.scheduler().nodes;
};

TEST_F(Placement, SpreadsOverHostsWithoutZoneLabels) {
  nodes_ = {{"a", {}}, {"b", {}}, {"c", {}}};
  ASSERT_TRUE(world_.Settle());
  ExpectApart();
}

TEST_F(Placement, SpreadsOverZones) {
  nodes_ = {{"a", {"z1"}}, {"a2", {"z1"}}, {"a3", {"z1"}}, {"b", {"z2"}}, {"c", {"z3"}}};
  ASSERT_TRUE(world_.Settle());
  ExpectApart();
}

TEST_F(Placement, RunsOnOneNodeAndSpreadsWhenMoreCome) {
  nodes_ = {{"a", {}}};
  ASSERT_TRUE(world_.Settle());
  EXPECT_EQ(world_.Condition("Ready"), "True: AsWanted");
  EXPECT_EQ(world_.Condition("ReplicasColocated"), "True: Stores");
  EXPECT_EQ(world_.Condition("Degraded"), "False: Healthy");

  nodes_["b"] = nodes_["c"] = {};
  world_.EditSpec(R"({"failover": {"repairColocation": false}})");
  ASSERT_TRUE(world_.Settle());
  EXPECT_EQ(world_.Condition("Degraded"), "True: ReplicasColocated");
  EXPECT_THAT(NodesOf("tikv"), testing::Each("a"));
  world_.EditSpec(R"({"failover": null})");
  for (int pass = 0; pass < 2000 && (pass < 5 || world_.Condition("Ready") != "True: AsWanted");
       ++pass)
    world_.Run(1);
  ExpectApart();
}

TEST_F(Placement, SharesANodeOnlyWhileNoOtherHasRoom) {
  nodes_ = {{"a", {}}, {"b", {}}, {"c", {.full = true}}};
  Wait();
  EXPECT_EQ(world_.Condition("Ready"), "True: AsWanted") << world_.Log();
  EXPECT_THAT(NodesOf("tikv"), testing::ElementsAre("a", "a", "b"));
  EXPECT_EQ(world_.Instances("TikvStore"), "basic-tikv-0 basic-tikv-1 basic-tikv-2");
  EXPECT_THAT(world_.Message("ReplicasColocated"), testing::HasSubstr("host a has 2 of 3 stores"));

  nodes_["c"].full = false;
  world_.Skip(absl::Hours(1));
  Wait();
  ExpectApart();
}

TEST_F(Placement, GivesUpDefaultRequestsRatherThanAnInstance) {
  nodes_ = {{"a", {}}, {"b", {}}, {"c", {}}};
  ASSERT_TRUE(world_.Settle());
  nodes_["c"].crowded = true;
  world_.KillPod("basic-tikv-2");
  ASSERT_TRUE(world_.Settle());
  ExpectApart();
}

TEST_F(Placement, IsRepairedWhenANodeComesBackAfterAFailover) {
  nodes_ = {{"a", {"z1"}}, {"b", {"z2"}}, {"c", {"z3"}}};
  ASSERT_TRUE(world_.Settle());
  nodes_["c"].ready = false;
  world_.PowerOff("basic-tikv-2");
  world_.Run(3);
  world_.Skip(absl::Minutes(36));
  ASSERT_TRUE(world_.Settle());
  EXPECT_THAT(NodesOf("tikv"), testing::ElementsAre("a", "a", "b"));
  EXPECT_EQ(world_.Condition("ReplicasColocated"), "True: Stores");

  nodes_["c"].ready = true;
  world_.CrashAlways();
  ASSERT_TRUE(world_.Settle());
  ExpectApart();
}

}  // namespace
}  // namespace tikv_operator::reconcile
