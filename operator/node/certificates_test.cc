#include "operator/node/certificates.h"

#include <absl/strings/escaping.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/base/status.h"
#include "operator/node/testing/world.h"

namespace tikv_operator::node {
namespace {

class Certificates : public testing::Test {
 protected:
  Certificates() {
    world_.StartOperator();  // Or its API server refuses all requests.
    cluster_.meta = {.name = "basic", .ns = "default", .uid = "u1"};
    cluster_.spec.tikv.emplace_back();
    cluster_.spec.tls = api::Tls{.lifetime = absl::Hours(6), .ca_lifetime = absl::Hours(18)};
  }

  ClusterCertificates Load() { return LoadCertificates(&client_, cluster_, now_); }
  void Found() {
    cluster_.status.cluster_id = "7";
    cluster_.status.rollout.accepted = api::SerializeSpec(cluster_.spec);
  }
  Credentials Secret(const std::string& name) {
    const auto file = [&](const char* key) {
      std::string text;
      absl::Base64Unescape(kube::TextAt(*world_.Get(api::kSecrets, name), {"data", key}), &text);
      return text;
    };
    return {file("ca.crt"), file("tls.crt"), file("tls.key")};
  }
  void PutUsersSecret(const std::string& name, const Credentials& ca, const std::string& host) {
    const Credentials own = *IssueCertificate({"user", {host}}, &ca, now_, absl::Hours(1));
    world_.Apply({{"kind", "Secret"},
                  {"metadata", {{"name", name}, {"namespace", "default"}}},
                  {"data",
                   {{"ca.crt", absl::Base64Escape(ca.cert)},
                    {"tls.crt", absl::Base64Escape(own.cert)},
                    {"tls.key", absl::Base64Escape(own.key)}}}});
  }
  // Pods get a changed secret at different times, so both versions must work together.
  void ExpectCompatible(const Credentials& a, const Credentials& b) {
    EXPECT_TRUE(IsTrusted(a.cert, b.ca));
    EXPECT_TRUE(IsTrusted(b.cert, a.ca));
    for (const Credentials* one : {&a, &b}) EXPECT_GT(ReadCertificates(one->cert)[0].expires, now_);
  }

  World world_;
  tikv::sim::Scheduler scheduler_{{.seed = 1}};
  tikv::sim::Machine machine_{&scheduler_, "test"};
  tikv::metrics::Registry metrics_;
  kube::Token token_{"", "", nullptr, machine_.clock()};
  kube::Client client_{&world_.server(), &token_, "tikv-operator", "test", &metrics_};
  api::TikvCluster cluster_;
  absl::Time now_ = absl::FromUnixSeconds(1'800'000'000);
};

TEST_F(Certificates, TellMembersFromClients) {
  cluster_.spec.tls->clients = {"shop"};
  ASSERT_EQ(Load().problem, absl::OkStatus());
  const Credentials member = Secret("basic-tls"), shop = Secret("basic-client-shop");
  EXPECT_EQ(ReadCertificates(member.cert)[0].subject.common_name, "tikv-member");
  EXPECT_TRUE(CoversHost(member.cert, "basic-tikv-7.default.svc"));
  EXPECT_EQ(ReadCertificates(shop.cert)[0].subject, Subject{"client-shop"});
  ExpectCompatible(member, shop);

  cluster_.spec.tls->clients.clear();
  ASSERT_EQ(Load().problem, absl::OkStatus());
  EXPECT_EQ(world_.Get(api::kSecrets, "basic-client-shop"), nullptr);
}

TEST_F(Certificates, AndTheirAuthorityAreRenewedWithoutAGap) {
  ASSERT_EQ(Load().problem, absl::OkStatus());
  const Credentials first = Secret("basic-tls");
  for (int step = 0; step < 150 && !HasFailure(); ++step) {
    SCOPED_TRACE(step);
    const Credentials member = Secret("basic-tls"), client = Secret("basic-client");
    // An accident, or the user's way to replace the CA.
    if (step == 100) world_.Delete(api::kSecrets, "basic-ca");
    now_ += absl::Minutes(20);
    ASSERT_EQ(Load().problem, absl::OkStatus());
    ExpectCompatible(member, Secret("basic-tls"));
    ExpectCompatible(client, Secret("basic-tls"));
    EXPECT_LE(ReadCertificates(Secret("basic-tls").ca).size(), 3u);
  }
  EXPECT_FALSE(IsTrusted(first.cert, Secret("basic-tls").ca));
}

TEST_F(Certificates, OnRequestWaitUntilThePodsCanHaveANewAuthority) {
  Load();
  const Credentials before = Secret("basic-tls");
  world_.Delete(api::kSecrets, "basic-ca");
  cluster_.meta.annotations[kRenewAnnotation] = "now";
  now_ += absl::Seconds(1);
  EXPECT_FALSE(Load().problem.ok());
  EXPECT_EQ(Secret("basic-tls").cert, before.cert);
  now_ += absl::Minutes(3);
  EXPECT_EQ(Load().problem, absl::OkStatus());
  EXPECT_TRUE(IsTrusted(Secret("basic-tls").cert, Secret("basic-ca").cert));
}

TEST_F(Certificates, OfTidbCannotPoseAsAStore) {
  cluster_.spec.tidb.emplace();
  Load();
  EXPECT_TRUE(CoversHost(Secret("basic-tls-tidb").cert, "basic-tidb-2.default.svc"));
  EXPECT_FALSE(CoversHost(Secret("basic-tls-tidb").cert, "basic-tikv-0.default.svc"));
}

TEST_F(Certificates, CoverANewDomainBeforeItIsAccepted) {
  cluster_.spec.external_access = {.domain = "old.example"};
  Found();
  Load();
  cluster_.spec.external_access->domain = "new.example";
  const std::string cert = Load().in_use.value().cert;
  EXPECT_TRUE(CoversHost(cert, "basic-pd-0.old.example"));
  EXPECT_TRUE(CoversHost(cert, "basic-pd-0.new.example"));
}

TEST_F(Certificates, KeepTheirAuthorityAsLongAsTheClaims) {
  for (const std::string retention : {"Retain", "Delete", "Retain"}) {
    cluster_.spec.claim_retention.when_deleted = retention;
    Load();
    EXPECT_EQ(world_.Get(api::kSecrets, "basic-ca")->at("metadata").contains("ownerReferences"),
              retention == "Delete");
  }
}

TEST_F(Certificates, OfTheUserAreLostOnceServersWouldRefuseThem) {
  const Credentials ca = *IssueCertificate({"ca"}, nullptr, now_, absl::Hours(9));
  cluster_.spec.tls = api::Tls{.secret_name = "own"};
  PutUsersSecret("own", ca, "*.prod.svc");
  EXPECT_THAT(Load().lost.ToString(), testing::HasSubstr("is not valid for"));
  PutUsersSecret("own", ca, "*.default.svc");
  EXPECT_EQ(Load().lost, absl::OkStatus());
  now_ += absl::Hours(2);
  EXPECT_THAT(Load().lost.ToString(), testing::HasSubstr("has expired"));
}

TEST_F(Certificates, NeverOverwriteAForeignSecret) {
  PutUsersSecret("basic-tls", *IssueCertificate({"ca"}, nullptr, now_, absl::Hours(1)), "x");
  const Credentials before = Secret("basic-tls");
  EXPECT_TRUE(absl::IsAlreadyExists(Load().problem));
  EXPECT_EQ(Secret("basic-tls"), before);
}

TEST_F(Certificates, OfTheUserChangeOnlyToOnesThatWork) {
  const Credentials ca = *IssueCertificate({"ca"}, nullptr, now_, absl::Hours(1));
  const Credentials other = *IssueCertificate({"other"}, nullptr, now_, absl::Hours(1));
  PutUsersSecret("first", ca, "*.default.svc");
  PutUsersSecret("second", ca, "*.default.svc");
  PutUsersSecret("stranger", other, "*.default.svc");
  PutUsersSecret("misnamed", ca, "*.prod.svc");
  cluster_.spec.tls = api::Tls{.secret_name = "first"};
  Found();
  for (const auto& [name, why] : {std::pair("none-such", "not found"),
                                  {"stranger", "do not trust"},
                                  {"misnamed", "not valid for basic-pd-0.default.svc"}}) {
    cluster_.spec.tls->secret_name = name;
    const ClusterCertificates read = Load();
    EXPECT_THAT(std::string(tikv::Message(read.problem)), testing::HasSubstr(why));
    EXPECT_EQ(read.in_use, Secret("first"));
  }
  cluster_.spec.tls->secret_name = "second";
  EXPECT_EQ(Load().problem, absl::OkStatus());
}

}  // namespace
}  // namespace tikv_operator::node
