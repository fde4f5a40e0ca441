// The whole operator, while what its cluster needs to start goes away or changes.
#include <absl/strings/escaping.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "operator/node/testing/world.h"

namespace tikv_operator::node {
namespace {

class EncryptedCluster : public testing::Test {
 protected:
  void SetUp() override {
    PutKey("old", std::string(64, 'a'));
    PutKey("new", std::string(64, 'b'));
    world_.Apply(
        {{"kind", "ConfigMap"}, {"metadata", {{"name", "extra"}, {"namespace", "default"}}}});
    world_.StartOperator();
    world_.ApplyCluster(
        api::Json::parse(R"({"encryption": {"secretName": "old"}, "gc": {"lifetime": "1h"},
      "pd": {"podTemplate": {"spec": {"volumes": [{"name": "a", "configMap": {"name": "extra"}},
        {"name": "b", "secret": {"secretName": "absent", "optional": true}}]}}}})"));
    ExpectReady();
  }

  void PutKey(const std::string& name, const std::string& key) {
    world_.Apply({{"kind", "Secret"},
                  {"metadata", {{"name", name}, {"namespace", "default"}}},
                  {"data", {{"key", absl::Base64Escape(key)}}}});
  }
  void Edit(const std::string& patch) {
    api::Json cluster = *world_.Get(api::kTikvClusters, "basic");
    cluster.merge_patch(api::Json::parse(patch));
    world_.server().objects().Put(api::kTikvClusters, cluster);
  }
  api::ClusterStatus Status() {
    return api::TikvCluster::Parse(*world_.Get(api::kTikvClusters, "basic"))->status;
  }
  std::string PodUids() {
    std::string uids;
    for (const api::Json* pod : world_.server().objects().List(api::kPods, ""))
      uids += (*pod)["metadata"]["uid"].dump();
    return uids;
  }
  void ExpectReady() {
    world_.RunFor(std::chrono::seconds(20));
    ASSERT_TRUE(world_.RunUntil([&] { return world_.IsReady(); }, std::chrono::minutes(10)))
        << world_.Describe();
    EXPECT_THAT(world_.violations(), testing::IsEmpty());
  }
  // Also with a restart asked for, and under a new operator.
  void ExpectFrozen(const std::string& cause) {
    const std::string pods = PodUids();
    world_.RunFor(std::chrono::seconds(16));
    EXPECT_THAT(api::FindCondition(Status().conditions, "Degraded")->message,
                testing::HasSubstr(cause));
    Edit(R"({"metadata": {"annotations": {"tikv.org/restarted-at": "now"}}})");
    world_.StartOperator();
    world_.RunFor(std::chrono::minutes(1));
    EXPECT_EQ(PodUids(), pods);
    EXPECT_FALSE(world_.IsReady());
    EXPECT_EQ((*world_.Get(api::kDisruptionBudgets, "basic-pd"))["spec"]["minAvailable"], 1);
    EXPECT_EQ((*world_.Get(api::kDisruptionBudgets, "basic-tikv"))["spec"]["minAvailable"], 3);
  }

  World world_;
};

TEST_F(EncryptedCluster, IsFrozenUntilItsKeyIsBack) {
  world_.Delete(api::kSecrets, "old");
  ExpectFrozen("Secret old does not exist");
  Edit(R"({"spec": {"stopped": true}})");
  PutKey("old", "password");
  ExpectFrozen("64 hex digits");
  Edit(R"({"spec": {"stopped": false}})");
  PutKey("old", std::string(64, 'c'));
  ExpectFrozen("put the old key back");
  EXPECT_THAT(Status().guarded_secrets, testing::IsEmpty());
  PutKey("old", std::string(64, 'A') + "\r\n");
  ExpectReady();
}

TEST_F(EncryptedCluster, NeedsBothKeysUntilARotationHasEnded) {
  Edit(R"({"spec": {"encryption": {"secretName": "new", "previousSecretName": "old"},
    "maintenanceWindows": [{"days": ["Wed"], "start": "17:43", "length": "1m"}]}})");
  world_.RunFor(std::chrono::minutes(1));
  EXPECT_THAT(Status().guarded_secrets, testing::ElementsAre("new", "old"));
  world_.Delete(api::kSecrets, "old");
  Edit(R"({"spec": {"maintenanceWindows": null}})");
  ExpectFrozen("Secret old lacks it too");
  EXPECT_THAT(Status().guarded_secrets, testing::ElementsAre("new"));
  PutKey("old", std::string(64, 'a'));
  ExpectReady();
  EXPECT_THAT(Status().guarded_secrets, testing::ElementsAre("new"));
  world_.Delete(api::kSecrets, "old");
  ExpectReady();
}

TEST_F(EncryptedCluster, ThawsWhenItsTemplateDropsWhatIsMissing) {
  Edit(R"({"spec": {"paused": true}})");
  world_.Delete(api::kConfigMaps, "extra");
  ExpectFrozen("ConfigMap extra does not exist");
  Edit(R"({"spec": {"paused": false, "pd": {"podTemplate": null}}})");
  ExpectReady();
}

TEST_F(EncryptedCluster, TellsErasedFieldsFromAnEdit) {
  Edit(
      R"({"spec": {"encryption": null, "gc": null}, "status": {"rollout": null, "fieldsRecorded": null, "masterKeys": null}})");
  ExpectFrozen("has lost encryption, gc under");
  world_.Apply({{"kind", "PDGroup"},
                {"metadata",
                 {{"name", "basic-pd"},
                  {"namespace", "default"},
                  {"annotations", {{"tikv.org/spec-fields", ""}}}}}});
  ExpectFrozen("runs with the key in secret old");
  Edit(R"({"spec": {"encryption": {"secretName": "old"}, "gc": {"lifetime": "1h"}}})");
  ExpectReady();
  Edit(R"({"spec": {"gc": null}})");
  ExpectReady();
}

}  // namespace
}  // namespace tikv_operator::node
