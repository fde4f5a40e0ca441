// spec.tidb, with an operator that is killed after every action.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "operator/reconcile/testing/world.h"

namespace tikv_operator::reconcile {
namespace {

class Tidb : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(world_.Settle());
    world_.CrashAlways();
  }
  void TearDown() override { EXPECT_THAT(world_.complaints(), testing::IsEmpty()); }

  // Of the pods of that component that serve, in the order of their names.
  std::vector<std::string> Images(const std::string& component = "tidb") {
    std::vector<std::string> images;
    for (const api::Pod& pod : world_.Look().pods) {
      if (pod.meta.Label(api::kComponentLabel) != component) continue;
      if (!pod.ready || pod.meta.being_deleted()) continue;
      images.push_back((*world_.Find("Pod", pod.meta.name))["spec"]["containers"][0]["image"]);
    }
    return images;
  }
  void Apply(const std::string& spec) {
    world_.EditSpec(spec);
    ASSERT_TRUE(world_.Settle()) << world_.Log();
  }

  World world_{R"({"version": "1", "tidb": {"image": "tidb:1"}})"};
};

TEST_F(Tidb, RunsBehindAService) {
  EXPECT_THAT(Images(), testing::ElementsAre("tidb:1", "tidb:1"));
  EXPECT_EQ(world_.Condition("Ready"), "True: AsWanted");
  const api::ClusterStatus status = world_.Look().cluster.status;
  EXPECT_EQ(status.tidb.value_or(api::InstanceCounts()).shown, "2/2");
  EXPECT_EQ(status.tidb_address, "basic-tidb.default.svc:4000");
  for (const char* name : {"basic-tidb", "basic-tidb-0", "basic-tidb-1"}) {
    EXPECT_NE(world_.Find("Service", name), nullptr) << name;
  }
}

TEST_F(Tidb, RollsAfterTheStoresWithoutLosingCapacity) {
  world_.EditSpec(R"({"version": "2", "tidb": {"image": "tidb:2"}})");
  const std::vector<std::string> upgraded(3, "localhost/tikv-server:2");
  for (int pass = 0; Images() != std::vector<std::string>(2, "tidb:2"); ++pass) {
    ASSERT_LT(pass, 1000) << world_.Log();
    world_.Run(1);
    ASSERT_GE(Images().size(), 2);
    if (world_.Find("Pod", "basic-tidb-2") != nullptr) {
      ASSERT_EQ(Images("tikv"), upgraded);
    }
  }
  ASSERT_TRUE(world_.Settle());
  EXPECT_EQ(world_.Condition("Ready"), "True: AsWanted");
}

TEST_F(Tidb, KeepsServingWhenTheImageIsMissing) {
  Apply(R"({"tidb": {"image": "missing"}})");
  EXPECT_THAT(Images(), testing::ElementsAre("tidb:1", "tidb:1"));
  EXPECT_EQ(world_.Condition("Blocked"), "True: ChangeRefused");
  world_.KillPod("basic-tidb-0");
  ASSERT_TRUE(world_.Settle());
  EXPECT_THAT(Images(), testing::ElementsAre("tidb:1", "tidb:1"));
  Apply(R"({"tidb": {"image": "crashing"}})");
  EXPECT_THAT(Images(), testing::ElementsAre("tidb:1", "tidb:1"));
  EXPECT_EQ(world_.Condition("Blocked"), "True: ChangeRolledBack");
  Apply(R"({"tidb": {"image": "tidb:1"}})");
  EXPECT_EQ(world_.Find("Pod", "basic-tidb-2"), nullptr);
  EXPECT_EQ(world_.Condition("Ready"), "True: AsWanted");
}

TEST_F(Tidb, KeepsAnOldPodThatIsBrieflyUnreadyWhileNoNewOneWorks) {
  Apply(R"({"version": "2", "tidb": {"image": "crashing"}})");  // Upgraded stores rule out a
                                                                // rollback.
  world_.PowerOff("basic-tidb-0");
  ASSERT_TRUE(world_.Settle());
  world_.PowerOn("basic-tidb-0");
  ASSERT_TRUE(world_.Settle());
  EXPECT_THAT(Images(), testing::ElementsAre("tidb:1", "tidb:1"));
  Apply(R"({"tidb": {"image": "tidb:2"}})");
  EXPECT_THAT(Images(), testing::ElementsAre("tidb:2", "tidb:2"));
}

TEST_F(Tidb, DoesNotHideThatTheStoresAreUpgraded) {
  Apply(R"({"version": "2", "tidb": {"image": "crashing"}})");
  EXPECT_EQ(world_.Look().cluster.status.version, "2");
}

TEST_F(Tidb, KeepsServingWhenTheSpecIsRefused) {
  for (const char* spec : {R"({"tidb": {"image": "tidb:2", "config": "port = 3306"}})",
                           R"({"tidb": {"config": "not toml"}})",
                           R"({"tidb": {"config": null}, "tikv": [{"name": "tidb"}]})",
                           R"({"tikv": null, "pd": {"replicas": 2}})"}) {
    Apply(spec);
    EXPECT_EQ(world_.Condition("Blocked"), "True: ConfigurationInvalid") << spec;
    EXPECT_THAT(Images(), testing::ElementsAre("tidb:1", "tidb:1")) << spec;
  }
}

TEST_F(Tidb, WaitsForTheWindowButReplacesWhatIsLost) {
  Apply(R"({"maintenanceWindows": [{"start": "03:00"}], "version": "2",
            "tidb": {"image": "tidb:2"}})");
  EXPECT_EQ(world_.Condition("Progressing"), "True: AwaitWindow");
  EXPECT_THAT(Images(), testing::ElementsAre("tidb:1", "tidb:1"));
  world_.KillPod("basic-tidb-0");
  ASSERT_TRUE(world_.Settle());
  EXPECT_THAT(Images(), testing::UnorderedElementsAre("tidb:1", "tidb:2"));
}

TEST_F(Tidb, ScalesAndLeavesNothingBehind) {
  Apply(R"({"tidb": {"replicas": 4, "config": "token-limit = 10"}})");
  EXPECT_EQ(Images().size(), 4);
  Apply(R"({"tidb": {"replicas": 1}})");
  EXPECT_EQ(Images().size(), 1);
  Apply(R"({"tidb": null})");
  for (const char* kind : {"Pod", "Service", "ConfigMap", "PodDisruptionBudget"}) {
    EXPECT_THAT(world_.Instances(kind), testing::Not(testing::HasSubstr("tidb"))) << kind;
  }
  EXPECT_EQ(world_.Condition("Ready"), "True: AsWanted");
}

TEST_F(Tidb, IsRestartedForANewCa) {
  world_.ca = "first";
  Apply(R"({"tidb": {"image": "tidb:2"}})");
  const std::string before = world_.PodUids();
  world_.ca = "second";
  ASSERT_TRUE(world_.Settle());
  EXPECT_NE(world_.PodUids(), before);
  EXPECT_EQ(world_.Condition("Ready"), "True: AsWanted");
}

TEST_F(Tidb, EndsWithTheCluster) {
  Apply(R"({"deletionPolicy": "Delete"})");
  world_.Delete("TikvCluster", "basic");
  ASSERT_TRUE(world_.Settle());
  EXPECT_EQ(world_.Instances("Pod") + world_.Instances("TikvCluster"), "");
}

TEST(TidbWithAPassword, ClosesItsStatusPortToStrangers) {
  World world(R"({"version": "1", "tls": {}, "tidb": {"rootPasswordSecretName": "root"}})");
  ASSERT_TRUE(world.Settle());
  EXPECT_EQ(world.Condition("Ready"), "True: AsWanted");
  std::string configs;
  for (const api::Json* map : world.kube().List("ConfigMap")) configs += map->dump();
  EXPECT_THAT(configs, testing::ContainsRegex("cluster-verify-cn = [^=]*tidb[^=]*monitor"));
}

}  // namespace
}  // namespace tikv_operator::reconcile
