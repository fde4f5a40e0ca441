// The fields that adapt a cluster to where it runs.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "operator/reconcile/testing/world.h"

namespace tikv_operator::reconcile {
namespace {

class Places : public testing::Test {
 protected:
  void SetUp() override { ASSERT_TRUE(world_.Settle()); }
  void TearDown() override { EXPECT_THAT(world_.complaints(), testing::IsEmpty()) << world_.Log(); }

  void Apply(const std::string& spec) {
    world_.EditSpec(spec);
    ASSERT_TRUE(world_.Settle()) << world_.Log();
    EXPECT_EQ(world_.Condition("Ready"), "True: AsWanted") << world_.Log();
  }
  api::Json PodSpec(const std::string& name) { return (*world_.Find("Pod", name))["spec"]; }
  std::string Address() { return world_.Look().stores[0].status.address; }

  World world_{R"({"version": "1"})"};
};

TEST_F(Places, AdvertiseOtherNames) {
  Apply(R"({"clusterDomain": "k8s.example"})");
  EXPECT_EQ(Address(), "basic-tikv-0.default.svc.k8s.example:20160");

  Apply(R"({"externalAccess": {"domain": "kv.example"}, "tikv": [{"replicas": 4}]})");
  EXPECT_EQ(Address(), "basic-tikv-0.kv.example:20160");
  EXPECT_EQ(world_.Look().cluster.status.external_address, "basic-pd.kv.example:2379");
  EXPECT_THAT(PodSpec("basic-tikv-3").dump(),
              testing::HasSubstr("--advertise-peer-addr=basic-tikv-3.default.svc:20160"));
  const api::Json service = *world_.Find("Service", "basic-pd-1-external");
  EXPECT_EQ(service["spec"]["type"], "LoadBalancer");
  EXPECT_EQ(service["spec"]["ports"].size(), 1u);

  // Each name works for as long as it is advertised.
  world_.EditSpec(R"({"externalAccess": null})");
  for (int pass = 0; Address().ends_with("kv.example:20160"); ++pass) {
    ASSERT_LT(pass, 1000);
    const bool advertised = world_.Find("Pod", "basic-tikv-0") != nullptr &&
                            PodSpec("basic-tikv-0").dump().find("kv.example") != std::string::npos;
    ASSERT_TRUE(!advertised || world_.Find("Service", "basic-tikv-0-external") != nullptr);
    world_.Run(1);
  }
  Apply("{}");
  EXPECT_THAT(world_.Instances("Service"), testing::Not(testing::HasSubstr("external")));
}

TEST_F(Places, ReachEveryPod) {
  Apply(R"({"arbitraryUID": true, "imagePullSecrets": [{"name": "registry"}],
            "ipFamilyPolicy": "PreferDualStack"})");
  for (const char* name : {"basic-pd-0", "basic-tikv-2"}) {
    const api::Json spec = PodSpec(name);
    EXPECT_EQ(spec["imagePullSecrets"][0]["name"], "registry");
    EXPECT_THAT(spec["securityContext"].dump(), testing::Not(testing::HasSubstr("65532")));
    EXPECT_THAT(spec.dump(), testing::Not(testing::HasSubstr("0.0.0.0")));
    EXPECT_EQ((*world_.Find("Service", name))["spec"]["ipFamilyPolicy"], "PreferDualStack");
  }
}

TEST_F(Places, NeedNoSettingForIpv6Alone) {
  (*world_.Find("Service", "basic-pd"))["spec"]["ipFamilies"] = {"IPv6"};
  world_.KillPod("basic-tikv-0");
  Apply("{}");
  EXPECT_THAT(PodSpec("basic-tikv-0").dump(), testing::HasSubstr("--addr=[::]:20160"));
}

TEST_F(Places, StopForDaysAndStartAgain) {
  const std::string claims = world_.Instances("PersistentVolumeClaim");
  world_.EditSpec(R"({"stopped": true})");
  world_.Run(1);
  EXPECT_EQ(world_.ReadyPods(), "basic-pd-0 basic-pd-1 basic-pd-2") << "PD stops last";
  ASSERT_TRUE(world_.Settle());
  EXPECT_EQ(world_.Instances("Pod"), "");
  EXPECT_EQ(world_.Condition("Ready"), "False: Stopped");
  EXPECT_EQ(world_.Condition("Degraded"), "False: Stopped");

  world_.Skip(absl::Hours(72));
  world_.PowerOff("basic-tikv-1");  // It is slow to start, not dead.
  world_.EditSpec(R"({"stopped": false})");
  ASSERT_TRUE(world_.Settle());
  world_.PowerOn("basic-tikv-1");
  Apply("{}");
  EXPECT_EQ(world_.Instances("PersistentVolumeClaim"), claims);
}

}  // namespace
}  // namespace tikv_operator::reconcile
