// What protects data and quorums while something else is wrong, and what then waits for a person.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "operator/reconcile/testing/world.h"

namespace tikv_operator::reconcile {
namespace {

using testing::HasSubstr;
using testing::Not;

class Guards : public testing::Test {
 protected:
  void SetUp() override { Apply(); }
  void TearDown() override { EXPECT_THAT(world_.complaints(), testing::IsEmpty()) << world_.Log(); }

  // Returns the condition Blocked.
  std::string Apply(const std::string& spec = "{}") {
    world_.EditSpec(spec);
    EXPECT_TRUE(world_.Settle()) << world_.Log();
    return world_.Condition("Blocked");
  }
  void PowerOff(std::initializer_list<const char*> instances,
                absl::Duration time = absl::ZeroDuration()) {
    for (const char* instance : instances) world_.PowerOff(instance);
    world_.Run(3);
    world_.Skip(time);
  }
  int64_t MustStay() {
    return (*world_.Find("PodDisruptionBudget", "basic-tikv"))["spec"]["minAvailable"];
  }

  World world_{R"({"version": "1", "tikv": [{"replicas": 5}]})"};
};

TEST_F(Guards, NoStoreLeavesWhileAnotherIsDown) {
  PowerOff({"basic-tikv-0"});
  world_.Delete("TikvStore", "basic-tikv-1");
  EXPECT_EQ(Apply(), "True: CannotRemoveStore");
  EXPECT_THAT(world_.Instances("TikvStore"), HasSubstr("basic-tikv-1"));
}

TEST_F(Guards, NoMemberLeavesWhileAnotherIsSick) {
  Apply(R"({"pd": {"replicas": 5}})");
  PowerOff({"basic-pd-1"});
  world_.Delete("PDMember", "basic-pd-2");
  Apply(R"({"pd": {"replicas": 3}})");
  EXPECT_EQ(world_.pd().Look(absl::Now())->members.size(), 5U) << world_.Log();
}

TEST_F(Guards, AClaimOfUnknownContentIsKept) {
  const std::string other = world_.CopyDisk("basic-tikv-0");
  world_.LoseDisk("basic-tikv-4");
  for (int tick = 0; tick < 4; ++tick) world_.Skip(absl::ZeroDuration());
  world_.RestoreDisk("basic-tikv-4", other);
  Apply(R"({"tikv": [{"replicas": 4}]})");
  EXPECT_THAT(world_.Instances("TikvStore"), Not(HasSubstr("basic-tikv-4"))) << world_.Log();
  EXPECT_NE(world_.Find("PersistentVolumeClaim", "data-basic-tikv-4"), nullptr);
}

TEST_F(Guards, TwoDeadStoresWaitForAPerson) {
  Apply(R"({"maxReplicas": 5})");
  PowerOff({"basic-tikv-0", "basic-tikv-1"}, absl::Minutes(36));
  Apply();
  EXPECT_EQ(world_.Condition("Blocked"), "True: SeveralStoresDown");
  EXPECT_THAT(world_.Message("Blocked"), HasSubstr("kubectl tikv decommission"));
  EXPECT_THAT(world_.Instances("TikvStore"), Not(HasSubstr("basic-tikv-5")));
}

TEST_F(Guards, WithoutFailoverTheDeadWaitForAPerson) {
  Apply(R"({"failover": {"enabled": false}})");
  for (const char* instance : {"basic-pd-1", "basic-tikv-1"}) {
    PowerOff({instance}, absl::Minutes(36));
    EXPECT_EQ(Apply(), "True: FailoverDisabled");
    EXPECT_THAT(world_.Message("Blocked"), HasSubstr(std::string("decommission ") + instance));
    world_.PowerOn(instance);
    EXPECT_EQ(Apply(), "False: NothingToSeeTo");
  }
}

TEST_F(Guards, PdWithoutAQuorumWaitsForAPerson) {
  PowerOff({"basic-pd-0", "basic-pd-1"});
  EXPECT_EQ(Apply(), "False: NothingToSeeTo");
  world_.Skip(absl::Hours(1));
  EXPECT_EQ(Apply(), "True: PdQuorumLost");
  EXPECT_THAT(world_.Message("Blocked"), HasSubstr("kubectl tikv recover-pd basic-pd-2"));
  EXPECT_EQ(world_.Instances("PDMember"), "basic-pd-0 basic-pd-1 basic-pd-2");
}

TEST_F(Guards, ClaimsThatAManifestLeavesUnusedAreNamed) {
  Apply(R"({"deletionPolicy": "Delete"})");
  world_.Delete("TikvCluster", "basic");
  ASSERT_TRUE(world_.Settle());
  world_.Create(R"({"version": "1", "tikv": [{"name": "other"}]})");
  EXPECT_EQ(Apply(), "True: UnusedClaims");
  EXPECT_THAT(world_.Message("Blocked"), HasSubstr("data-basic-tikv-0"));
  EXPECT_THAT(world_.Message("Blocked"), HasSubstr("a group named tikv "));
  Apply(R"({"tikv": [{"name": "tikv", "replicas": 5}]})");
  EXPECT_EQ(world_.Condition("Ready"), "True: AsWanted") << world_.Log();
}

TEST_F(Guards, AStoreThatNeverStartedHoldsNoDrain) {
  Apply(R"({"tikv": [{"replicas": 6, "storage": {"className": "standrad"}}]})");
  ASSERT_THAT(world_.ReadyPods(), Not(HasSubstr("basic-tikv-5")));
  EXPECT_EQ(MustStay(), 4);
}

TEST_F(Guards, ScalingInDoesNotCountTheReserveAsRoom) {
  constexpr int64_t kGiB = int64_t{1} << 30;
  for (int i = 0; i < 5; ++i) {
    world_.pd().disks["basic-tikv-" + std::to_string(i)][pdapi::kDataDisk] = {10 * kGiB, 3 * kGiB,
                                                                              2 * kGiB};
  }
  EXPECT_EQ(Apply(R"({"tikv": [{"replicas": 4}]})"), "True: CannotRemoveStore");
  EXPECT_THAT(world_.Message("Blocked"), HasSubstr("have room for"));
}

}  // namespace
}  // namespace tikv_operator::reconcile
