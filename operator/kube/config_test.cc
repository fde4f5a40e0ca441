#include "operator/kube/config.h"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include "lib/sim/file_system.h"
#include "operator/kube/object.h"

namespace tikv_operator::kube {
namespace {

constexpr char kFile[] = R"(
apiVersion: v1
kind: Config
current-context: home
contexts:
- name: home
  context: {cluster: near, user: me, namespace: kv}
- name: away
  context: {cluster: far, user: exec}
clusters:
- name: near
  cluster: {server: "https://10.0.0.1:6443", certificate-authority: pki/ca.crt}
- name: far
  cluster: {server: "https://example.org", insecure-skip-tls-verify: true}
users:
- name: me
  user: {client-certificate-data: aGVsbG8=, client-key: /keys/me.key, token: abc}
- name: exec
  user: {exec: {command: cloud-login}}
)";

class ConfigTest : public ::testing::Test {
 protected:
  absl::StatusOr<Config> Read(const std::string& text, const std::string& context = "") {
    EXPECT_TRUE(files_.CreateDirs("/home").ok());
    EXPECT_TRUE(tikv::WriteFileAtomic(&files_, "/home/config", text).ok());
    return KubeConfig(&files_, "/home/config", context);
  }
  // A file with one context, given the members of its user and cluster.
  absl::StatusOr<Config> ReadWith(const std::string& user,
                                  const std::string& cluster = "server: 'https://a'") {
    return Read(fmt::format(
        "current-context: c\ncontexts: [{{name: c, context: {{cluster: c, user: u}}}}]\n"
        "clusters: [{{name: c, cluster: {{{}}}}}]\nusers: [{{name: u, user: {{{}}}}}]",
        cluster, user));
  }
  void Write(const std::string& path, const std::string& text) {
    ASSERT_TRUE(files_.CreateDirs(path.substr(0, path.rfind('/'))).ok());
    ASSERT_TRUE(tikv::WriteFileAtomic(&files_, path, text).ok());
  }
  tikv::sim::SimFileSystem files_{tikv::Random(1)};
};

TEST_F(ConfigTest, TakesTheCurrentContext) {
  const auto config = Read(kFile);
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_EQ(config->server.base_url, "https://10.0.0.1:6443");
  EXPECT_EQ(config->server.ca.path, "/home/pki/ca.crt");
  EXPECT_EQ(config->server.cert.text, "hello");
  EXPECT_EQ(config->server.key.path, "/keys/me.key");
  EXPECT_TRUE(config->server.verify);
  EXPECT_EQ(config->token, "abc");
  EXPECT_EQ(config->ns, "kv");
}

TEST_F(ConfigTest, SaysWhatIsWrong) {
  EXPECT_TRUE(absl::IsInvalidArgument(Read(kFile, "away").status())) << "no exec.apiVersion";
  EXPECT_TRUE(absl::IsInvalidArgument(Read(kFile, "nowhere").status()));
  EXPECT_TRUE(absl::IsInvalidArgument(Read("a: [").status()));
  EXPECT_TRUE(absl::IsInvalidArgument(Read("").status()));
  EXPECT_TRUE(absl::IsNotFound(KubeConfig(&files_, "/none", "").status()));
  EXPECT_TRUE(absl::IsFailedPrecondition(InClusterConfig(&files_, "", "").status()));
}

TEST_F(ConfigTest, MergesFilesAndTheFirstWins) {
  Write("/a/empty", "");
  Write("/a/token", "secret");
  Write("/a/config", "users: [{name: me, user: {tokenFile: token}}]\nclusters: null");
  Write("/b/config", kFile);
  Write("/c/config", "current-context: away\nclusters: [{name: near, cluster: {server: late}}]");
  const auto config =
      MergedKubeConfig(&files_, "/none::/a/empty:/a/config:/b/config:/c/config", "");
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_EQ(config->server.base_url, "https://10.0.0.1:6443");
  EXPECT_EQ(config->server.ca.path, "/b/pki/ca.crt");
  EXPECT_EQ(config->token_path, "/a/token");
  EXPECT_TRUE(config->token.empty() && config->server.cert.empty()) << "users are not blended";

  EXPECT_TRUE(absl::IsFailedPrecondition(MergedKubeConfig(&files_, "/x:/y", "").status()));
  Write("/c/config", "a: [");
  EXPECT_TRUE(
      absl::IsInvalidArgument(MergedKubeConfig(&files_, "/b/config:/c/config", "").status()));
}

TEST_F(ConfigTest, ReadsACredentialPlugin) {
  const std::string beta = "exec: {apiVersion: client.authentication.k8s.io/v1beta1, ";
  Write("/home/ca", "hello");
  const auto config = ReadWith(
      beta + "command: bin/login, args: [a], env: [{name: A, value: b}], provideClusterInfo: true}",
      "server: a, certificate-authority: ca, tls-server-name: b, proxy-url: 'http://p', "
      "extensions: [{name: client.authentication.k8s.io/exec, extension: {n: [1, '1', true]}}]");
  ASSERT_TRUE(config.ok()) << config.status();
  ASSERT_TRUE(config->exec);
  EXPECT_EQ(config->exec->command, "/home/bin/login");
  EXPECT_EQ(config->exec->args, std::vector<std::string>{"a"});
  EXPECT_EQ(config->exec->env.at("A"), "b");
  EXPECT_EQ(Json::parse(config->exec->cluster_info), Json::parse(R"({
      "server": "https://a", "certificate-authority-data": "aGVsbG8=", "tls-server-name": "b",
      "proxy-url": "http://p", "config": {"n": [1, "1", true]}})"));

  const std::string aws = beta + "command: aws, args: null, env: null}";
  EXPECT_EQ(ReadWith(aws).value().exec.value().command, "aws");
  EXPECT_EQ(ReadWith(aws).value().exec.value().cluster_info, "");
  EXPECT_FALSE(ReadWith(aws + ", token: t").value().exec);
  EXPECT_FALSE(ReadWith(aws, "server: 'http://a'").value().exec);
}

TEST_F(ConfigTest, RefusesWhatItCannotHonour) {
  for (const char* user : {"auth-provider: {name: oidc}", "username: a", "password: a",
                           "as: a, as-groups: [b, c]", "<<: {as: a}"}) {
    EXPECT_TRUE(absl::IsUnimplemented(ReadWith(user).status())) << user;
  }
  for (const std::string proxy : {"socks5://p", "https://p", "http://a:b@p"}) {
    const absl::Status status = ReadWith("", "server: a, proxy-url: '" + proxy + "'").status();
    EXPECT_TRUE(absl::IsUnimplemented(status)) << proxy;
  }
  for (const char* user :
       {"as-groups: [a]", "as: [a]", R"(as: "a\nb")", R"(token: "a\nb")", "client-key-data: '!'",
        "client-certificate: a", "exec: a",
        "exec: {apiVersion: client.authentication.k8s.io/v1, command: no-mode}"}) {
    EXPECT_TRUE(absl::IsInvalidArgument(ReadWith(user).status())) << user;
  }
  EXPECT_TRUE(absl::IsNotFound(ReadWith("tokenFile: missing").status()));
  EXPECT_TRUE(absl::IsInvalidArgument(ReadWith("", "").status()));
}

TEST_F(ConfigTest, FindsItsWayInAPod) {
  const std::string folder = "/var/run/secrets/kubernetes.io/serviceaccount";
  ASSERT_TRUE(files_.CreateDirs(folder).ok());
  ASSERT_TRUE(tikv::WriteFileAtomic(&files_, folder + "/namespace", "kv").ok());
  const auto config = InClusterConfig(&files_, "fd00::1", "443");
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_EQ(config->server.base_url, "https://[fd00::1]:443");
  EXPECT_EQ(config->ns, "kv");
}

}  // namespace
}  // namespace tikv_operator::kube
