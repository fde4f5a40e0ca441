// From a kubeconfig on disk, through real plugin scripts, to a real TLS server.
#include "operator/kube/transport.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <future>

#include "lib/base/status.h"
#include "lib/env/posix/file_system.h"
#include "lib/http/server.h"
#include "lib/http/testing/certificates.h"
#include "lib/sim/manual_clock.h"
#include "operator/kube/object.h"

namespace tikv_operator::kube {
namespace {

// `reply STATUS` prints a credential; $n counts the plugin's runs.
constexpr char kPluginPrologue[] = R"(#!/bin/sh
cd "${0%/*}"
echo >>runs
n=$(wc -l <runs)
reply() {
  printf '{"apiVersion": "client.authentication.k8s.io/v1", "kind": "ExecCredential", "status": {%s}}' "$1"
}
)";

class TransportTest : public ::testing::Test {
 protected:
  TransportTest() {
    certificates_.Replace("ca");
    router_.Handle("GET", "/", [](tikv::http::Request request, tikv::http::Responder responder) {
      std::string who = request.certificate_name;
      for (const auto& [name, value] : request.headers) {
        if (name == "Authorization") who += value;
        if (name.starts_with("Impersonate-")) who += fmt::format(" {}={}", name.substr(12), value);
      }
      responder.Send(tikv::http::Response::Text(who.starts_with("Bearer bad") ? 401 : 200, who));
    });
  }

  absl::Status Serve(const std::string& host, bool wants_certificate = false) {
    tikv::http::ServerOptions options;
    options.tls = {wants_certificate ? certificates_.ca_path() : "", certificates_.cert_path(),
                   certificates_.key_path()};
    server_ = std::make_unique<tikv::http::Server>(options, &router_);
    ASSIGN_OR_RETURN(const int port, server_->Listen(host + ":0"));
    url_ = fmt::format("https://{}:{}", host, port);
    return absl::OkStatus();
  }

  absl::Status Connect(const std::string& user) {
    if (server_ == nullptr) RETURN_IF_ERROR(Serve("127.0.0.1"));
    const std::string text = fmt::format(
        "contexts: [{{name: c, context: {{cluster: c, user: u}}}}]\n"
        "clusters: [{{name: c, cluster: {{server: '{}', certificate-authority: ca.pem, "
        "tls-server-name: tikv}}}}]\nusers: [{{name: u, user: {{{}}}}}]",
        url_, user);
    RETURN_IF_ERROR(tikv::WriteFileAtomic(&fs_, Path("config"), text));
    ASSIGN_OR_RETURN(Config config, KubeConfig(&fs_, Path("config"), "c"));
    ASSIGN_OR_RETURN(transport_, NewTransport(std::move(config), &clock_));
    return absl::OkStatus();
  }

  absl::Status ConnectWithPlugin(const std::string& script, const std::string& settings = "") {
    RETURN_IF_ERROR(tikv::WriteFileAtomic(&fs_, Path("login"), kPluginPrologue + script));
    chmod(Path("login").c_str(), 0700);
    return Connect(
        "exec: {apiVersion: client.authentication.k8s.io/v1, command: ./login, "
        "interactiveMode: Never, " +
        settings + "}");
  }

  // The identity that the server sees, or the error.
  std::string Who() {
    const auto response = transport_->Fetch({.target = "/"});
    return response.ok() ? response->body : response.status().ToString();
  }
  std::string Path(const std::string& name) const {
    const std::string ca = certificates_.ca_path();
    return ca.substr(0, ca.rfind('/') + 1) + name;
  }
  std::string Contents(const std::string& name) {
    return tikv::ReadFile(&fs_, Path(name)).value_or("");
  }

  tikv::http::TestCertificates certificates_;
  tikv::PosixFileSystem fs_;
  tikv::sim::ManualClock clock_;  // Starts at 2023-11-14T22:13:20Z.
  tikv::http::Router router_;
  std::unique_ptr<tikv::http::Server> server_;
  std::string url_;
  std::unique_ptr<tikv::http::RestClient> transport_;
};

TEST_F(TransportTest, PassesArgumentsEnvironmentAndStandardError) {
  ::testing::internal::CaptureStderr();
  const absl::Status status = ConnectWithPlugin(
      R"(printf %s "$KUBERNETES_EXEC_INFO" >info; echo visit the login page >&2; cat
         reply "\"token\": \"$1|$#|$HOME\"")",
      "args: ['a; $b *'], env: [{name: HOME, value: own}], provideClusterInfo: true");
  EXPECT_EQ(::testing::internal::GetCapturedStderr(), "visit the login page\n");
  ASSERT_TRUE(status.ok()) << status;
  EXPECT_EQ(Who(), "Bearer a; $b *|1|own");
  Json info = Json::parse(Contents("info"));
  EXPECT_EQ(info["kind"], "ExecCredential");
  EXPECT_EQ(info["spec"]["interactive"], false);
  EXPECT_EQ(info["spec"]["cluster"]["server"], url_);
}

TEST_F(TransportTest, RenewsAnExpiredToken) {
  ASSERT_EQ(ConnectWithPlugin(
                R"(reply "\"token\": \"$n\", \"expirationTimestamp\": \"2023-11-14T23:00:00Z\"")"),
            absl::OkStatus());
  EXPECT_EQ(Who(), "Bearer 1");
  EXPECT_EQ(Who(), "Bearer 1");
  clock_.Advance(std::chrono::hours(1));
  EXPECT_EQ(Who(), "Bearer 2");
}

TEST_F(TransportTest, RetriesARefusedRequestOnceWithANewToken) {
  ASSERT_EQ(ConnectWithPlugin(R"(reply "\"token\": \"bad$n\"")"), absl::OkStatus());
  EXPECT_EQ(Who(), "Bearer bad2");
}

TEST_F(TransportTest, RenewsATokenThatAStreamWasRefusedWith) {
  struct Receiver final : tikv::http::ResponseReceiver {
    void OnHead(int, const tikv::http::Headers&) override {}
    void OnPiece(std::string piece) override { body += piece; }
    void OnEnd(absl::Status) override { done.set_value(body); }
    std::string body;
    std::promise<std::string> done;
  };
  ASSERT_EQ(ConnectWithPlugin(R"(reply "\"token\": \"bad$n\"")"), absl::OkStatus());
  for (const char* expected : {"Bearer bad1", "Bearer bad2"}) {
    const auto receiver = std::make_shared<Receiver>();
    auto done = receiver->done.get_future();
    const auto stream = transport_->Stream({.target = "/"}, receiver);
    EXPECT_EQ(done.get(), expected);
  }
}

TEST_F(TransportTest, PresentsThePluginsCertificate) {
  ASSERT_EQ(Serve("127.0.0.1", true), absl::OkStatus());
  ASSERT_EQ(ConnectWithPlugin(R"sh(pem() { awk '{printf "%s\\n", $0}' "$1"; }
      reply "\"clientCertificateData\": \"$(pem cert.pem)\", \"clientKeyData\": \"$(pem key.pem)\"")sh"),
            absl::OkStatus());
  EXPECT_EQ(Who(), "tikv");
}

TEST_F(TransportTest, ExplainsWhyAPluginFailed) {
  const std::pair<const char*, const char*> cases[] = {
      {"exit 3", "exit code 3"},
      {"kill -9 $$", "signal 9"},
      {"exec yes", "printed more than"},
      {"echo secret", "did not print a JSON object"},
      {"reply '' | sed s/v1/v1beta1/", "the kubeconfig's version"},
      {"reply ''", "neither a token nor a certificate"},
      {R"(reply '"clientKeyData": "secret"')", "not both"},
      {R"(reply '"token": "secret\n"')", "control characters"},
      {R"(reply '"token": "secret", "expirationTimestamp": 1')", "expirationTimestamp"}};
  for (const auto& [script, expected] : cases) {
    const absl::Status status = ConnectWithPlugin(script);
    EXPECT_TRUE(absl::IsUnauthenticated(status)) << status;
    EXPECT_THAT(status.ToString(), ::testing::HasSubstr(expected));
    EXPECT_THAT(status.ToString(), ::testing::Not(::testing::HasSubstr("secret")));
  }
  EXPECT_EQ(Connect("exec: {apiVersion: client.authentication.k8s.io/v1beta1, "
                    "command: no-such-login, installHint: install it}"),
            tikv::Unauthenticated("credential plugin no-such-login: not found\n\ninstall it"));
}

TEST_F(TransportTest, Impersonates) {
  ASSERT_EQ(Connect("as: ann, as-uid: '7', as-groups: [ops], as-user-extra: {a/b: [c]}"),
            absl::OkStatus());
  EXPECT_EQ(Who(), " Extra-a%2Fb=c Group=ops Uid=7 User=ann");
}

TEST_F(TransportTest, ReachesAnIpv6Address) {
  if (const absl::Status status = Serve("[::1]"); !status.ok()) GTEST_SKIP() << status;
  ASSERT_EQ(Connect("as: ann"), absl::OkStatus());
  EXPECT_EQ(Who(), " User=ann");
}

}  // namespace
}  // namespace tikv_operator::kube
