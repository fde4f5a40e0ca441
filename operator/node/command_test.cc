#include <gtest/gtest.h>

#include "operator/kube/testing/test_cluster.h"
#include "operator/node/check.h"
#include "operator/node/options.h"

namespace tikv_operator::node {
namespace {

using tikv::http::Response;
using tikv::http::RestRequest;

Options Parse(std::vector<const char*> args) {
  args.insert(args.begin(), "tikv-operator");
  return ParseOptions(static_cast<int>(args.size()), const_cast<char**>(args.data()));
}

TEST(OptionsTest, CommandsAndFlags) {
  const Options run = Parse({"--http-addr=127.0.0.1:1", "--namespaces=a,b", "--log-level=warn"});
  EXPECT_EQ(run.action, Options::Action::kRun);
  EXPECT_EQ(run.http_address, "127.0.0.1:1");
  EXPECT_EQ(run.namespaces, (std::vector<std::string>{"a", "b"}));
  EXPECT_EQ(run.log_level, tikv::log::Level::kWarn);
  EXPECT_TRUE(run.elect);
  EXPECT_FALSE(Parse({"run", "--no-elect"}).elect);
  const Options check = Parse({"check", "--kubeconfig", "/x"});
  EXPECT_EQ(check.action, Options::Action::kCheck);
  EXPECT_EQ(check.kubeconfig, "/x");
  EXPECT_EQ(Parse({"crds"}).action, Options::Action::kDefinitions);
}

TEST(OptionsTest, HelpAndMistakes) {
  const Options help = Parse({"--help"});
  EXPECT_EQ(help.action, Options::Action::kPrint);
  for (const char* word : {"check", "crds", "--namespaces", "/readyz"}) {
    EXPECT_NE(help.text.find(word), std::string::npos) << word;
  }
  EXPECT_EQ(help.text.find("service-host"), std::string::npos);
  for (const char* wrong : {"--nonsense", "nonsense", "--log-level=loud", "--workers=0"}) {
    EXPECT_EQ(Parse({wrong}).action, Options::Action::kFail) << wrong;
  }
}

TEST(CheckTest, NamesEachMissingRight) {
  kube::TestCluster cluster;
  cluster.server.behaviour().before =
      [](const RestRequest& request) -> std::optional<absl::StatusOr<Response>> {
    if (request.target == "/version") return Response::Json(200, R"({"gitVersion": "v1.34.4"})");
    if (request.target.find("selfsubjectaccessreviews") == std::string::npos) return std::nullopt;
    const api::Json asked = api::Json::parse(request.body)["spec"]["resourceAttributes"];
    const bool no = asked["resource"] == "pods" && asked["verb"] == "delete";
    return Response::Json(
        201, no ? R"({"status": {"allowed": false}})" : R"({"status": {"allowed": true}})");
  };
  const std::string text = ToText(Check(&cluster.client, {}, "default"));
  EXPECT_NE(text.find("ok      API server v1.34.4\n"), std::string::npos) << text;
  EXPECT_NE(text.find("missing permissions for pods: may not delete\n"), std::string::npos) << text;
  EXPECT_EQ(text.find("missing"), text.rfind("missing")) << text;
}

}  // namespace
}  // namespace tikv_operator::node
