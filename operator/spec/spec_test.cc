#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/base/status.h"
#include "operator/spec/objects.h"
#include "operator/spec/pod_template.h"
#include "operator/spec/pods.h"
#include "operator/spec/preflight.h"
#include "operator/spec/revision.h"
#include "operator/spec/settings.h"
#include "operator/spec/windows.h"

namespace tikv_operator::spec {
namespace {

using api::Json;
using testing::Contains;
using testing::HasSubstr;

api::TikvCluster Basic() {
  api::TikvCluster cluster;
  cluster.meta.name = "basic";
  cluster.meta.ns = "default";
  cluster.meta.uid = "u1";
  cluster.spec.version = "0.1.0";
  return cluster;
}

TEST(Overlay, MergesNamedThingsAndReplacesOthers) {
  struct Case {
    const char *base, *patch, *wanted;
  };
  for (const Case& c : {
           Case{R"({"a": 1, "b": {"c": 2}})", R"({"b": {"d": 3}})",
                R"({"a": 1, "b": {"c": 2, "d": 3}})"},
           Case{R"({"a": 1, "b": 2})", R"({"a": null})", R"({"b": 2})"},
           Case{R"([{"name": "x", "v": 1}, {"name": "y"}])",
                R"([{"name": "x", "w": 2}, {"name": "z"}])",
                R"([{"name": "x", "v": 1, "w": 2}, {"name": "y"}, {"name": "z"}])"},
           Case{R"([{"name": "data", "mountPath": "/a"}])",
                R"([{"name": "data", "mountPath": "/b"}])",
                R"([{"name": "data", "mountPath": "/a"}, {"name": "data", "mountPath": "/b"}])"},
           Case{R"({"args": ["a", "b"]})", R"({"args": ["c"]})", R"({"args": ["c"]})"},
       }) {
    EXPECT_EQ(Overlay(Json::parse(c.base), Json::parse(c.patch)), Json::parse(c.wanted)) << c.patch;
  }
}

TEST(Revision, ChangesOnlyWithWhatMatters) {
  api::Template a;
  a.image = "tikv:1";
  api::Template b = a;
  b.config = "log.level = 'debug'";  // Compared by itself.
  b.storage.size = "20Gi";           // Grows while the pod runs.
  EXPECT_EQ(RevisionOf({}, kTikv, a, ""), RevisionOf({}, kTikv, b, ""));
  EXPECT_NE(RevisionOf({}, kTikv, a, ""), RevisionOf({}, kTikv, a, "2026-08-11"));
  b.image = "tikv:2";
  EXPECT_NE(RevisionOf({}, kTikv, a, ""), RevisionOf({}, kTikv, b, ""));
  EXPECT_EQ(HashOf(""), "cbf29ce484222325");  // Of FNV-1a; pods bear such values for years.
}

TEST(Settings, AreComparedByKeyAndValue) {
  const Settings from =
      ReadSettings("slow-log-threshold = \"1s\"\n[server]\ngrpc-concurrency = 4\n");
  const SettingsChange none =
      Compare(from, ReadSettings("# fewer words\nserver.grpc-concurrency = 4\n"
                                 "slow-log-threshold = '1s'"));
  EXPECT_TRUE(none.changed.empty() && none.dropped.empty());
  const SettingsChange change = Compare(from, ReadSettings("[server]\ngrpc-concurrency = 5"));
  EXPECT_EQ(change.changed, (Settings{{"server.grpc-concurrency", 5}}));
  EXPECT_EQ(change.dropped, "slow-log-threshold");
}

TEST(Settings, OfPdAreItsOwnOrShared) {
  Settings all = ReadSettings(
      "lease = 3\n[schedule]\nleader-schedule-limit = 8\n"
      "[replication]\nmax-replicas = 5");
  EXPECT_EQ(TakeSharedByPd(&all), (Settings{{"schedule.leader-schedule-limit", 8}}));
  EXPECT_EQ(all, (Settings{{"lease", 3}}));
}

TEST(Settings, AreSharedInTheFormThatPdTakesOnline) {
  Settings all = ReadSettings(
      "label-property.reject-leader = [{key = 'zone', value = 'far'}]\n"
      "schedule.schedulers = [{type = 'shuffle-leader'}]\n"
      "schedule.store-limit.1.add-peer = 5");
  EXPECT_EQ(KeysOf(TakeSharedByPd(&all)), "label-property.reject-leader, schedule.store-limit");
  EXPECT_TRUE(all.empty());
}

TEST(Settings, StrictLabelsAreOffWhileTheOperatorLabelsStores) {
  const auto file = [](const api::TikvCluster& cluster, const char* config) {
    api::GroupSpec group;
    group.instance.config = config;
    return ReadSettings((*ConfigMapObject(cluster, kPd, "basic-pd", group))["data"]["config.toml"]);
  };
  constexpr char kKey[] = "replication.strictly-match-label";
  constexpr char kStrict[] = "[replication]\nstrictly-match-label = true\n";
  api::TikvCluster cluster = Basic();
  EXPECT_FALSE(file(cluster, "").contains(kKey));
  EXPECT_EQ(file(cluster, kStrict).at(kKey), false);
  cluster.spec.topology.clear();
  EXPECT_EQ(file(cluster, kStrict).at(kKey), true);
}

TEST(Groups, GetTheClustersImage) {
  api::TikvCluster cluster = Basic();
  EXPECT_EQ(PdGroupObject(cluster, 3)["spec"]["image"], "localhost/pd-server:0.1.0");
  cluster.spec.tikv.emplace_back().name = "fast";
  cluster.spec.tikv[0].instance.image = "mine:7";
  const Json group = StoreGroupObject(cluster, cluster.spec.tikv[0], 4);
  EXPECT_EQ(group["metadata"]["name"], "basic-fast");
  EXPECT_EQ(group["spec"]["image"], "mine:7");
  EXPECT_EQ(group["spec"]["replicas"], 4);
  EXPECT_EQ(group["metadata"]["ownerReferences"][0]["apiVersion"], "tikv.org/v1alpha2");
}

TEST(ConfigMap, TellsPdHowToPlaceReplicas) {
  api::GroupSpec group;
  group.instance.config = "[replication]\nmax-replicas = 5\n";
  const auto pd = ConfigMapObject(Basic(), kPd, "basic-pd", group);
  ASSERT_TRUE(pd.ok()) << pd.status();
  const std::string text = (*pd)["data"]["config.toml"];
  EXPECT_THAT(text, HasSubstr("max-replicas = 3"));
  EXPECT_THAT(text, HasSubstr(R"(location-labels = ["zone","host"])"));

  group.instance.config = "log-level = ";
  EXPECT_THAT(std::string(tikv::Message(ConfigMapObject(Basic(), kTikv, "g", group).status())),
              HasSubstr("g config:1"));
}

PodInput Input(const api::TikvCluster& cluster, const api::GroupSpec& group) {
  return {cluster, group, "basic-pd", {"PDMember", "basic-pd-0", "u2"}, "basic-pd-12345678", "r1"};
}

TEST(PdPod, FoundsOrJoins) {
  const api::TikvCluster cluster = Basic();
  const api::GroupSpec group;
  const PodInput input = Input(cluster, group);
  const Json first = PdPod(input, {"basic-pd-0", "basic-pd-1"}, {});
  EXPECT_THAT(first["spec"]["containers"][0]["args"],
              Contains("--initial-cluster=basic-pd-0=http://basic-pd-0.default.svc:2380,"
                       "basic-pd-1=http://basic-pd-1.default.svc:2380"));
  const Json later = PdPod(input, {}, {"basic-pd-1"});
  EXPECT_THAT(later["spec"]["containers"][0]["args"],
              Contains("--join=http://basic-pd-1.default.svc:2379"));
}

TEST(Pod, TakesPeoplesWishesButKeepsWhatItIsKnownBy) {
  const api::TikvCluster cluster = Basic();
  api::GroupSpec group;
  group.instance.pod.text = R"({"metadata": {"labels": {"team": "a", "tikv.org/cluster": "other"}},
      "spec": {"nodeSelector": {"disk": "nvme"}, "containers": [{"name": "tikv", "env": []}]}})";
  const Json pod = StorePod(Input(cluster, group));
  EXPECT_EQ(pod["spec"]["nodeSelector"]["disk"], "nvme");
  ASSERT_EQ(pod["spec"]["containers"].size(), 1u);
  EXPECT_TRUE(pod["spec"]["containers"][0].contains("args"));
  EXPECT_EQ(pod["metadata"]["labels"]["team"], "a");
  EXPECT_EQ(pod["metadata"]["labels"]["tikv.org/cluster"], "basic");
  EXPECT_EQ(pod["metadata"]["annotations"]["tikv.org/revision"], "r1");
}

TEST(Pod, HasDefaultRequestsOnlyWhereTheUserSetsNothing) {
  const api::TikvCluster cluster = Basic();
  api::GroupSpec group;
  group.instance.resources.text = R"({"limits": {"memory": "1Gi"}})";
  const Json pod = StorePod(Input(cluster, group));
  EXPECT_EQ(pod["spec"]["containers"][0]["resources"]["requests"], (Json{{"cpu", "100m"}}));
  const Json plain = WithoutDefaultRequests(pod);
  EXPECT_TRUE(plain["spec"]["containers"][0]["resources"]["requests"].empty());
  EXPECT_TRUE(WithoutDefaultRequests(plain).is_null());
}

// Local storage would stop `kubectl drain`.
TEST(Pod, HasAnEmptyDirOnlyIfItsTemplateUsesIt) {
  const api::TikvCluster cluster = Basic();
  api::GroupSpec group;
  EXPECT_THAT(StorePod(Input(cluster, group)).dump(), testing::Not(HasSubstr("emptyDir")));
  group.instance.pod.text =
      R"({"spec":{"containers":[{"name":"log","volumeMounts":[{"name":"tmp"}]}]}})";
  EXPECT_THAT(StorePod(Input(cluster, group)).dump(), HasSubstr("emptyDir"));
}

TEST(PreflightPod, HasNoEffects) {
  const api::TikvCluster cluster = Basic();
  api::GroupSpec group;
  group.instance.resources.text = R"({"requests": {"cpu": 2}, "limits": {"memory": "4Gi"}})";
  const Json running = StorePod(Input(cluster, group));
  group.instance.resources.text = R"({"requests": {"cpu": 1}, "limits": {"memory": "5Gi"}})";
  group.instance.pod.text = R"({"spec": {"initContainers": [{"name": "format", "image": "mkfs",
      "volumeMounts": [{"name": "data", "mountPath": "/data"}]}]}})";
  const Json pod = WithExtraRequestsOnly(
      PreflightPod(cluster, "p", StorePod(Input(cluster, group)), {"claim"}), running);
  EXPECT_THAT(pod.dump(), testing::Not(HasSubstr(R"("name":"data")")));
  EXPECT_EQ(pod["metadata"]["labels"][api::kComponentLabel], "preflight");
  EXPECT_FALSE(pod["metadata"]["labels"].contains(api::kInstanceLabel));
  const Json& containers = pod["spec"]["containers"];
  EXPECT_EQ(containers[0]["args"].back(), "--config-check");
  EXPECT_EQ(containers[0]["resources"], Json::parse(R"({"limits": {"memory": "5Gi"},
      "requests": {"cpu": "0m", "memory": "1073741824"}})"));
  EXPECT_EQ(containers[1]["image"], "mkfs");
  EXPECT_EQ(containers[1]["command"][0], "/preflight-only-pulls-this-image");
}

TEST(MaySpreadTo, FollowsSelectorsAndRequiredAffinity) {
  const Labels ssd = {{"disk", "ssd"}}, none;
  const auto affinity = [](const char* expression) {
    Json pod;
    pod["spec"]["affinity"]["nodeAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"]
       ["nodeSelectorTerms"][0]["matchExpressions"][0] = Json::parse(expression);
    return api::RawJson{pod.dump()};
  };
  for (const api::RawJson& wants_ssd :
       {api::RawJson{R"({"spec": {"nodeSelector": {"disk": "ssd"}}})"},
        affinity(R"({"key": "disk", "operator": "In", "values": ["ssd"]})"),
        affinity(R"({"key": "disk", "operator": "Exists"})")}) {
    EXPECT_TRUE(MaySpreadTo(wants_ssd, ssd)) << wants_ssd.text;
    EXPECT_FALSE(MaySpreadTo(wants_ssd, none)) << wants_ssd.text;
  }
  EXPECT_TRUE(MaySpreadTo({}, none));
  EXPECT_FALSE(MaySpreadTo({R"({"spec": {"topologySpreadConstraints": []}})"}, ssd));
}

TEST(ConfigMap, NeverForcesANewCluster) {
  api::GroupSpec group;
  group.instance.config = "force-new-cluster = true";
  const Json map = *ConfigMapObject(Basic(), kPd, "basic-pd", group);
  EXPECT_EQ(ReadSettings(map["data"]["config.toml"]).at("force-new-cluster"), false);
}

TEST(PrivilegeIn, FindsWhatBaselineForbids) {
  for (
      const auto& [spec, privilege] : std::vector<std::pair<const char*, const char*>>{
          {R"({"nodeSelector": {"disk": "nvme"}, "containers": [{"name": "a"}]})", ""},
          {R"({"hostPID": true})", "hostPID"},
          {R"({"volumes": [{"name": "a"}, {"name": "b", "hostPath": {"path": "/"}}]})", "hostPath"},
          {R"({"containers": [{"securityContext": {"privileged": true}}]})", "privileged"},
          {R"({"initContainers": [{"securityContext": {"capabilities": {"add": ["SYS_ADMIN"]}}}]})",
           "capabilities"},
          {R"({"containers": [{"ports": [{"hostPort": 1}]}]})", "hostPort"},
          {R"({"containers": "nonsense", "volumes": 7})", ""},
      }) {
    EXPECT_EQ(PrivilegeIn({{"spec", Json::parse(spec)}}), privilege) << spec;
  }
}

TEST(Tls, LeavesProbesInPlainHttpWhereTheServerAndTemplateAllow) {
  api::TikvCluster cluster = Basic();
  cluster.spec.tls.emplace();
  const auto uses_http = [&](const char* image, const char* pod = "") {
    const api::GroupSpec group{.instance = {.image = image, .pod = {pod}}};
    return StorePod(Input(cluster, group))["spec"]["containers"][0]["readinessProbe"].contains(
        "httpGet");
  };
  EXPECT_TRUE(uses_http("tikv:0.2.0"));
  EXPECT_TRUE(uses_http("tikv:0.3.1"));
  EXPECT_FALSE(uses_http("tikv:0.1.0"));
  EXPECT_FALSE(uses_http("tikv:1.3.1"));
  cluster.status.cluster_format = 8;
  EXPECT_TRUE(uses_http("tikv:latest"));
  EXPECT_FALSE(uses_http(
      "tikv:0.2.0",
      R"({"spec": {"containers": [{"name": "tikv", "readinessProbe": {"tcpSocket": {"port": 1}}}]}})"));
}

TEST(CtlPod, TakesTheLimitsAndLabelsOfPd) {
  api::TikvCluster cluster = Basic();
  cluster.spec.pd.instance.resources.text = R"({"limits": {"cpu": 2, "memory": "4Gi"}})";
  cluster.spec.pd.instance.pod.text = R"({"metadata": {"labels": {"team": "db"}}})";
  const Json pod = CtlPod(cluster, "job", {}, nullptr);
  EXPECT_EQ(pod["metadata"]["labels"]["team"], "db");
  EXPECT_EQ(pod["spec"]["containers"][0]["resources"].dump(),
            R"({"limits":{"cpu":2,"memory":"4Gi"},"requests":{"cpu":"50m","memory":"128Mi"}})");
}

TEST(Tls, ReachesEveryProgram) {
  api::TikvCluster cluster = Basic();
  cluster.spec.tls = api::Tls{.secret_name = "keys"};
  const api::GroupSpec group;
  const auto config = ConfigMapObject(cluster, kPd, "basic-pd", group);
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_THAT(std::string((*config)["data"]["config.toml"]),
              HasSubstr("cacert-path = \"/etc/tikv-tls/ca.crt\""));
  const Json pod = PdPod(Input(cluster, group), {}, {"basic-pd-1"});
  EXPECT_EQ(pod["metadata"]["labels"]["tikv.org/tls"], "true");
  const Json& container = pod["spec"]["containers"][0];
  EXPECT_THAT(container["args"], Contains("--join=https://basic-pd-1.default.svc:2379"));
  EXPECT_EQ(container["readinessProbe"]["tcpSocket"]["port"], 2379);
  EXPECT_FALSE(container["readinessProbe"].contains("httpGet"));
  EXPECT_EQ(container["volumeMounts"].back()["mountPath"], "/etc/tikv-tls");
  EXPECT_THAT(container["env"],
              Contains(Json({{"name", "TIKV_CTL_CACERT"}, {"value", "/etc/tikv-tls/ca.crt"}})));
  EXPECT_EQ(pod["spec"]["volumes"].back()["secret"]["secretName"], "keys");
}

TEST(NextOpening, IsNowWhileAWindowIsOpen) {
  const auto at = [](const char* text) {
    absl::Time time;
    std::string error;
    EXPECT_TRUE(absl::ParseTime("%Y-%m-%d %H:%M", text, &time, &error)) << error;
    return time;
  };
  // The 18th is a Friday.
  const std::vector<api::MaintenanceWindow> windows = {
      {.days = {"Sat"}, .start = "23:00", .length = absl::Hours(2)},
      {.days = {"Mon", "Tue"}, .start = "04:30", .length = absl::Minutes(30)}};
  for (const auto& [now, opens] : std::vector<std::pair<const char*, const char*>>{
           {"2026-12-18 12:00", "2026-12-19 23:00"},
           {"2026-12-19 23:00", "2026-12-19 23:00"},
           {"2026-12-20 00:59", "2026-12-20 00:59"},
           {"2026-12-20 01:00", "2026-12-21 04:30"},
           {"2026-12-22 05:00", "2026-12-26 23:00"},
       }) {
    EXPECT_EQ(NextOpening(windows, at(now)), at(opens)) << now;
  }
  EXPECT_EQ(NextOpening({}, at("2026-12-18 12:00")), at("2026-12-18 12:00"));
  EXPECT_EQ(NextOpening({{.start = "noon"}}, absl::Now()), absl::InfiniteFuture());
}

TEST(Names, CarryAnOrdinal) {
  EXPECT_EQ(OrdinalOf("basic-tikv-12"), 12);
  EXPECT_EQ(OrdinalOf("basic-tikv"), -1);
  EXPECT_EQ(StoreAddress(Basic(), "basic-tikv-0"), "basic-tikv-0.default.svc:20160");
}

}  // namespace
}  // namespace tikv_operator::spec
