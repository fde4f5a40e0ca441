// Nodes with local volumes come and go, and nobody helps.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "operator/reconcile/health.h"
#include "operator/reconcile/steps.h"
#include "operator/reconcile/testing/world.h"

namespace tikv_operator::reconcile {
namespace {

using testing::HasSubstr;

class LocalVolumes : public testing::TestWithParam<bool> {
 protected:
  void SetUp() override {
    nodes_ = {{"a", {"z1"}}, {"b", {"z2"}}, {"c", {"z3"}}};
    world_.shows_volumes = true;
    world_.pd().placement.emplace().satisfied = true;
    ASSERT_TRUE(world_.Settle());
    if (GetParam()) world_.CrashAlways();
  }
  void TearDown() override { EXPECT_THAT(world_.complaints(), testing::IsEmpty()) << world_.Log(); }

  std::string Apply(const std::string& spec = "{}") {
    world_.EditSpec(spec);
    EXPECT_TRUE(world_.Settle()) << world_.Log();
    return world_.Condition("Ready");
  }
  int64_t PodsOn(const std::string& node) {
    return std::ranges::count(world_.Look().pods, node, &api::Pod::node);
  }

  World world_{R"({"version": "1"})"};
  std::map<std::string, FakeScheduler::Node>& nodes_ = world_.scheduler().nodes;
};

INSTANTIATE_TEST_SUITE_P(OperatorDies, LocalVolumes, testing::Bool());

TEST_P(LocalVolumes, EveryNodeIsDeletedWithoutWarning) {
  for (const std::string node : {"a", "b", "c"}) {
    nodes_["new-" + node] = nodes_[node];
    world_.DeleteNode(node);
    ASSERT_EQ(Apply(), "True: AsWanted") << world_.Log();
    EXPECT_EQ(PodsOn("new-" + node), 2);
  }
}

TEST_P(LocalVolumes, PodsThatOutliveTheirNodeDoNotCountAsReady) {
  Observed seen = world_.Look();
  std::erase_if(seen.nodes, [](const api::Node& node) { return node.meta.name == "a"; });
  std::string conditions;
  for (const auto& task : Reconcile(seen).tasks) {
    for (const Action& action : task.actions) {
      const auto* put = std::get_if<PutStatus>(&action);
      if (put == nullptr || put->ref.kind != "TikvCluster") continue;
      for (const api::Json& c : put->status["conditions"]) {
        if (c["reason"] == "NodeDeleted")
          conditions += api::TextAt(c, {"type"}) + "=" + api::TextAt(c, {"status"}) + " ";
      }
    }
  }
  EXPECT_EQ(conditions, "Ready=False Degraded=True ");
}

TEST_P(LocalVolumes, ADrainThatWaitsForAPausedClusterNamesTheCommand) {
  Apply(R"({"failover": {"moveOnDrain": true}})");
  Apply(R"({"paused": true})");
  nodes_["new-a"] = nodes_["a"];
  nodes_["a"].cordoned = true;
  EXPECT_EQ(Apply(), "False: Paused");
  EXPECT_THAT(world_.Message("Blocked"), HasSubstr("kubectl tikv resume basic"));
  EXPECT_EQ(Apply(R"({"paused": false})"), "True: AsWanted");
}

TEST_P(LocalVolumes, EveryDrainWaitsUntilTheDataHasMoved) {
  Apply(R"({"failover": {"moveOnDrain": true}})");
  for (const std::string node : {"a", "b", "c"}) {
    nodes_["new-" + node] = nodes_[node];
    world_.Drain(node);
    for (int pass = 0; pass < 1000 && PodsOn(node) > 0; ++pass) {
      world_.Run(1);
      ASSERT_THAT(world_.pd().StoresAway(), testing::IsEmpty()) << world_.Log();
    }
    ASSERT_EQ(PodsOn(node), 0) << world_.Log();
    world_.DeleteNode(node);
    ASSERT_EQ(Apply(), "True: AsWanted") << world_.Log();
    EXPECT_EQ(PodsOn("new-" + node), 2);
  }
  EXPECT_EQ(Apply(R"({"version": "2"})"), "True: AsWanted") << "closed budgets stop no restart";
}

TEST_P(LocalVolumes, AMoveIsTakenBackWithTheCordon) {
  Apply(R"({"failover": {"moveOnDrain": true}})");
  for (auto& [name, node] : nodes_) node.full = true;
  nodes_["a"].cordoned = true;
  Apply();
  EXPECT_THAT(world_.Instances("TikvStore"), HasSubstr("basic-tikv-3"));
  nodes_["a"].cordoned = false;
  EXPECT_EQ(Apply(), "True: AsWanted") << world_.Log();
  EXPECT_EQ(world_.Instances("TikvStore"), "basic-tikv-0 basic-tikv-1 basic-tikv-2");
  EXPECT_EQ(world_.Instances("PDMember"), "basic-pd-0 basic-pd-1 basic-pd-2");
}

TEST_P(LocalVolumes, ALostQuorumNamesTheCommandAndKeepsTheClaims) {
  const std::string claims = world_.Instances("PersistentVolumeClaim");
  world_.DeleteNode("a");
  world_.DeleteNode("b");
  world_.Skip(absl::ZeroDuration());
  Apply();
  EXPECT_THAT(world_.Message("Blocked"), HasSubstr("kubectl tikv recover-pd basic-pd-2"));
  nodes_["a"] = {"z1"};
  nodes_["b"] = {"z2"};
  EXPECT_EQ(Apply(), "True: AsWanted") << world_.Log();
  EXPECT_EQ(world_.Instances("PersistentVolumeClaim"), claims);
}

TEST_P(LocalVolumes, AReplacementWaitsInTheZoneThatTheRulesNeed) {
  Apply(R"({"placement": {"zones": ["z1", "z2", "z3"]}})");
  world_.DeleteNode("c");
  world_.reaches_pd = false;
  Apply();
  EXPECT_EQ(world_.Condition("Blocked"), "False: NothingToSeeTo");
  world_.reaches_pd = true;
  Apply();
  world_.Skip(absl::Minutes(10));
  Apply();
  EXPECT_EQ(world_.NodeOf("basic-tikv-3"), "");
  EXPECT_EQ(world_.Condition("Blocked"), "True: NoNodeFits");
  nodes_["late"] = {"z3"};
  for (int pass = 0; pass < 50; ++pass) {
    world_.Run(1);
    ASSERT_NE(world_.Condition("Blocked"), "True: CannotRemoveStore");
  }
  Apply();
  EXPECT_EQ(world_.NodeOf("basic-tikv-3"), "late");
  EXPECT_EQ(world_.Instances("TikvStore"), "basic-tikv-0 basic-tikv-1 basic-tikv-3");
}

TEST_P(LocalVolumes, AWaitingReplacementFollowsTheZonesOfTheSpec) {
  Apply(R"({"placement": {"zones": ["z1", "z2", "z3"]}})");
  nodes_["d"] = {"z4"};
  world_.DeleteNode("c");
  Apply();
  EXPECT_EQ(world_.NodeOf("basic-tikv-3"), "");
  EXPECT_EQ(Apply(R"({"placement": {"zones": ["z1", "z2", "z4"]}})"), "True: AsWanted")
      << world_.Log();
  nodes_["e"] = {"z5"};
  world_.DeleteNode("d");
  Apply();
  EXPECT_EQ(Apply(R"({"placement": null})"), "True: AsWanted") << world_.Log();
  EXPECT_EQ(PodsOn("e"), 2);
}

TEST_P(LocalVolumes, ReplacementsWaitForAThirdNodeUnlessTheyMayShare) {
  world_.DeleteNode("c");
  for (int pod = 0; pod < 2; ++pod) {  // The first one also asks for a zone of its own.
    Apply();
    world_.Skip(absl::Minutes(10));
  }
  EXPECT_EQ(Apply(), "False: NoNodeFits") << world_.Log();
  EXPECT_THAT(world_.Message("Blocked"), HasSubstr("repairColocation"));
  EXPECT_EQ(PodsOn("a") + PodsOn("b"), 4);
  nodes_["late"] = {"z1"};
  EXPECT_EQ(Apply(), "True: AsWanted") << world_.Log();
  EXPECT_EQ(PodsOn("late"), 2);
  world_.DeleteNode("late");
  Apply();
  EXPECT_EQ(Apply(R"({"failover": {"repairColocation": false}})"), "True: AsWanted")
      << world_.Log();
}

TEST_P(LocalVolumes, ReplacementsFromAnUnreachableNodeWaitForAThirdToo) {
  for (const api::Pod& pod : world_.Look().pods) {
    if (pod.node == "c") world_.PowerOff(pod.meta.name);
  }
  nodes_["c"].full = true;
  for (int round = 0; round < 4; ++round) {
    Apply();
    world_.Skip(absl::Minutes(20));
  }
  EXPECT_EQ(world_.NodeOf("basic-tikv-3"), "") << world_.Log();
  EXPECT_EQ(PodsOn("a") + PodsOn("b"), 4);
}

TEST_P(LocalVolumes, ALabelThatLeavesTheTopologyLeavesTheStores) {
  nodes_["c"] = {};  // It loses its zone first.
  Apply();
  Apply(R"({"topology": [{"name": "host", "nodeLabel": "kubernetes.io/hostname"}]})");
  const Observed seen = world_.Look();
  for (const pdapi::Store& store : seen.pd->stores)
    EXPECT_THAT(store.labels, testing::ElementsAre(testing::Key("host")));
}

TEST_P(LocalVolumes, AvailabilityDoesNotWaitForPdToNoticeDeletedNodes) {
  Observed seen = world_.Look();
  seen.pd->health->fewest_voters = 3;
  const auto delete_node = [&seen] {
    seen.nodes.pop_back();
    Pass pass(seen);
    LearnFromPd(pass);
    return IsAvailable(pass).reason;
  };
  EXPECT_EQ(delete_node(), "Serving");
  EXPECT_EQ(delete_node(), "StoresAway");
}

TEST_P(LocalVolumes, AvailabilityIsWithdrawnWhileAPdWithoutQuorumIsAwaited) {
  Observed seen = world_.Look();
  seen.pd.reset();
  for (const char* expected : {"True", "False"}) {
    seen.nodes.pop_back();
    const auto status = api::FromJson<api::ClusterStatus>(
        std::get<PutStatus>(WithdrawReadiness(seen).actions.at(0)).status, "status");
    EXPECT_EQ(api::FindCondition(status->conditions, "Available")->status, expected);
  }
}

}  // namespace
}  // namespace tikv_operator::reconcile
