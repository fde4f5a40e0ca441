// Nothing here opens a socket: default hosts and agents' addresses are only compared as text.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/base/status.h"
#include "lib/objstore/credential_cache.h"
#include "lib/objstore/credential_chain.h"
#include "lib/sim/file_system.h"
#include "lib/sim/manual_clock.h"

namespace tikv::objstore {
namespace {

using namespace std::chrono_literals;

class AwsConfigTest : public testing::Test {
 protected:
  absl::StatusOr<AwsConfig> Load() {
    sim::SimFileSystem fs(Random(1, "disk"));
    RETURN_IF_ERROR(fs.CreateDirs("/home/.aws"));
    RETURN_IF_ERROR(WriteFileAtomic(&fs, "/home/.aws/config", config_));
    RETURN_IF_ERROR(WriteFileAtomic(&fs, "/home/.aws/credentials", credentials_));
    return AwsConfig::Load(&fs, [this](const char* name) { return env_[name]; });
  }
  absl::StatusOr<CredentialPlan> Plan() {
    ASSIGN_OR_RETURN(const AwsConfig config, Load());
    return ChooseCredentials(config);
  }
  template <class T>
  T Source() {
    return std::get<T>(Plan().value().source);
  }

  std::map<std::string, std::string> env_{{"HOME", "/home"}};
  std::string config_, credentials_;
};

TEST_F(AwsConfigTest, EachEndpointWinsOverTheOneBefore) {
  config_ =
      "# note\r\n[ profile  a ] ; note\r\nRegion=eu # note\r\nendpoint_url = http://a.invalid/\n";
  env_["AWS_PROFILE"] = "a";
  EXPECT_EQ(Load()->Region(), "eu");
  EXPECT_EQ(Load()->s3_endpoint(), "http://a.invalid");
  config_ += "services = s\n[services s]\ns3 =\n  endpoint_url = http://b.invalid/path\n";
  EXPECT_EQ(Load()->s3_endpoint(), "http://b.invalid/path");
  EXPECT_EQ(Load()->sts_endpoint(), "http://a.invalid");
  env_["AWS_ENDPOINT_URL"] = "http://c.invalid";
  EXPECT_EQ(Load()->s3_endpoint(), "http://c.invalid");
  env_["AWS_ENDPOINT_URL_S3"] = "http://d.invalid";
  EXPECT_EQ(Load()->s3_endpoint(), "http://d.invalid");
  env_["AWS_IGNORE_CONFIGURED_ENDPOINT_URLS"] = "TRUE";
  EXPECT_EQ(Load()->s3_endpoint(), "");
}

TEST_F(AwsConfigTest, EachSourceWinsOverTheOneBefore) {
  env_["AWS_EC2_METADATA_DISABLED"] = "false";
  EXPECT_EQ(Source<InstanceRole>().endpoint, "http://169.254.169.254");
  env_["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"] = "/id";
  EXPECT_EQ(Source<ContainerAgent>().url, "http://169.254.170.2/id");
  config_ = "[default]\ncredential_process = \"/a b\"  c 'd e'\n";
  EXPECT_THAT(Source<CredentialProcess>().arguments, testing::ElementsAre("/a b", "c", "d e"));
  config_ += "aws_access_key_id = config\naws_secret_access_key = s#=\n";
  EXPECT_EQ(Source<Credentials>().secret_key, "s#=");
  credentials_ = "[default]\naws_access_key_id = file\naws_secret_access_key = s\n";
  EXPECT_EQ(Source<Credentials>().access_key, "file");
  env_["AWS_WEB_IDENTITY_TOKEN_FILE"] = "/token";
  EXPECT_EQ(Source<WebIdentity>().token_file, "/token");
  env_["AWS_ACCESS_KEY_ID"] = env_["AWS_SECRET_ACCESS_KEY"] = "variable";
  EXPECT_EQ(Source<Credentials>().access_key, "variable");
}

TEST_F(AwsConfigTest, ANoBreakSpaceIsNoPartOfAKey) {
  credentials_ = "[default]\naws_access_key_id =\u00A0file\naws_secret_access_key = s\n";
  EXPECT_THAT(Plan().status().ToString(), testing::HasSubstr("no-break space"));
}

TEST_F(AwsConfigTest, TheInstanceRoleMustBeAskedFor) {
  env_["AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE"] = "IPv6";
  EXPECT_TRUE(std::holds_alternative<std::monostate>(Plan()->source));
  config_ = "[default]\nrole_arn = r\ncredential_source = Ec2InstanceMetadata";
  EXPECT_EQ(Source<InstanceRole>().endpoint, "http://[fd00:ec2::254]");
  env_["AWS_EC2_METADATA_SERVICE_ENDPOINT"] = "http://127.0.0.1:1/";
  EXPECT_EQ(Source<InstanceRole>().endpoint, "http://127.0.0.1:1");
  env_["AWS_EC2_METADATA_DISABLED"] = "true";
  EXPECT_FALSE(Plan().ok());
}

TEST_F(AwsConfigTest, RolesAreAssumedFromTheSourceOn) {
  config_ =
      "[default]\nrole_arn=last\nsource_profile=b\n[profile b]\nrole_arn=first\nsource_profile=c";
  credentials_ = "[c]\naws_access_key_id=k\naws_secret_access_key=s";
  const std::vector<Role> roles = Plan().value().roles;
  ASSERT_EQ(roles.size(), 2U);
  EXPECT_EQ(roles[0].at("RoleArn"), "first");
}

TEST_F(AwsConfigTest, AContainerAgentIsLocalOrEncrypted) {
  std::string& url = env_["AWS_CONTAINER_CREDENTIALS_FULL_URI"];
  for (const char* good : {"http://169.254.170.23/v1/credentials", "http://[fd00:ec2::23]/v1",
                           "http://127.0.0.2:80?a", "https://a.invalid"}) {
    url = good;
    EXPECT_TRUE(Plan().ok()) << url;
  }
  for (const char* bad : {"http://a.invalid", "http://127.0.0.1.invalid",
                          "http://localhost:1@a.invalid", "file:///a", "/", "x"}) {
    url = bad;
    EXPECT_FALSE(Plan().ok()) << url;
  }
}

TEST_F(AwsConfigTest, MistakesAreErrorsThatQuoteNoSecret) {
  for (const char* lines : {"hidden", "aws_secret_access_key=hidden", "role_arn=r",
                            "role_arn=r\nsource_profile=default", "role_arn=r\nsource_profile=none",
                            "sso_session=s", "credential_process=a \"hidden",
                            "endpoint_url=http://a:hidden@b", "region=a/b", "services=none"}) {
    config_ = std::string("[default]\n") + lines;
    EXPECT_TRUE(absl::IsInvalidArgument(Plan().status())) << lines;
    EXPECT_THAT(Plan().status().ToString(), testing::Not(testing::HasSubstr("hidden")));
  }
  config_ = "";
  env_["AWS_PROFILE"] = "none";
  EXPECT_FALSE(Load().ok());
}

TEST(CredentialCacheTest, RenewsEarlyAndOutlastsAFailingSource) {
  sim::ManualClock clock;
  int fetches = 0;
  bool down = false;
  CredentialCache cache(&clock, [&](const CancelCheck&) -> absl::StatusOr<Credentials> {
    ++fetches;
    if (down) return Unavailable("down");
    return Credentials{std::to_string(fetches), "s", "t", clock.Wall() + 1h};
  });
  const auto after = [&](Duration time) {
    clock.Advance(time);
    return cache.Get([] { return false; }).value_or(Credentials{"none"});
  };
  const Credentials first = after(0s);
  EXPECT_EQ(after(29min).access_key, "1");
  EXPECT_EQ(after(2min).access_key, "2");
  cache.Discard(first);
  down = true;
  EXPECT_EQ(after(59min).access_key, "2");
  EXPECT_EQ(after(1s).access_key, "2");
  EXPECT_EQ(fetches, 3);
  EXPECT_EQ(after(1min).access_key, "none");
  down = false;
  EXPECT_EQ(after(0s).access_key, "5");
}

}  // namespace
}  // namespace tikv::objstore
