// Lost, restored, deleted and mistyped volumes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "operator/reconcile/testing/world.h"

namespace tikv_operator::reconcile {
namespace {

class Volumes : public testing::Test {
 protected:
  static constexpr char kStores[] = "basic-tikv-0 basic-tikv-1 basic-tikv-2";
  static constexpr const char* kAll[] = {"basic-pd-0", "basic-tikv-0", "basic-tikv-1",
                                         "basic-tikv-2"};

  void SetUp() override {
    ASSERT_TRUE(world_.Settle());
    for (const char* name : kAll) copies_[name] = world_.CopyDisk(name);
  }
  void TearDown() override { EXPECT_THAT(world_.complaints(), testing::IsEmpty()) << world_.Log(); }

  void Apply(const std::string& spec) {
    world_.EditSpec(spec);
    ASSERT_TRUE(world_.Settle()) << world_.Log();
  }
  void ExpectReady(const std::string& stores = kStores) {
    ASSERT_TRUE(world_.Settle()) << world_.Log();
    EXPECT_EQ(world_.Condition("Ready"), "True: AsWanted") << world_.Log();
    EXPECT_EQ(world_.Instances("TikvStore"), stores);
  }

  World world_{R"({"version": "1", "pd": {"replicas": 1, "storage": {"className": "fixed"}}})"};
  std::map<std::string, std::string> copies_;
};

TEST_F(Volumes, RestoredFromCopiesAreTakenUp) {
  Apply(R"({"stopped": true})");
  for (const char* name : kAll) {
    world_.LoseDisk(name);
    world_.Run(1);
    world_.RestoreDisk(name, copies_[name]);
  }
  Apply(R"({"stopped": false})");
  ExpectReady();
  EXPECT_EQ(world_.Instances("PDMember"), "basic-pd-0");
  const Observed seen = world_.Look();
  EXPECT_EQ(seen.stores[0].status.claim_uid, seen.claims[1].meta.uid);
  EXPECT_FALSE(seen.claims[1].prunable);
}

TEST_F(Volumes, ThatTookTheQuorumWithThemCanBeRestoredLater) {
  world_.LoseDisk("basic-tikv-0");
  world_.LoseDisk("basic-tikv-1");
  ASSERT_TRUE(world_.Settle());
  EXPECT_EQ(world_.Condition("Available"), "False: QuorumLost");
  EXPECT_EQ(world_.Condition("Degraded"), "True: QuorumLost");
  EXPECT_EQ(world_.Condition("Blocked"), "True: DataLost");
  for (const char* name : {"basic-tikv-0", "basic-tikv-1"}) world_.RestoreDisk(name, copies_[name]);
  ExpectReady();
}

TEST_F(Volumes, ThatWereMixedUpAreReportedAndKept) {
  Apply(R"({"stopped": true})");
  world_.LoseDisk("basic-tikv-0");
  world_.LoseDisk("basic-tikv-1");
  world_.RestoreDisk("basic-tikv-0", copies_["basic-tikv-1"]);
  world_.RestoreDisk("basic-tikv-1", copies_["basic-tikv-0"]);
  Apply(R"({"stopped": false})");
  EXPECT_EQ(world_.Condition("Blocked"), "True: WrongVolume");
  EXPECT_EQ(world_.Instances("TikvStore"), kStores);
}

TEST_F(Volumes, OfTheOnlyMemberCanBeRestoredAfterAnEmptyOne) {
  world_.LoseDisk("basic-pd-0");
  ASSERT_TRUE(world_.Settle());
  const api::MemberStatus status = world_.Look().pd_members[0].status;
  EXPECT_EQ(status.state, "Unhealthy");
  EXPECT_FALSE(status.leader);
  world_.RestoreDisk("basic-pd-0", "");
  ASSERT_TRUE(world_.Settle());
  EXPECT_EQ(world_.Condition("Blocked"), "True: PdDataLost");
  world_.Delete("PersistentVolumeClaim", "data-basic-pd-0");
  ASSERT_TRUE(world_.Settle());
  world_.RestoreDisk("basic-pd-0", copies_["basic-pd-0"]);
  ExpectReady();
}

TEST_F(Volumes, ThatAreBeingDeletedAreEmptiedFirst) {
  for (const char* name : kAll) world_.Delete("PersistentVolumeClaim", std::string("data-") + name);
  world_.Edit("TikvCluster", "basic",
              R"({"metadata": {"annotations": {"tikv.org/restarted-at": "x"}}})");
  Apply(R"({"stopped": true})");
  EXPECT_EQ(world_.Condition("Degraded"), "True: VolumeBeingDeleted");
  EXPECT_EQ(world_.Condition("Blocked"), "True: VolumeBeingDeleted");
  world_.EditSpec(R"({"stopped": false})");
  world_.DrainNode("basic-tikv-0");
  ExpectReady("basic-tikv-3 basic-tikv-4 basic-tikv-5");
  EXPECT_EQ(world_.Instances("PDMember"), "basic-pd-1");
}

TEST_F(Volumes, ThatAreBeingDeletedKeepAPodThatHasEnded) {
  world_.Delete("PersistentVolumeClaim", "data-basic-pd-0");
  Observed seen = world_.Look();
  seen.pods[0].phase = "Failed";
  for (const Action& action : ActionsOf(seen)) {
    EXPECT_NE(Describe(action), "Delete Pod default/basic-pd-0");
  }
}

TEST_F(Volumes, OfStoresAloneDoNotGetANewPd) {
  Apply(R"({"deletionPolicy": "Delete"})");
  world_.Delete("TikvCluster", "basic");
  ASSERT_TRUE(world_.Settle());
  world_.Delete("PersistentVolumeClaim", "data-basic-pd-0");
  world_.Create(R"({"version": "1"})");
  ASSERT_TRUE(world_.Settle());
  EXPECT_EQ(world_.Condition("Blocked"), "True: PdDataLost");
  EXPECT_EQ(world_.Instances("Pod"), "");
}

TEST_F(Volumes, TakeBackASizeThatTheirClassRefuses) {
  Apply(R"({"pd": {"storage": {"size": "1000Gi"}}})");
  EXPECT_EQ(world_.Condition("Blocked"), "True: ActionFailed");
  Apply(R"({"pd": {"storage": {"size": "10Gi"}}})");
  EXPECT_EQ(world_.Condition("Blocked"), "False: NothingToSeeTo");
}

TEST_F(Volumes, ThatWereNeverBoundFollowACorrectedClass) {
  Apply(R"({"tikv": [{"replicas": 4, "storage": {"className": "standrad"}}]})");
  EXPECT_THAT(world_.Message("Degraded"), testing::HasSubstr("class standrad is not bound"));
  world_.EditSpec(R"({"tikv": [{"replicas": 4}]})");
  ExpectReady(std::string(kStores) + " basic-tikv-3");
}

TEST_F(Volumes, SayThatTheyCannotShrink) {
  Apply(R"({"tikv": [{"storage": {"size": "5Gi"}}]})");
  const api::StoreStatus status = world_.Look().stores[0].status;
  EXPECT_EQ(api::FindCondition(status.conditions, "VolumeSynced")->reason, "LargerThanSpec");
  EXPECT_THAT(world_.Log(), testing::HasSubstr("VolumeNotChanged"));
}

TEST(ForcedCluster, IsAdvisedAlsoIfTheLostMembersWereLeaving) {
  World world(R"({"version": "1"})");
  ASSERT_TRUE(world.Settle());
  for (const char* name : {"basic-pd-0", "basic-pd-1"}) {
    world.Edit("PDMember", name, R"({"spec": {"offline": true, "offlineReason": "DataLost"}})");
    world.LoseDisk(name);
  }
  world.Skip(absl::Seconds(5));
  ASSERT_TRUE(world.Settle());
  EXPECT_THAT(world.Message("Blocked"), testing::HasSubstr("recover-pd"));
}

TEST(ForcedCluster, IsRefusedWhilePdHasAQuorumAndStaysRefused) {
  World world(R"({"version": "1"})");
  ASSERT_TRUE(world.Settle());
  world.Edit("PDMember", "basic-pd-2",
             R"({"metadata": {"annotations": {"tikv.org/force-new-cluster": "x"}}})");
  ASSERT_TRUE(world.Settle());
  EXPECT_THAT(world.Log(), testing::HasSubstr("RecoveryRefused"));
  world.KillPod("basic-pd-0");
  world.KillPod("basic-pd-1");
  ASSERT_TRUE(world.Settle());
  EXPECT_EQ(world.Instances("PDMember"), "basic-pd-0 basic-pd-1 basic-pd-2");
  EXPECT_EQ(world.Condition("Ready"), "True: AsWanted");
}

}  // namespace
}  // namespace tikv_operator::reconcile
