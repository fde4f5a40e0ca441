// No edit of a TikvCluster takes down what runs.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/env/random.h"
#include "operator/reconcile/testing/world.h"

namespace tikv_operator::reconcile {
namespace {

using api::Json;

enum class Outcome {
  kRefused,     // No pod is touched, and Blocked says why.
  kHarmless,    // No pod is touched.
  kCarriedOut,  // It is valid, so pods are restarted, added or removed.
  kRolledBack,  // Only a real pod can show that it is wrong.
};

// A value that somebody might put at `path` in the spec.
struct Slip {
  std::string path;
  Json value;
  Outcome outcome;
};

std::vector<Slip> AllSlips() {
  using enum Outcome;
  const auto json = [](const char* text) { return Json::parse(text); };
  std::vector<Slip> all = {
      {"/version", "missing", kRefused},
      {"/version", "", kRefused},
      {"/version", "9.9.9", kRefused},
      {"/version", "crashing", kRolledBack},
      {"/registry", "missing.example", kRefused},
      {"/imagePullSecrets", json(R"([{"name": "none-such"}])"), kCarriedOut},
      {"/paused", true, kHarmless},
      {"/stopped", false, kHarmless},
      {"/deletionPolicy", "Delete", kHarmless},
      {"/promotion", json(R"({"number": 1})"), kHarmless},
      {"/claimRetention", json(R"({"whenScaled": "Retain", "whenDeleted": "Delete"})"), kHarmless},
      {"/maxReplicas", 0, kRefused},
      {"/maxReplicas", 9, kHarmless},
      {"/topology", json(R"([{"name": "zone", "nodeLabel": "my zone"}])"), kRefused},
      {"/topology", Json::array(), kHarmless},
      {"/placement", json(R"({"zones": ["a"], "leaderZone": "b"})"), kRefused},
      {"/evictTimeout", "0s", kHarmless},
      {"/failover", json(R"({"after": "0s"})"), kHarmless},
      {"/gc", json(R"({"lifetime": "1s"})"), kRefused},
      {"/gc", json(R"({"lifetime": "24h"})"), kHarmless},
      {"/tls", json(R"({"lifetime": "1s"})"), kRefused},
      {"/access", json(R"({"mode": "Enforce"})"), kRefused},
      {"/access", json(R"({"mode": "Disabled"})"), kHarmless},
      {"/encryption", json(R"({"secretName": "key", "method": "capacty"})"), kRefused},
      {"/backup", json(R"({"url": "gcs://bucket"})"), kRefused},
      {"/backup", json(R"({"url": "s3://bucket?access-key=a&secret-access-key=b"})"), kRefused},
      {"/backup", json(R"({"url": "s3://bucket", "endpoint": "minio:9000"})"), kRefused},
      {"/bootstrap", json(R"({"restore": {"url": "/not/mounted"}})"), kRefused},
      {"/clusterDomain", "typo.local", kRefused},
      {"/ipFamilyPolicy", "RequireDualStack", kRefused},
      {"/externalAccess", json(R"({"domain": "typo.example"})"), kRefused},
      {"/arbitraryUID", true, kCarriedOut},
      {"/maintenanceWindows", json(R"([{"start": "noon"}])"), kHarmless},
      {"/claims", json(R"({"labels": {"team": "a b"}})"), kRefused},
      {"/claims", json(R"({"labels": {"team": "a"}})"), kHarmless},
      {"/services", json(R"({"labels": {"tikv.org/instance": "a"}})"), kRefused},
      {"/services", json(R"({"annotations": {"team": "a b"}})"), kHarmless},
      {"/tidb/externalService", json(R"({"type": "NodePort"})"), kRefused},
      {"/tidb/rootPasswordSecretName", "typo", kRefused},
      {"/tidb/rootPasswordSecretName", "root", kHarmless},
      {"/pd/replicas", 2, kRefused},
      {"/pd/replicas", 9, kRefused},
      {"/pd/config", "force-new-cluster = true", kRefused},
      {"/tikv/0/name", "pd", kRefused},
      {"/tikv/0/name", "tikw", kCarriedOut},
      {"/tikv/0/replicas", 0, kRefused},
      {"/tikv/0/autoscaling", json(R"({"maxVolumeSize": "100"})"), kRefused},
      {"/tikv/0/config", "server.addr = 'x'\nstorage.api-version = 2", kRolledBack},
      {"/tikv/0/podTemplate", json(R"({"spec": {"containers": [{"name": "tikv", "volumeMounts":
           [{"mountPath": "/var/lib/tikv", "subPath": "elsewhere"}]}]}})"),
       kRefused},
      {"/tikv/0/podTemplate",
       json(R"({"spec": {"volumes": [{"name": "nvme", "emptyDir": {}}], "containers":
           [{"name": "tikv", "volumeMounts": [{"name": "nvme", "mountPath": "/var/lib/tikv"}]}]}})"),
       kRefused},
      {"/tikv/0/config", "raft-engine.dir = '/tmp/../fast'", kRefused},
      {"/tikv/0/resources", json(R"({"limits": {"memory": "1Mi"}})"), kRolledBack},
      {"/tikv/0/replicas", 4, kCarriedOut},
      {"/tidb/replicas", -1, kRefused},
  };
  for (const std::string group : {"/pd", "/tikv/0", "/tidb"}) {
    const auto add = [&](const char* field, Json value, Outcome outcome = Outcome::kRefused) {
      all.push_back({group + field, std::move(value), outcome});
    };
    add("/image", "missing");
    add("/config", "[a");
    add("/config", "[storage.block-cache]\ncapacty = '1GiB'");
    add("/resources", json(R"({"limits": {"memory": "4GB"}})"));
    add("/resources", json(R"({"requests": {"memory": "4000Gi"}})"));
    add("/resources", json(R"({"requests": {"memory": "2Gi"}, "limits": {"memory": "1Gi"}})"));
    for (const char* pod : {
             R"({"nodeSelector": {"disk": "nvme"}})",
             R"({"spec": {"nodeSelector": {"disk": "nmve"}}})",
             R"({"spec": {"nodeSelecter": {}}})",
             R"({"spec": {"containers": {"name": "log"}}})",
             R"({"spec": {"containers": [{"name": "tkiv", "env": []}]}})",
             R"({"spec": {"containers": [{"name": "log", "image": "missing"}]}})",
             R"({"spec": {"initContainers": [{"name": "init", "image": "missing"}]}})",
             R"({"spec": {"volumes": null}})",
             R"({"spec": {"hostNetwork": true}})",
             R"({"metadata": {"labels": ["team"]}})",
             R"({"metadata": {"labels": {"tier": 1}}})",
             R"({"metadata": {"namespace": "kube-system"}})",
         }) {
      add("/podTemplate", json(pod));
    }
    add("/image", "crashing", kRolledBack);
    if (group == "/tidb") continue;
    add("/raftLogStorage", json(R"({"size": "500m"})"));
    add("/storage", json(R"({"size": "500m"})"));
    add("/storage", json(R"({"size": "1Gi", "className": "standrad"})"), kHarmless);
  }
  return all;
}

// Collects the names of a struct's fields.
struct FieldNames {
  template <class T>
  void operator()(const char* name, T&) {
    paths.push_back(prefix + name);
  }
  std::string prefix;
  std::vector<std::string> paths;
};

TEST(Slips, CoverEveryField) {
  FieldNames fields{"/"};
  api::ClusterSpec().Fields(fields);
  fields.prefix = "/pd/";
  api::GroupTemplate().Fields(fields);
  fields.prefix = "/tikv/0/";
  api::StoreGroupTemplate().Fields(fields);
  fields.prefix = "/tidb/";
  api::TidbSpec().Fields(fields);
  const std::vector<Slip> slips = AllSlips();
  for (const std::string& path : fields.paths) {
    const auto covers = [&](const Slip& slip) { return slip.path.starts_with(path); };
    EXPECT_TRUE(std::ranges::any_of(slips, covers)) << path;
  }
}

// A cluster whose availability is checked after every pass.
class WatchedCluster {
 public:
  explicit WatchedCluster(int members)
      : good_({{"version", "1.0.0"},
               {"pd", {{"replicas", members}}},
               {"tikv", Json::array({{{"name", "tikv"},
                                      {"config", "server.addr = 'y'\nstorage.api-version = 1"}}})},
               {"tidb", {{"image", "tidb:1"}}}}),
        world(good_.dump()) {
    EXPECT_TRUE(world.Settle());
  }

  void Set(const std::vector<Slip>& slips) {
    Json spec = good_;
    for (const Slip& slip : slips) spec[Json::json_pointer(slip.path)] = slip.value;
    (*world.Find("TikvCluster", "basic"))["spec"] = spec;
    world.EditSpec("{}");
  }
  // At most `passes`, and until nothing happens any more.
  void Run(int passes = 2000) {
    for (int quiet = 0; quiet < 8 && passes > 0; --passes) {
      const int before = world.actions();
      world.Run(1);
      quiet = world.actions() == before ? quiet + 1 : 0;
      ASSERT_TRUE(world.pd().HasQuorum()) << world.Log();
      ASSERT_LE(world.pd().StoresAway().size(), 1u) << world.Log();
      ASSERT_THAT(world.ReadyPods(), testing::HasSubstr("tidb")) << world.Log();
    }
  }
  void TakeBack() {
    Set({});
    Run();
    EXPECT_EQ(world.Condition("Ready"), "True: AsWanted") << world.Log();
    EXPECT_EQ(world.Condition("Blocked"), "False: NothingToSeeTo");
    EXPECT_THAT(world.Instances("Pod"), testing::Not(testing::HasSubstr("preflight")));
    EXPECT_THAT(world.complaints(), testing::IsEmpty()) << world.Log();
  }

 private:
  const Json good_;

 public:
  World world;
};

TEST(Slips, AnUnwantedStoreThatNeverStartedHoldsUpNoRemoval) {
  WatchedCluster cluster(3);
  cluster.Set({{"/tikv/0/replicas", 4, Outcome::kCarriedOut}});
  cluster.Run();
  cluster.Set({{"/tikv/0/name", "tikw", Outcome::kCarriedOut},
               {"/tikv/0/podTemplate", Json::parse(R"({"spec": {"nodeSelecter": {}}})"),
                Outcome::kRefused}});
  cluster.Run(30);
  cluster.TakeBack();
}

// With one PD member, where any restart would be an outage.
TEST(Slips, ThatAreRefusedTouchNoPod) {
  const WatchedCluster begin(1);
  for (const Slip& slip : AllSlips()) {
    if (slip.outcome != Outcome::kRefused && slip.outcome != Outcome::kHarmless) continue;
    SCOPED_TRACE(slip.path + " = " + slip.value.dump());
    WatchedCluster cluster = begin;
    const std::string pods = cluster.world.PodUids();
    cluster.Set({slip});
    cluster.Run();
    if (slip.outcome == Outcome::kRefused) {
      const std::string blocked = cluster.world.Condition("Blocked");
      ASSERT_THAT(blocked, testing::StartsWith("True: ")) << cluster.world.Log();
      EXPECT_THAT(cluster.world.Log(200),
                  testing::HasSubstr("default/basic: " + blocked.substr(6)));
    }
    cluster.TakeBack();
    EXPECT_EQ(cluster.world.PodUids(), pods);
    if (HasFailure()) return;
  }
}

TEST(Slips, ThatOnlyARealPodShowsAreRolledBack) {
  const WatchedCluster begin(3);
  for (const Slip& slip : AllSlips()) {
    if (slip.outcome != Outcome::kRolledBack) continue;
    SCOPED_TRACE(slip.path + " = " + slip.value.dump());
    WatchedCluster cluster = begin;
    const std::string ready = cluster.world.ReadyPods();
    cluster.Set({slip});
    cluster.Run();
    EXPECT_EQ(cluster.world.Condition("Blocked"), "True: ChangeRolledBack") << cluster.world.Log();
    EXPECT_THAT(cluster.world.Message("Blocked"), testing::HasSubstr("boom"));
    EXPECT_EQ(cluster.world.ReadyPods(), ready);
    EXPECT_THAT(cluster.world.Log(1000), testing::Not(testing::HasSubstr("DataLost")));
    cluster.TakeBack();
  }
}

TEST(Slips, AreNotProvedByAnEmptyStore) {
  World world(R"({"version": "1"})");
  ASSERT_TRUE(world.Settle());
  world.EditSpec(R"({"tikv": [{"replicas": 4, "resources": {"limits": {"memory": "1Mi"}}}]})");
  ASSERT_TRUE(world.Settle());
  EXPECT_EQ(world.Condition("Blocked"), "True: ChangeRolledBack") << world.Log();
  EXPECT_THAT(world.pd().StoresAway(), testing::IsEmpty());
  EXPECT_THAT(world.complaints(), testing::IsEmpty());
}

TEST(Slips, ARenameMovesDataOnlyToClaims) {
  const auto renamed = [](const char* mount) {
    return R"({"tikv": [{"name": "fast", "podTemplate": {"spec": {"volumes": [{"name": "nvme", "emptyDir": {}}],
        "containers": [{"name": "tikv", "volumeMounts": [)" +
           std::string(mount) + "]}]}}}]}";
  };
  World world(R"({"version": "1"})");
  ASSERT_TRUE(world.Settle());
  for (const char* mount :
       {R"({"name": "nvme", "mountPath": "/var/lib/tikv"})",
        R"({"name": "nvme", "mountPath": "/var/lib/tikv/store/raft-engine/"})"}) {
    world.EditSpec(renamed(mount));
    ASSERT_TRUE(world.Settle());
    EXPECT_THAT(world.Message("Blocked"), testing::HasSubstr("/var/lib/tikv/store/"));
    EXPECT_EQ(world.Instances("TiKVGroup"), "basic-tikv");
  }
  world.EditSpec(renamed(R"({"mountPath": "/var/lib/tikv", "subPath": "elsewhere"})"));
  ASSERT_TRUE(world.Settle());
  EXPECT_EQ(world.Condition("Ready"), "True: AsWanted") << world.Log();
  EXPECT_EQ(world.Instances("TiKVGroup"), "basic-fast");
  EXPECT_THAT(world.complaints(), testing::IsEmpty());
}

TEST(Slips, DoNotKeepALostPodFromComingBack) {
  World world(R"({"version": "1", "pd": {"replicas": 1}})");
  ASSERT_TRUE(world.Settle());
  const std::string ready = world.ReadyPods();
  world.EditSpec(R"({"version": "missing", "pd": {"resources": {"limits": {"memory": "4GB"}}}})");
  world.KillPod("basic-pd-0");
  world.KillPod("basic-tikv-0");
  ASSERT_TRUE(world.Settle());
  EXPECT_EQ(world.ReadyPods(), ready);
}

TEST(Restart, WaitsUntilTheSuccessorPassesADryRun) {
  for (const auto& [kind, name] :
       {std::pair("PDMember", "basic-pd-0"), {"TikvStore", "basic-tikv-0"}}) {
    World world(R"({"version": "1", "pd": {"replicas": 1}})");
    ASSERT_TRUE(world.Settle());
    const std::string pods = world.PodUids();
    world.kube().quota_exceeded = true;
    world.Edit(kind, name, R"({"metadata": {"annotations": {"tikv.org/restarted-at": "x"}}})");
    ASSERT_TRUE(world.Settle());
    EXPECT_EQ(world.Condition("Blocked"), "True: PodRejected");
    EXPECT_EQ(world.PodUids(), pods);
    EXPECT_THAT(world.pd().Look(absl::Now())->evicting, testing::IsEmpty());
    world.kube().quota_exceeded = false;
    ASSERT_TRUE(world.Settle());
    EXPECT_NE(world.PodUids(), pods);
  }
}

// Several slips at once, each edit at any moment of the one before, with operator crashes.
TEST(RandomSlips, NeverCostAvailability) {
  const std::vector<Slip> all = AllSlips();
  const WatchedCluster clusters[] = {WatchedCluster(1), WatchedCluster(3)};
  const char* const seeds = std::getenv("SLIP_SEEDS");
  for (int seed = 1; seed <= (seeds == nullptr ? 30 : std::stoi(seeds)) && !HasFailure(); ++seed) {
    tikv::Random random(static_cast<uint64_t>(seed));
    const bool lone = seed % 3 == 0;
    WatchedCluster cluster = clusters[lone ? 0 : 1];
    std::string story = "seed " + std::to_string(seed);
    for (int edit = 0; edit < 6 && !HasFailure(); ++edit) {
      std::vector<Slip> slips;
      for (uint64_t n = 1 + random.Uniform(2); slips.size() < n;) {
        // Most slips are refused; the others make for the harder cases.
        const bool restarts = !lone && random.Uniform(2) == 0;
        Slip slip;
        do {
          slip = all[random.Uniform(all.size())];
        } while ((slip.outcome >= Outcome::kCarriedOut) != restarts);
        story += "\n" + std::to_string(edit) + ": " + slip.path + " = " + slip.value.dump();
        slips.push_back(std::move(slip));
      }
      SCOPED_TRACE(story);
      cluster.Set(slips);
      cluster.world.CrashAfter(static_cast<int>(1 + random.Uniform(40)));
      cluster.Run(static_cast<int>(1 + random.Uniform(40)));
    }
    SCOPED_TRACE(story);
    World left_alone = cluster.world;
    EXPECT_TRUE(left_alone.Settle()) << left_alone.Log();
    EXPECT_THAT(left_alone.complaints(), testing::IsEmpty()) << left_alone.Log();
    cluster.TakeBack();
  }
}

}  // namespace
}  // namespace tikv_operator::reconcile
