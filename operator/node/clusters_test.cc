// The whole operator against a pretended Kubernetes.
#include "operator/node/clusters.h"

#include <absl/strings/escaping.h>
#include <gtest/gtest.h>

#include "operator/node/quota.h"
#include "operator/node/testing/world.h"

namespace tikv_operator::node {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;

#define ASSERT_READY(world, limit)                                                               \
  ASSERT_TRUE((world).RunUntil([&] { return (world).IsReady(); }, limit)) << (world).Describe(); \
  ASSERT_EQ((world).violations(), std::vector<std::string>())

TEST(ClustersTest, OneObjectIsEnoughForACluster) {
  World world;
  world.StartOperator();
  world.ApplyCluster({});
  ASSERT_READY(world, minutes(2));
  EXPECT_EQ(world.Count(api::kPods), 4);
  EXPECT_EQ(world.Count(api::kTikvStores), 3);
}

TEST(ClustersTest, NothingIsWrittenWhileNothingChanges) {
  World world;
  world.StartOperator();
  world.ApplyCluster({});
  ASSERT_READY(world, minutes(2));
  world.RunFor(minutes(1));
  const int before = world.server().writes();
  world.RunFor(minutes(10));
  EXPECT_EQ(world.server().writes(), before);
}

TEST(ClustersTest, AnElectionOfPdIsNoOutage) {
  World world;
  world.StartOperator();
  world.ApplyCluster({});
  ASSERT_READY(world, minutes(2));
  const auto unready = [&] { return !world.IsReady(); };
  world.FailNextLooks(4);
  EXPECT_FALSE(world.RunUntil(unready, minutes(2)));
  world.FailNextLooks(20);
  EXPECT_TRUE(world.RunUntil(unready, minutes(2)));
}

TEST(ClustersTest, ADeletedNodeEndsReadinessWithoutWaitingForPd) {
  World world;
  world.StartOperator();
  world.ApplyCluster({});
  ASSERT_READY(world, minutes(2));
  world.RunFor(seconds(17));
  world.FailNextLooks(1'000);
  world.Delete(api::kNodes,
               api::TextAt(*world.Get(api::kPods, "basic-pd-0"), {"spec", "nodeName"}));
  EXPECT_TRUE(world.RunUntil([&] { return !world.IsReady(); }, seconds(1))) << world.Describe();
}

TEST(ClustersTest, AsksEachMemberInTurnAfterAFailure) {
  reconcile::Observed seen;
  seen.cluster.meta = {.name = "c", .ns = "n"};
  for (const char* name : {"c-pd-0", "c-pd-1"}) {
    seen.pods.emplace_back().meta = {.name = name, .labels = {{api::kComponentLabel, "pd"}}};
    seen.pods.back().ready = true;
  }
  std::string asked;
  for (size_t failures = 0; failures < 4; ++failures)
    asked += AddressOfPd(seen, failures).substr(0, 6) + " ";
  EXPECT_EQ(asked, "c-pd.n c-pd-1 c-pd-0 c-pd.n ");
}

TEST(ClustersTest, ScalesOutAndIn) {
  World world;
  world.StartOperator();
  world.ApplyCluster({});
  ASSERT_READY(world, minutes(2));
  world.ApplyCluster({{"tikv", api::Json::array({{{"name", "tikv"}, {"replicas", 4}}})}});
  ASSERT_READY(world, minutes(2));
  EXPECT_EQ(world.Count(api::kPods), 5);
  world.ApplyCluster({{"tikv", api::Json::array({{{"name", "tikv"}, {"replicas", 3}}})}});
  ASSERT_READY(world, minutes(5));
  EXPECT_EQ(world.Count(api::kPods), 4);
  EXPECT_EQ(world.Count(api::kClaims), 4) << "the disk of the store that left is not needed";
}

TEST(ClustersTest, RestartsOneAtATime) {
  World world;
  world.StartOperator();
  world.ApplyCluster({{"pd", {{"replicas", 3}}}});
  ASSERT_READY(world, minutes(3));
  world.ApplyCluster({{"pd", {{"replicas", 3}}}, {"version", "0.2.0"}});
  ASSERT_READY(world, minutes(10));
  const api::Json& pod = *world.Get(api::kPods, "basic-tikv-1");
  EXPECT_NE(pod["spec"]["containers"][0]["image"].get<std::string>().find(":0.2.0"),
            std::string::npos);
}

TEST(ClustersTest, PdGrowsAndShrinks) {
  World world;
  world.StartOperator();
  world.ApplyCluster({});
  ASSERT_READY(world, minutes(2));
  for (const int replicas : {3, 5, 3}) {
    world.ApplyCluster({{"pd", {{"replicas", replicas}}}});
    ASSERT_READY(world, minutes(5));
    EXPECT_EQ(world.Count(api::kPDMembers), replicas);
    EXPECT_TRUE(world.pd().HasQuorum());
  }
}

TEST(ClustersTest, APodDeletedByHandComesBack) {
  World world;
  world.StartOperator();
  world.ApplyCluster({});
  ASSERT_READY(world, minutes(2));
  const std::string uid = (*world.Get(api::kPods, "basic-tikv-0"))["metadata"]["uid"];
  world.Delete(api::kPods, "basic-tikv-0");
  ASSERT_TRUE(world.RunUntil(
      [&] {
        const api::Json* pod = world.Get(api::kPods, "basic-tikv-0");
        return pod != nullptr && (*pod)["metadata"]["uid"] != uid && world.IsReady();
      },
      minutes(1)))
      << world.Describe();
}

TEST(ClustersTest, RepairsWhatChangedWhileItWasDown) {
  World world;
  world.StartOperator();
  world.ApplyCluster({});
  ASSERT_READY(world, minutes(2));
  world.KillOperator();
  world.Delete(api::kServices, "basic-pd");
  world.Delete(api::kPods, "basic-tikv-2");
  world.RunFor(minutes(1));
  world.StartOperator();
  ASSERT_TRUE(world.RunUntil(
      [&] {
        return world.Get(api::kServices, "basic-pd") != nullptr &&
               world.Get(api::kPods, "basic-tikv-2") != nullptr && world.IsReady();
      },
      minutes(1)))
      << world.Describe();
}

TEST(ClustersTest, ADeadMachinesStoreIsReplaced) {
  World world;
  world.StartOperator();
  world.ApplyCluster({});
  ASSERT_READY(world, minutes(2));
  world.PowerOff((*world.Get(api::kPods, "basic-tikv-1"))["spec"]["nodeName"]);
  world.RunFor(minutes(2));
  EXPECT_FALSE(world.IsReady());
  ASSERT_READY(world, minutes(60));
  EXPECT_EQ(world.Get(api::kTikvStores, "basic-tikv-1"), nullptr);
}

// That only has to be tried again, and is nothing that people have to see to.
TEST(ClustersTest, SaysNothingOfAnApiServerThatIsBusy) {
  World world;
  int asked = 0;
  bool told = false;
  world.server().behaviour().before =
      [&, next = world.server().behaviour().before](const tikv::http::RestRequest& request)
      -> std::optional<absl::StatusOr<tikv::http::Response>> {
    told |= request.body.find("ActionFailed") != std::string::npos;
    const bool refuses = request.method != "GET" && ++asked % 3 == 0;
    if (refuses) return tikv::http::Response::Json(429, R"({"message": "too many requests"})");
    return next(request);
  };
  world.StartOperator();
  world.ApplyCluster({});
  ASSERT_READY(world, minutes(10));
  EXPECT_GT(asked, 30);
  EXPECT_FALSE(told);
}

TEST(ClustersTest, LeavesForeignObjectsAlone) {
  World world;
  const api::Json foreign = {{"kind", "Service"},
                             {"metadata", {{"name", "basic-pd"}, {"namespace", "default"}}},
                             {"spec", {{"selector", {{"app", "old"}}}}}};
  world.Apply(foreign);
  world.StartOperator();
  world.ApplyCluster({});
  world.RunFor(minutes(1));
  EXPECT_NE(world.Describe().find("NameTaken"), std::string::npos) << world.Describe();
  EXPECT_EQ((*world.Get(api::kServices, "basic-pd"))["spec"], foreign["spec"]);
  EXPECT_EQ(world.Count(api::kPods), 0);
  world.Delete(api::kServices, "basic-pd");
  ASSERT_READY(world, minutes(2));
}

// Has the API server refuse the writes whose request has `word` in its path or body.
void Refuse(World& world, const std::string& word) {
  world.server().behaviour().before =
      [word, next = world.server().behaviour().before](const tikv::http::RestRequest& request)
      -> std::optional<absl::StatusOr<tikv::http::Response>> {
    const bool refuses = request.method != "GET" &&
                         request.target.find("/status") == std::string::npos &&
                         (request.target + request.body).find(word) != std::string::npos;
    if (refuses) return tikv::http::Response::Json(403, R"({"message": "forbidden"})");
    return next(request);
  };
}

TEST(ClustersTest, GoesOnAfterAFailedAction) {
  World world;
  Refuse(world, "/poddisruptionbudgets");
  world.StartOperator();
  world.ApplyCluster({});
  ASSERT_TRUE(world.RunUntil([&] { return world.Count(api::kPods) == 4; }, minutes(2)));
  EXPECT_NE(world.Describe().find("ActionFailed"), std::string::npos) << world.Describe();
}

TEST(ClustersTest, DropsItsDefaultRequestsWhereALimitRangeRefusesThem) {
  World world;
  Refuse(world, "512Mi");
  world.StartOperator();
  world.ApplyCluster({});
  ASSERT_READY(world, minutes(2));
  world.ApplyCluster({{"version", "0.2.0"}});
  ASSERT_READY(world, minutes(10));
}

TEST(Quota, HasRoomForAReplacementUnlessItIsOverdrawn) {
  const std::string refusal = "exceeded quota: few, requested: limits.memory=1Gi,pods=1, used: ";
  const std::string limits = ", limited: limits.memory=4Gi,pods=4";
  const std::string full = refusal + "limits.memory=4096Mi,pods=4" + limits;
  const auto pod = [](const char* memory) {
    api::Json out;
    out["spec"]["containers"][0]["resources"]["limits"]["memory"] = memory;
    return out;
  };
  EXPECT_TRUE(FitsQuotaAsReplacement(full, nullptr));
  EXPECT_TRUE(FitsQuotaAsReplacement(full, pod("1Gi")));
  EXPECT_FALSE(FitsQuotaAsReplacement(full, pod("512Mi")));
  EXPECT_FALSE(FitsQuotaAsReplacement(refusal + "limits.memory=4Gi,pods=5" + limits, pod("1Gi")));
}

TEST(ClustersTest, IssuesItsOwnCertificates) {
  World world;
  world.StartOperator();
  world.ApplyCluster({{"tls", api::Json::object()}});
  ASSERT_READY(world, minutes(2));
  world.RunFor(minutes(1));
  const int before = world.server().writes();
  world.RunFor(minutes(11));
  EXPECT_EQ(world.server().writes(), before);
  EXPECT_EQ(world.Count(api::kSecrets), 3);
}

// Its service leads to ready pods only.
TEST(AddressOfPd, IsThatOfAMemberWhenNoPodIsReady) {
  reconcile::Observed seen;
  seen.cluster.meta.name = "basic";
  seen.cluster.meta.ns = "default";
  for (const char* name : {"basic-pd-0", "basic-pd-1"}) {
    api::Pod& pod = seen.pods.emplace_back();
    pod.meta.name = name;
    pod.meta.labels[api::kComponentLabel] = "pd";
  }
  EXPECT_EQ(AddressOfPd(seen), "basic-pd.default.svc:2379");
  seen.pods[0].serves = true;
  EXPECT_EQ(AddressOfPd(seen), "basic-pd-0.default.svc:2379");
  seen.pods[1].ready = true;
  EXPECT_EQ(AddressOfPd(seen), "basic-pd.default.svc:2379");
}

TEST(ClustersTest, WaitsForItsCertificates) {
  World world;
  world.StartOperator();
  world.ApplyCluster({{"tls", {{"secretName", "keys"}}}});
  const auto blocked = [&] {
    return world.Describe().find("CertificatesMissing") != std::string::npos;
  };
  ASSERT_TRUE(world.RunUntil(blocked, minutes(1))) << world.Describe();
  const absl::Duration century = absl::Hours(100 * 365 * 24);
  const Credentials ca = *IssueCertificate({"ca"}, nullptr, absl::UnixEpoch(), century);
  const Credentials own =
      *IssueCertificate({"own", {"*.default.svc"}}, &ca, absl::UnixEpoch(), century);
  const auto apply = [&](const std::string& key) {
    world.Apply({{"kind", "Secret"},
                 {"metadata", {{"name", "keys"}, {"namespace", "default"}}},
                 {"data",
                  {{"ca.crt", absl::Base64Escape(ca.cert)},
                   {"tls.crt", absl::Base64Escape(own.cert)},
                   {"tls.key", absl::Base64Escape(key)}}}});
  };
  apply(ca.key);
  world.RunFor(minutes(1));
  EXPECT_EQ(world.Count(api::kPods), 0);
  EXPECT_NE(world.Describe().find("tls.key does not belong to tls.crt"), std::string::npos);
  apply(own.key);
  ASSERT_READY(world, minutes(2));
  world.Delete(api::kSecrets, "keys");
  world.RunFor(seconds(20));
  EXPECT_TRUE(blocked());
  EXPECT_EQ((*world.Get(api::kDisruptionBudgets, "basic-tikv"))["spec"]["minAvailable"], 3);
}

// Scales in, and takes a new version over.
void Live(World& world) {
  world.StartOperator();
  world.ApplyCluster({{"tikv", api::Json::array({{{"name", "tikv"}, {"replicas", 4}}})}});
  ASSERT_READY(world, minutes(3));
  world.ApplyCluster({{"version", "0.2.0"}});
  ASSERT_READY(world, minutes(10));
  ASSERT_EQ(world.Count(api::kPods), 4);
  ASSERT_EQ(world.Count(api::kTikvStores), 3);
}

TEST(ClustersTest, SurvivesItsDeathAtAnyWrite) {
  World undisturbed;
  Live(undisturbed);
  const int writes = undisturbed.server().writes();
  ASSERT_GT(writes, 30);
  // In reconcile/flows_test.cc it dies after every single one, without an API server in between.
  for (int n = 1; n <= writes; n += 11) {
    SCOPED_TRACE(fmt::format("dies at write {} of {}", n, writes));
    World world(static_cast<uint64_t>(n));
    world.KillAtWrite(n);
    Live(world);
    if (HasFatalFailure()) return;
  }
}

TEST(ClustersTest, StaleCachesDoNoHarm) {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    World world(seed);
    world.server().behaviour().watch_delay = seconds(2);
    Live(world);
    if (HasFatalFailure()) return;
  }
}

}  // namespace
}  // namespace tikv_operator::node
