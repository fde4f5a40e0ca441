#include "operator/kubectl/commands.h"

#include <gtest/gtest.h>

#include "operator/kube/testing/test_cluster.h"
#include "operator/kubectl/jobs.h"

namespace tikv_operator::kubectl {
namespace {

using api::Json;
using kube::TestCluster;

const absl::Time kNow = absl::FromUnixSeconds(1'800'000'000);

class CommandsTest : public ::testing::Test {
 protected:
  CommandsTest() {
    Put(api::kTikvClusters, "basic",
        {{"spec", {{"version", "0.1.0"}}},
         {"status",
          {{"version", "0.1.0"},
           {"stores", {{"shown", "2/3"}}},
           {"currentStep",
            {{"name", "RemoveStore"},
             {"target", "basic-tikv-2"},
             {"waitingFor", "7 regions to move away"},
             {"since", api::FormatTime(kNow - absl::Seconds(30))}}},
           {"conditions",
            Json::array({{{"type", "Ready"}, {"status", "False"}, {"reason", "RemoveStore"}}})}}}});
    Put(api::kTikvStores, "basic-tikv-2",
        {{"spec", {{"offline", true}}},
         {"status",
          {{"id", "4"},
           {"state", "Offline"},
           {"removal", {{"percent", 40}, {"leftSeconds", 300}}}}}});
  }

  void Put(const api::Resource& kind, const std::string& name, Json more) {
    more["metadata"]["labels"][api::kClusterLabel] = "basic";
    cluster_.server.objects().Put(kind, TestCluster::Object(kind, name, std::move(more)));
  }
  std::string Annotation(const api::Resource& kind, const std::string& name, const char* key) {
    return kube::TextAt(*cluster_.server.objects().Find(TestCluster::Ref(kind, name)),
                        {"metadata", "annotations", key});
  }

  TestCluster cluster_;
  Commands commands_{&cluster_.client, "default"};
};

TEST_F(CommandsTest, StatusSaysWhatIsWaitedFor) {
  const auto text = commands_.Status("", kNow);
  ASSERT_TRUE(text.ok()) << text.status();
  for (const char* part :
       {"default/basic: not ready, version 0.1.0", "stores 2/3",
        "now: RemoveStore basic-tikv-2, waiting for: 7 regions to move away (started 30s ago)",
        "leaving, 40 % of its data moved, 5m left"}) {
    EXPECT_NE(text->find(part), std::string::npos) << part << "\n" << *text;
  }
}

TEST_F(CommandsTest, TellsTheOperatorByAnnotations) {
  ASSERT_TRUE(commands_.Decommission("basic-tikv-2").ok());
  ASSERT_TRUE(commands_.Evict("basic-tikv-2").ok());
  EXPECT_EQ(Annotation(api::kTikvStores, "basic-tikv-2", "tikv.org/leave"), "true");
  EXPECT_EQ(Annotation(api::kTikvStores, "basic-tikv-2", "tikv.org/evict-leaders"), "true");
  ASSERT_TRUE(commands_.Cancel("basic-tikv-2").ok());
  EXPECT_EQ(Annotation(api::kTikvStores, "basic-tikv-2", "tikv.org/leave"), "");
  EXPECT_EQ(Annotation(api::kTikvStores, "basic-tikv-2", "tikv.org/evict-leaders"), "");
  ASSERT_TRUE(commands_.Restart("basic", kNow).ok());
  EXPECT_EQ(Annotation(api::kTikvClusters, "basic", "tikv.org/restarted-at"),
            api::FormatTime(kNow));
}

TEST_F(CommandsTest, TellsStandbysFromOtherClusters) {
  EXPECT_TRUE(absl::IsFailedPrecondition(Promote(&commands_, "basic", {}).status()));
  Json standby = Json::parse(R"({"spec": {"bootstrap": {"standby": {"url": "s3://b"}}}, "status":
      {"standby": {"phase": "Following", "lagSeconds": 4, "time": "2027-01-15T08:00:00Z"}}})");
  Put(api::kTikvClusters, "second", standby);
  EXPECT_NE(commands_.Status("second", kNow).value().find("standby: Following, 4s behind"),
            std::string::npos);
  standby["status"]["standby"]["phase"] = "Promoted";
  Put(api::kTikvClusters, "third", standby);
  EXPECT_EQ(Promote(&commands_, "third", {}).value(), "third has been promoted already\n");
}

TEST_F(CommandsTest, NamesWhatIsMissing) {
  EXPECT_TRUE(absl::IsNotFound(commands_.Decommission("basic-tikv-9").status()));
  EXPECT_TRUE(absl::IsNotFound(Commands(&cluster_.client, "empty").Status("", kNow).status()));
  Put(api::kTikvClusters, "second", Json::object());
  const absl::Status which = commands_.SetPaused("", true).status();
  EXPECT_TRUE(absl::IsInvalidArgument(which)) << which;
}

TEST_F(CommandsTest, BundlesWhatThereIsThoughPdCannotBeReached) {
  for (const char* pod : {"basic-tikv-1", "basic-tikv-2"}) Put(api::kPods, pod, Json::object());
  const auto text = commands_.Debug("basic");
  ASSERT_TRUE(text.ok()) << text.status();
  const Json bundle = Json::parse(*text);
  EXPECT_EQ(bundle["tikvstores"].size(), 1u);
  EXPECT_TRUE(bundle["pd"]["stores"].is_string()) << "why it cannot be reached";
}

TEST_F(CommandsTest, BundlesAClusterWithoutPods) {
  const auto text = commands_.Debug("basic");
  ASSERT_TRUE(text.ok()) << text.status();
  EXPECT_EQ(Json::parse(*text)["logs"], "");
  EXPECT_TRUE(absl::IsNotFound(commands_.Logs("basic", {}).status()));
}

TEST_F(CommandsTest, LogsNameTheContainerAndSkipPreflightPods) {
  for (const std::string component : {"pd", "preflight", "tikv"}) {
    Put(api::kPods, "basic-" + component + "-0",
        {{"metadata", {{"labels", {{api::kComponentLabel, component}}}}}});
  }
  // Each log is the query that asked for it.
  cluster_.server.behaviour().before = [](const tikv::http::RestRequest& request)
      -> std::optional<absl::StatusOr<tikv::http::Response>> {
    const size_t at = request.target.find("/log?");
    if (at == std::string::npos) return std::nullopt;
    return tikv::http::Response::Text(200, request.target.substr(at + 5) + "\n");
  };
  const std::string all =
      "==> basic-pd-0 <==\ntailLines=1000&container=pd\n"
      "==> basic-tikv-0 <==\ntailLines=1000&container=tikv\n";
  EXPECT_EQ(commands_.Logs("basic", {.lines = 1000}).value_or(""), all);
  EXPECT_EQ(Json::parse(commands_.Debug("basic").value_or("{}"))["logs"], all);
  EXPECT_EQ(commands_.Logs("basic-tikv-0", {}).value_or(""), "tailLines=100&container=tikv\n");
  EXPECT_EQ(commands_.Logs("basic-pd-0", {.container = "mesh", .previous = true}).value_or(""),
            "tailLines=100&container=mesh&previous=true\n");
}

TEST_F(CommandsTest, StopsAndStarts) {
  const auto stopped = [&] {
    Json object = *cluster_.server.objects().Find(TestCluster::Ref(api::kTikvClusters, "basic"));
    return Json(object["spec"]["stopped"]);
  };
  ASSERT_TRUE(commands_.SetStopped("", true).ok());
  EXPECT_EQ(stopped(), true);
  ASSERT_TRUE(commands_.SetPaused("", true).ok());
  EXPECT_EQ(commands_.SetStopped("basic", false).value_or(""),
            "basic is paused; it will start after `kubectl tikv resume basic`\n");
  EXPECT_EQ(stopped(), false);

  // An older definition drops the field.
  cluster_.server.behaviour().before = [](const tikv::http::RestRequest&) {
    return absl::StatusOr<tikv::http::Response>(tikv::http::Response::Json(200, R"({"spec":{}})"));
  };
  EXPECT_TRUE(absl::IsFailedPrecondition(commands_.SetStopped("basic", true).status()));
}

TEST_F(CommandsTest, RecoversPdOnlyWhenConfirmed) {
  constexpr char kKey[] = "tikv.org/force-new-cluster";
  Put(api::kPDMembers, "basic-pd-0", Json::object());
  const absl::Status asked = commands_.RecoverPd("basic-pd-0", false, kNow).status();
  EXPECT_NE(asked.message().find("metadata may be lost"), std::string::npos) << asked;
  EXPECT_EQ(Annotation(api::kPDMembers, "basic-pd-0", kKey), "");
  EXPECT_TRUE(absl::IsNotFound(commands_.RecoverPd("basic-tikv-2", true, kNow).status()));
  ASSERT_TRUE(commands_.RecoverPd("basic-pd-0", true, kNow).ok());
  EXPECT_EQ(Annotation(api::kPDMembers, "basic-pd-0", kKey), api::FormatTime(kNow));
}

TEST_F(CommandsTest, StatusShowsTrueConditionsOfAnyType) {
  const Json conditions = Json::parse(R"([
      {"type": "Available", "status": "True", "reason": "Serving"},
      {"type": "Blocked", "status": "False", "reason": "Free"},
      {"type": "ReplicasColocated", "status": "True", "reason": "Host", "message": "on node-1"}])");
  Put(api::kTikvClusters, "other", {{"status", {{"conditions", conditions}}}});
  const std::string text = commands_.Status("other", kNow).value_or("");
  EXPECT_NE(text.find("ReplicasColocated: Host, on node-1\n"), std::string::npos) << text;
  EXPECT_EQ(text.find("Available"), std::string::npos) << text;
  EXPECT_EQ(text.find("Blocked"), std::string::npos) << text;
}

}  // namespace
}  // namespace tikv_operator::kubectl
