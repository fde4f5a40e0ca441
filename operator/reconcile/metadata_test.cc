// What users add to the operator's objects and to PD comes and goes with the spec.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "operator/reconcile/testing/world.h"

namespace tikv_operator::reconcile {
namespace {

class UserSettings : public testing::Test {
 protected:
  void SetUp() override {
    world_.pd().cluster_format = 9;
    ASSERT_TRUE(world_.Settle());
    pods_ = world_.PodUids();
    world_.CrashAlways();
  }
  void TearDown() override { EXPECT_THAT(world_.complaints(), testing::IsEmpty()) << world_.Log(); }

  std::string Apply(const std::string& spec) {
    world_.EditSpec(spec);
    EXPECT_TRUE(world_.Settle()) << world_.Log();
    return world_.Condition("Ready");
  }
  std::string Entry(const char* kind, const char* name, const char* map, const char* key) {
    return api::TextAt(*world_.Find(kind, name), {"metadata", map, key});
  }

  World world_{R"({"version": "1", "pd": {"replicas": 1}})"};
  std::string pods_;
};

TEST_F(UserSettings, ClaimsAndServicesTakeLabelsAndAnnotations) {
  const auto all = [&](const char* map, const char* key) {
    return Entry("PersistentVolumeClaim", "data-basic-tikv-0", map, key) +
           Entry("Service", "basic-pd", map, key) + Entry("Service", "basic-tikv-2", map, key);
  };
  ASSERT_EQ(Apply(R"({"claims": {"labels": {"team": "a"}, "annotations": {"x.io/y": "1"}},
                      "services": {"labels": {"team": "b"}, "annotations": {"x.io/y": "2"}}})"),
            "True: AsWanted");
  EXPECT_EQ(all("labels", "team"), "abb");
  EXPECT_EQ(all("annotations", "x.io/y"), "122");
  world_.Edit("PersistentVolumeClaim", "data-basic-tikv-0",
              R"({"metadata": {"labels": {"team": null}}})");
  world_.Edit("Service", "basic-pd", R"({"metadata": {"labels": {"team": "c"}}})");
  ASSERT_TRUE(world_.Settle());
  EXPECT_EQ(all("labels", "team"), "abb") << "edits by hand are undone";
  ASSERT_EQ(Apply(R"({"claims": {"labels": null}, "services": null})"), "True: AsWanted");
  EXPECT_EQ(all("labels", "team"), "");
  EXPECT_EQ(all("annotations", "x.io/y"), "1");
  EXPECT_EQ(world_.PodUids(), pods_);
}

TEST_F(UserSettings, InvalidAndReservedKeysAreRefused) {
  for (const char* labels : {R"({"tikv.org/group": "a"})", R"({"a b": "c"})", R"({"a": "b c"})",
                             R"({"A.io/b": "c"})", R"({"app.kubernetes.io/instance": "a"})"}) {
    Apply(std::string(R"({"claims": {"labels": )") + labels + "}}");
    EXPECT_EQ(world_.Condition("Blocked"), "True: ConfigurationInvalid") << labels;
    EXPECT_EQ(Apply(R"({"claims": null})"), "True: AsWanted");
  }
}

TEST_F(UserSettings, PodLabelsChangeWithoutARestart) {
  ASSERT_EQ(Apply(R"({"pd": {"podTemplate": {"metadata": {"labels": {"team": "a"}}}}})"),
            "True: AsWanted");
  EXPECT_EQ(Entry("Pod", "basic-pd-0", "labels", "team"), "a");
  ASSERT_EQ(Apply(R"({"pd": {"podTemplate": null}})"), "True: AsWanted");
  EXPECT_EQ(Entry("Pod", "basic-pd-0", "labels", "team"), "");
  EXPECT_EQ(world_.PodUids(), pods_);
  Apply(R"({"pd": {"podTemplate": {"metadata": {"annotations": {"inject": "yes"}}}}})");
  EXPECT_NE(world_.PodUids(), pods_) << "admission webhooks act on annotations";
}

TEST_F(UserSettings, APdSettingIsResetOnceItLeavesTheSpec) {
  Apply(R"({"pd": {"config": "[schedule]\nleader-schedule-limit = 8\nmerge-schedule-limit = 0"}})");
  EXPECT_EQ(world_.told().at("basic-pd").size(), 2U);
  Apply(R"({"pd": {"config": "[schedule]\nleader-schedule-limit = 8"}})");
  EXPECT_EQ(world_.told().at("basic-pd"), api::Json({{"schedule.leader-schedule-limit", 8}}));
  EXPECT_EQ(Apply(R"({"pd": {"config": null}})"), "True: AsWanted");
  EXPECT_TRUE(world_.told().at("basic-pd").empty());
  EXPECT_EQ(world_.PodUids(), pods_);
}

TEST_F(UserSettings, TidbGetsAnExternalServiceOnRequest) {
  world_.password_refusal = "no";
  world_.EditSpec(R"({"tidb": {"image": "tidb:1", "rootPasswordSecretName": "root",
                               "externalService": {"sourceRanges": ["10.0.0.0/8"]}}})");
  ASSERT_TRUE(world_.Settle());
  EXPECT_EQ(world_.Condition("Ready"), "False: RootPasswordNotSet");
  EXPECT_EQ(world_.Find("Service", "basic-tidb-external"), nullptr);
  world_.password_refusal = "";
  Apply("{}");
  const api::Json* service = world_.Find("Service", "basic-tidb-external");
  ASSERT_NE(service, nullptr);
  EXPECT_EQ((*service)["spec"]["type"], "LoadBalancer");
  EXPECT_EQ((*service)["spec"]["loadBalancerSourceRanges"][0], "10.0.0.0/8");
  Apply(R"({"tidb": {"externalService": null}})");
  EXPECT_EQ(world_.Find("Service", "basic-tidb-external"), nullptr);
}

TEST_F(UserSettings, RootsPasswordFollowsItsSecretAndOutlastsARollback) {
  Apply(R"({"tidb": {"image": "tidb:1"}})");
  world_.EditSpec(R"({"tidb": {"image": "crashing", "rootPasswordSecretName": "root"}})");
  ASSERT_TRUE(world_.Settle());
  EXPECT_EQ(world_.Condition("Blocked"), "True: ChangeRolledBack");
  EXPECT_EQ(world_.Look().cluster.status.root_password_version, "1");
  world_.password_version = "2";
  Apply(R"({"tidb": {"image": "tidb:1"}})");
  EXPECT_EQ(world_.Look().cluster.status.root_password_version, "2");
  EXPECT_THAT(ActionsOf(world_.Look()), testing::IsEmpty());
}

}  // namespace
}  // namespace tikv_operator::reconcile
