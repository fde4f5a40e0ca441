#include <gtest/gtest.h>

#include "lib/base/status.h"
#include "operator/api/cluster.h"
#include "operator/api/core.h"
#include "operator/api/quantity.h"

namespace tikv_operator::api {
namespace {

constexpr char kClusterJson[] = R"({
  "apiVersion": "tikv.org/v1alpha2", "kind": "TikvCluster",
  "metadata": {"name": "basic", "namespace": "default", "uid": "u1", "resourceVersion": "7",
               "generation": 2, "creationTimestamp": "2026-08-11T09:30:00Z",
               "managedFields": [{"manager": "kubectl"}]},
  "spec": {"version": "0.1.0",
           "pd": {"replicas": 1, "storage": {"size": "1Gi"}},
           "tikv": [{"name": "fast", "replicas": 4, "config": "log-level = \"info\"",
                     "podTemplate": {"spec": {"nodeSelector": {"disk": "nvme"}}}}]}})";

TEST(Cluster, IsReadWithDefaults) {
  const auto cluster = TikvCluster::Parse(Json::parse(kClusterJson));
  ASSERT_TRUE(cluster.ok()) << cluster.status();
  EXPECT_EQ(cluster->meta.name, "basic");
  EXPECT_EQ(cluster->meta.generation, 2);
  EXPECT_FALSE(cluster->meta.being_deleted());
  EXPECT_EQ(cluster->spec.pd.replicas, 1);
  EXPECT_EQ(cluster->spec.pd.instance.storage.size, "1Gi");
  EXPECT_EQ(cluster->spec.deletion_policy, "Refuse");
  ASSERT_EQ(cluster->spec.tikv.size(), 1u);
  EXPECT_EQ(cluster->spec.tikv[0].instance.pod.text,
            R"({"spec":{"nodeSelector":{"disk":"nvme"}}})");
}

TEST(Cluster, HasOneGroupOfStoresWhenNoneIsNamed) {
  Json json = Json::parse(kClusterJson);
  json["spec"].erase("tikv");
  const auto cluster = TikvCluster::Parse(json);
  ASSERT_TRUE(cluster.ok()) << cluster.status();
  ASSERT_EQ(cluster->spec.tikv.size(), 1u);
  EXPECT_EQ(cluster->spec.tikv[0].name, "tikv");
  EXPECT_EQ(cluster->spec.tikv[0].replicas, 3);
}

TEST(Cluster, SaysWhereATypeIsWrong) {
  Json json = Json::parse(kClusterJson);
  json["spec"]["tikv"][0]["replicas"] = "four";
  EXPECT_EQ(tikv::Message(TikvCluster::Parse(json).status()),
            "TikvCluster.spec.tikv[0].replicas: expected a whole number");
}

// What is written is read back as the same: the operator compares the two to see whether to write.
TEST(Fields, GoRound) {
  StoreStatus status;
  status.id = "18446744073709551615";
  status.state = "Up";
  status.leaders = 12;
  status.eviction = Eviction{.since = absl::FromUnixSeconds(1'700'000'000), .leaders = 40};
  status.conditions = {{"Ready", "False", "Restarting", "", 3, absl::FromUnixSeconds(5)}};
  const Json json = ToJson(status);
  EXPECT_EQ(json["eviction"]["since"], "2023-11-14T22:13:20Z");
  EXPECT_FALSE(json.contains("removal"));
  EXPECT_EQ(*FromJson<StoreStatus>(json, "status"), status);

  ClusterSpec spec;
  spec.evict_timeout = absl::Minutes(90);
  spec.pd.instance.resources.text = R"({"requests":{"cpu":2}})";
  spec.pd.instance.pod.text = R"({"spec":{}})";
  EXPECT_EQ(*FromJson<ClusterSpec>(ToJson(spec), "spec"), spec);
}

TEST(Spec, KeepsEmptyValuesThatHaveDefaults) {
  ClusterSpec spec = TikvCluster::Parse(Json::parse(kClusterJson))->spec;
  spec.topology.clear();
  spec.registry.clear();
  spec.tls.emplace();
  spec.pd.instance.pod.text = R"({"spec":{"hostname":null}})";
  EXPECT_EQ(ParseSpec(SerializeSpec(spec)), spec);
  EXPECT_EQ(ParseSpec("{"), std::nullopt);
}

TEST(Node, CountsAsCordonedWhenAnAutoscalerIsAboutToDrainIt) {
  const auto node = Node::Parse(Json::parse(R"({"metadata": {}, "spec": {"taints":
      [{"key": "ToBeDeletedByClusterAutoscaler", "effect": "NoSchedule"}]}})"));
  EXPECT_TRUE(node->cordoned);
}

TEST(Pod, TellsWhyItDoesNotRun) {
  const char* const kMeta = R"("metadata": {"name": "p", "namespace": "default"})";
  struct Case {
    const char* status;
    const char* trouble;
  };
  for (
      const Case& c : {
          Case{R"({"phase": "Running", "containerStatuses": [{"restartCount": 2, "state": {}}]})",
               ""},
          Case{
              R"({"containerStatuses": [{"state": {"waiting": {"reason": "ContainerCreating"}}}]})",
              ""},
          Case{R"({"containerStatuses": [{"state": {"waiting":
                    {"reason": "ImagePullBackOff", "message": "no such image"}}}]})",
               "ImagePullBackOff: no such image"},
          Case{R"({"containerStatuses": [{"name": "pd", "state": {"waiting":
                    {"reason": "CrashLoopBackOff"}}, "lastState": {"terminated":
                    {"exitCode": 1, "reason": "Error", "message": "starting\nbad key\n"}}}]})",
               "container pd exited with code 1 (Error): starting | bad key"},
          Case{R"({"containerStatuses": [{"name": "pd", "state": {"terminated":
                    {"exitCode": 137, "reason": "OOMKilled"}}}]})",
               "container pd exited with code 137 (OOMKilled)"},
          Case{R"({"initContainerStatuses": [{"state": {"terminated": {"exitCode": 0}}},
                                             {"state": {"waiting": {"reason": "ErrImagePull"}}}]})",
               "Init:ErrImagePull"},
          Case{R"({"conditions": [{"type": "PodScheduled", "status": "False",
                                    "reason": "Unschedulable", "message": "0/3 nodes"}]})",
               "Unschedulable: 0/3 nodes"},
      }) {
    const auto pod =
        Pod::Parse(Json::parse(fmt::format(R"({{{}, "status": {}}})", kMeta, c.status)));
    ASSERT_TRUE(pod.ok()) << pod.status();
    EXPECT_EQ(pod->trouble, c.trouble);
  }
}

TEST(Pod, KnowsItsOwnContainerFromThoseThatPeopleAdd) {
  const auto pod = Pod::Parse(Json::parse(R"({
      "metadata": {"name": "p", "labels": {"app.kubernetes.io/component": "tikv"}},
      "status": {"containerStatuses": [
          {"name": "log", "restartCount": 9, "state": {"waiting": {"reason": "CrashLoopBackOff"}}},
          {"name": "tikv", "restartCount": 1, "ready": true, "state": {"running": {}}}]}})"));
  ASSERT_TRUE(pod.ok()) << pod.status();
  EXPECT_TRUE(pod->runs);
  EXPECT_TRUE(pod->serves);
  EXPECT_EQ(pod->restarts, 1);
  EXPECT_EQ(pod->trouble, "CrashLoopBackOff");
}

TEST(AcceptedSpec, TakesValidTlsOverWhileStoppedAndExposesNothing) {
  TikvCluster cluster;
  cluster.spec.tikv.emplace_back();
  const ClusterSpec plain = cluster.spec;
  cluster.status.rollout.accepted = SerializeSpec(plain);
  cluster.spec.tls.emplace();
  EXPECT_FALSE(WithAcceptedSpec(cluster).spec.tls);
  cluster.status.conditions = {{"Ready", "False", "Stopped"}};
  EXPECT_TRUE(WithAcceptedSpec(cluster).spec.tls);
  cluster.spec.tls = Tls{.lifetime = absl::Hours(1)};
  EXPECT_FALSE(WithAcceptedSpec(cluster).spec.tls);

  cluster.spec.external_access = {.domain = "example.org"};
  cluster.status.rollout.accepted = SerializeSpec(std::exchange(cluster.spec, plain));
  EXPECT_EQ(WithAcceptedSpec(cluster).spec, plain);
}

TEST(Service, IsComparedByWhatTheOperatorWrites) {
  const Json wanted = Json::parse(R"({"metadata": {"name": "s"}, "spec": {
      "clusterIP": "None", "selector": {"a": "b"}, "ports": [{"name": "client", "port": 2379}]}})");
  Json served = wanted;
  served["spec"]["ports"][0]["targetPort"] = 2379;
  served["spec"]["sessionAffinity"] = "None";
  EXPECT_EQ(Service::Parse(wanted)->spec, Service::Parse(served)->spec);
  served["spec"]["selector"]["a"] = "c";
  EXPECT_NE(Service::Parse(wanted)->spec, Service::Parse(served)->spec);
}

TEST(Claim, IsPrunableWithoutItsGuardsOrWithTheApplicationsLabel) {
  Json claim = {{"metadata", {{"labels", {{kClusterLabel, "basic"}, {"team", "a"}}}}}};
  EXPECT_TRUE(Claim::Parse(claim)->prunable);
  claim["metadata"]["annotations"] = PruneGuards();
  EXPECT_FALSE(Claim::Parse(claim)->prunable);
  EXPECT_EQ(Claim::Parse(claim)->meta.labels.size(), 1u) << "the cache keeps only what is read";
  claim["metadata"]["labels"][kAppInstanceLabel] = "basic";
  EXPECT_TRUE(Claim::Parse(claim)->prunable);
}

TEST(Quantity, HasUnits) {
  EXPECT_EQ(ParseQuantity("10Gi"), 10.0 * (1 << 30));
  EXPECT_EQ(ParseQuantity("1.5k"), 1500);
  EXPECT_EQ(ParseQuantity("2M"), 2e6);
  EXPECT_EQ(ParseQuantity("500m"), 0.5);
  EXPECT_EQ(ParseQuantity("7"), 7);
  for (const char* text : {"", "Gi", "10K", "10 Gi", "10Gib"})
    EXPECT_FALSE(ParseQuantity(text)) << text;
}

TEST(Parse, RefusesWhatIsNoObject) {
  EXPECT_FALSE(Pod::Parse(Json::parse("[]")).ok());
  EXPECT_FALSE(Node::Parse(Json::parse(R"({"metadata": "x"})")).ok());
  EXPECT_FALSE(Claim::Parse(Json::parse(R"({"metadata": {}, "status": {"phase": 1}})")).ok());
}

TEST(PersistentVolumeTest, IsLocalOnlyIfItNamesOneNode) {
  const auto node_of = [](const char* key, const std::vector<std::string>& values) {
    Json volume = {{"metadata", {{"name", "pv"}, {"uid", "1"}}}};
    volume["spec"]["nodeAffinity"]["required"]["nodeSelectorTerms"][0]["matchExpressions"][0] = {
        {"key", key}, {"operator", "In"}, {"values", values}};
    return PersistentVolume::Parse(volume).value().node;
  };
  EXPECT_EQ(node_of("kubernetes.io/hostname", {"a"}), "a");
  EXPECT_EQ(node_of("topology.topolvm.io/node", {"a"}), "a");
  EXPECT_EQ(node_of("kubernetes.io/hostname", {"a", "b"}), "");
  EXPECT_EQ(node_of("topology.kubernetes.io/zone", {"a"}), "");
}

}  // namespace
}  // namespace tikv_operator::api
