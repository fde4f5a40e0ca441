#include "operator/kubectl/report.h"

#include <gmock/gmock.h>

#include "operator/kube/testing/test_cluster.h"

namespace tikv_operator::kubectl {
namespace {

using api::Json;
using kube::TestCluster;
using testing::HasSubstr;
using testing::Not;
using tikv::http::Response;

class ReportTest : public ::testing::Test {
 protected:
  ReportTest() {
    Put(api::kTikvClusters, "basic", R"({"spec": {"backup": {"url": "s3://b?a=PLANTED"}}})"_json);
    PutPod("basic-pd-0", "pd");
    PutPod("basic-pd-1", "pd");
    PutPod("manager", "operator");
    for (const char* part : {"/version", "/resourcequotas", "/limitranges", "/networkpolicies"})
      Answer(part, Response::Json(200, "{}"));
    Answer("/proxy/", Response::Json(200, kRegion));
    Answer("/log?", Response::Text(200, "[slow] [key=PLANTED]\n"));
    Answer("previous=true", Response::Text(200, "[before]\n"));
    cluster_.server.behaviour().before =
        [this](const tikv::http::RestRequest& request) -> std::optional<absl::StatusOr<Response>> {
      EXPECT_EQ(request.method, "GET");
      if (!pd_.fetch) {
        EXPECT_THAT(request.target, Not(HasSubstr("secrets")));
      }
      for (const auto& [part, answer] : answers_) {
        if (request.target.find(part) != std::string::npos) return answer;
      }
      return std::nullopt;
    };
  }

  void Put(const api::Resource& kind, const std::string& name, Json object) {
    cluster_.server.objects().Put(kind, TestCluster::Object(kind, name, std::move(object)));
  }
  void PutPod(const std::string& name, const std::string& component) {
    Json pod = R"({"spec": {"nodeName": "n1", "containers": [{"env": [{"value": "PLANTED"}]}]},
        "status": {"phase": "Running", "containerStatuses": [{"state": {"running": {}},
          "lastState": {"terminated": {"message": "PLANTED"}}}]}})"_json;
    pod["spec"]["containers"][0].update({{"name", component}, {"image", "tikv-" + component}});
    pod["status"]["containerStatuses"][0]["name"] = component;
    pod["metadata"]["labels"][api::kComponentLabel] = component;
    if (component != "operator") pod["metadata"]["labels"][api::kClusterLabel] = "basic";
    Put(api::kPods, name, pod);
  }
  void UseTls() { Put(api::kTikvClusters, "basic", R"({"spec": {"tls": {}}})"_json); }
  // To requests whose target has `part`.  The latest wins.
  void Answer(const std::string& part, absl::StatusOr<Response> answer) {
    answers_.emplace_front(part, std::move(answer));
  }

  absl::StatusOr<Report> TryCollect(const std::string& name, const ReportOptions& options = {}) {
    return CollectReport(&cluster_.client, TestCluster::Ref(api::kTikvClusters, name), pd_, options,
                         absl::UnixEpoch());
  }
  Files Collect(const ReportOptions& options = {}) {
    Files files = TryCollect("basic", options).value().files;
    for (const auto& [path, text] : files) EXPECT_THAT(text, Not(HasSubstr("PLANTED"))) << path;
    return files;
  }

  static constexpr char kRegion[] = R"({"id": 77, "end_key": "PLANTED"})";
  TestCluster cluster_;
  std::deque<std::pair<std::string, absl::StatusOr<Response>>> answers_;
  PdAccess pd_{.kubectl = [](const auto&) { return absl::AbortedError("exit code 1"); }};
};

TEST_F(ReportTest, HasTheClusterAndNothingOfOthers) {
  Put(api::kTikvBackups, "mine", R"({"spec": {"cluster": "basic"}})"_json);
  Put(api::kTikvBackups, "PLANTED", R"({"spec": {"cluster": "other"}})"_json);
  for (const char* about : {"mine", "basic-PLANTED"})
    Put(kube::kEvents, about,
        {{"involvedObject", {{"name", about}}}, {"message", "key \"PLANTED\""}});
  Files files = Collect();
  EXPECT_THAT(files["README.txt"], HasSubstr("Nothing is missing"));
  EXPECT_THAT(files["status.txt"], HasSubstr("default/basic"));
  EXPECT_THAT(files["objects/tikvbackups.json"], HasSubstr("mine"));
  EXPECT_THAT(files["events.json"], HasSubstr("mine"));
  EXPECT_THAT(files["pd/first-regions.json"], HasSubstr("77"));
  EXPECT_THAT(files["operator/logs/manager/operator.log"], HasSubstr("slow"));
  EXPECT_EQ(files["logs/basic-pd-0/pd.previous.log"], "[before]\n");
  EXPECT_TRUE(absl::IsNotFound(TryCollect("misspelt").status()));
}

TEST_F(ReportTest, LeavesOutTheLogsOfOtherPrograms) {
  PutPod("basic-tidb-0", "tidb");
  Answer("container=tidb", Response::Text(200, "PLANTED\n"));
  EXPECT_THAT(Collect()["README.txt"], HasSubstr("logs/basic-tidb-0/tidb.log: "));
}

TEST_F(ReportTest, AsksPdUnderTlsInAPodThatAnswers) {
  UseTls();
  EXPECT_THAT(Collect()["README.txt"], HasSubstr("pods/exec"));
  std::string needed = "basic-pd-1";
  pd_.kubectl = [&](const std::vector<std::string>& args) -> absl::StatusOr<std::string> {
    if (std::ranges::count(args, needed) == 0) return absl::AbortedError("exit code 2");
    return kRegion;
  };
  EXPECT_THAT(Collect()["pd/stores.json"], HasSubstr("77"));
  needed = "cluster";  // As in 0.1.0.
  EXPECT_THAT(Collect()["pd/summary.json"], HasSubstr("77"));
}

TEST_F(ReportTest, AsksPdDirectlyFromAPod) {
  UseTls();
  Put(api::kSecrets, "basic-tls",
      R"({"data": {"ca.crt": "YQ==", "tls.crt": "Yg==", "tls.key": "Yw=="}})"_json);
  pd_.fetch = [](const tikv::http::ClientOptions& options, const std::string& url) {
    EXPECT_EQ(options.ca + options.cert + options.key, "abc");
    EXPECT_THAT(url, testing::StartsWith("https://basic-pd.default.svc:2379/pd/api/"));
    return Response::Json(200, kRegion);
  };
  EXPECT_THAT(Collect()["pd/stores.json"], HasSubstr("77"));
}

TEST_F(ReportTest, SaysWhatItLacks) {
  Answer("/proxy/", Response::Json(503, R"({"message": "no endpoints"})"));
  Answer("/log?", absl::DeadlineExceededError("timed out"));
  for (const char* part : {"/tikvclusters", "/events", "/api/v1/pods"})
    Answer(part, Response::Json(403, R"({"message": "forbidden"})"));
  Files files = Collect();
  for (const char* line :
       {"pd/*.json: through the API server: no endpoints", "events.json: forbidden",
        "tikvcluster.json: forbidden", "basic-pd-0/pd.log: timed out",
        "basic-pd-1/pd.log: node n1 does not answer", "--operator-namespace"})
    EXPECT_THAT(files["README.txt"], HasSubstr(line));
  EXPECT_THAT(files["objects/pods.json"], HasSubstr("basic-pd-0"));
  EXPECT_THAT(Collect({.operator_ns = "default"})["operator/pods.json"], HasSubstr("manager"));
}

TEST_F(ReportTest, KeepsTheNewestWithinItsLimits) {
  std::string log;
  while (log.size() < 300'000) log += std::string(999, 'x') + "\n";
  Answer("/log?", Response::Text(200, log + "newest\n"));
  Answer("=operator&tailLines=10000", Response::Text(200, std::string(16 << 20, 'x')));
  Answer("/v1/stores", Response::Json(200, '"' + std::string(1 << 20, 'x') + '"'));
  for (int i = 1000; i <= 2000; ++i) {
    Put(kube::kEvents, std::to_string(i),
        {{"involvedObject", {{"name", "basic"}}}, {"lastTimestamp", std::to_string(9000 - i)}});
  }
  Files files = Collect({.max_mib = 1});
  for (const char* line :
       {"newest 1000 of 1001", "older lines", "last 2500 lines", "stores.json: it does not fit"})
    EXPECT_THAT(files["README.txt"], HasSubstr(line));
  EXPECT_EQ(Json::parse(files["events.json"]).front()["lastTimestamp"], "7001");
  files.erase("README.txt");
  size_t bytes = 0, logs = 0;
  for (const auto& [path, text] : files) {
    bytes += text.size();
    logs += text.ends_with("newest\n") ? 1 : 0;
  }
  EXPECT_LE(bytes, 1U << 20);
  EXPECT_EQ(logs, 6U);
}

}  // namespace
}  // namespace tikv_operator::kubectl
