// The whole operator, with access control and tenants.
#include <absl/strings/escaping.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/base/cluster_format.h"
#include "operator/node/testing/world.h"

namespace tikv_operator::node {
namespace {

// Has no cluster until Start.
class SharedCluster : public testing::Test {
 protected:
  void Start(const std::string& changes = "{}") {
    api::Json spec =
        api::Json::parse(R"({"tls": {}, "access": {"mode": "Enforce"}, "maxReplicas": 1,
        "tikv": [{"name": "tikv", "replicas": 1, "config": "storage.api-version = 2"}]})");
    spec.merge_patch(api::Json::parse(changes));
    pd_.cluster_format = tikv::kAccessControlFormat;
    world_.StartOperator();
    world_.ApplyCluster(spec);
    Settle(60);
  }
  void Settle(int seconds = 20) { world_.RunFor(std::chrono::seconds(seconds)); }
  void Edit(const api::Resource& kind, const std::string& name, const std::string& patch) {
    api::Json object = Object(kind, name);
    ASSERT_FALSE(object.is_null()) << name;
    object.merge_patch(api::Json::parse(patch));
    world_.server().objects().Put(kind, object);
    Settle();
  }
  void EditCluster(const std::string& spec) {
    Edit(api::kTikvClusters, "basic", R"({"spec": )" + spec + "}");
  }
  void Add(const std::string& name, api::TenantSpec spec) {
    spec.cluster = "basic";
    world_.Apply({{"kind", "TikvTenant"},
                  {"metadata", {{"name", name}, {"namespace", "default"}}},
                  {"spec", api::ToJson(spec)}});
    Settle();
  }
  void Delete(const std::string& name) {
    world_.Delete(api::kTikvTenants, name);
    Settle();
  }
  void PutSecret(const std::string& name, const Credentials& contents) {
    world_.Apply({{"kind", "Secret"},
                  {"metadata", {{"name", name}, {"namespace", "default"}}},
                  {"data",
                   {{"ca.crt", absl::Base64Escape(contents.ca)},
                    {"tls.crt", absl::Base64Escape(contents.cert)},
                    {"tls.key", absl::Base64Escape(contents.key)}}}});
  }
  void EndJob(int exit_code) {
    const api::Json container = {{"name", api::kCtl},
                                 {"state", {{"terminated", {{"exitCode", exit_code}}}}}};
    api::Json pod = Job();
    ASSERT_FALSE(pod.is_null());
    pod["status"] = {{"phase", exit_code == 0 ? "Succeeded" : "Failed"},
                     {"containerStatuses", api::Json::array({container})}};
    world_.server().objects().Put(api::kPods, pod);
    Settle();
  }

  api::Json Object(const api::Resource& kind, const std::string& name) {
    const api::Json* object = world_.Get(kind, name);
    return object == nullptr ? api::Json() : *object;
  }
  api::TenantStatus Status(const std::string& name) {
    return api::TikvTenant::Parse(Object(api::kTikvTenants, name))
        .value_or(api::TikvTenant())
        .status;
  }
  std::string Reason(const std::string& name) {
    if (world_.Get(api::kTikvTenants, name) == nullptr) return "gone";
    const api::TenantStatus status = Status(name);
    return status.conditions.empty() ? "" : status.conditions[0].reason;
  }
  std::string File(const std::string& tenant, const char* key) {
    std::string text;
    absl::Base64Unescape(
        api::TextAt(Object(api::kSecrets, "basic-tenant-" + tenant), {"data", key}), &text);
    return text;
  }
  std::string Role(const std::string& name) const {
    const pdapi::GrantState* state = pd_.access.Find(name);
    return state == nullptr ? "" : state->grant.role;
  }
  api::Json Job() {
    for (const api::Json* pod : world_.server().objects().List(api::kPods, "")) {
      if (api::TextAt(*pod, {"metadata", "labels", api::kComponentLabel}) == api::kCtl) return *pod;
    }
    return nullptr;
  }

  World world_;
  reconcile::FakePd& pd_ = world_.pd();
};

TEST_F(SharedCluster, ATenantIsReadyOnlyOnceItsGrantIsEnforced) {
  Start(R"({"access": null})");
  Add("shop", {.prefix = "t/", .open_scans = true, .rate = 5, .storage_quota = "1Mi"});
  EXPECT_EQ(Reason("shop"), "NotEnforced");
  EXPECT_EQ(Role("client"), "");
  pd_.access.stores_behind = true;
  EditCluster(R"({"access": {"mode": "Enforce"}})");
  EXPECT_EQ(Reason("shop"), "Granting");
  EXPECT_EQ(File("shop", "tls.key"), "");
  EXPECT_FALSE(world_.IsReady());

  pd_.access.stores_behind = false;
  Settle();
  ASSERT_EQ(Reason("shop"), "Granted");
  EXPECT_TRUE(world_.IsReady()) << world_.Describe();
  const std::string name = ReadCertificates(File("shop", "tls.crt")).at(0).subject.common_name;
  EXPECT_EQ(
      pd_.access.grants[name].grant,
      (pdapi::Grant{.prefixes = {"t/"}, .open_scans = true, .rate = 5, .quota_bytes = 1 << 20}));
  EXPECT_EQ(File("shop", "pd-endpoints"), "basic-pd.default.svc:2379");
  Edit(api::kTikvTenants, "shop", R"({"spec": {"rate": 7}})");
  EXPECT_EQ(pd_.access.grants[name].grant.rate, 7u);
  EditCluster(R"({"access": {"mode": "Log"}})");
  EXPECT_EQ(Reason("shop"), "NotEnforced");
}

TEST_F(SharedCluster, UsageIsWrittenRarely) {
  Start();
  Add("shop", {.prefix = "t/"});
  pdapi::GrantState* state = &pd_.access.grants[Status("shop").common_name];
  state->bytes = 1000;
  Settle(80);
  EXPECT_EQ(Status("shop").usage.value().bytes, 1000);
  const api::Json before = Object(api::kTikvTenants, "shop");
  world_.StartOperator();
  for (int i = 0; i < 10; ++i) {
    ++state->bytes;
    state->units_per_second = 100 * i;
    pd_.access.stores_behind = i % 2 == 0;
    Settle();
  }
  EXPECT_EQ(Object(api::kTikvTenants, "shop"), before);
  state->over_quota = true;
  Settle();
  EXPECT_TRUE(Status("shop").usage.value().over_quota);
}

TEST_F(SharedCluster, ACertificateIsRenewedAndEndsWithItsTenant) {
  Start();
  const std::string name(40, 'n');
  Add(name, {.prefix = "t/"});
  const std::string first = Status(name).common_name, key = File(name, "tls.key");
  Edit(api::kTikvClusters, "basic",
       R"({"metadata": {"annotations": {"tikv.org/renew-certificates": "1"}}})");
  Settle(60);
  EXPECT_NE(File(name, "tls.key"), key);
  pd_.access.stores_behind = true;
  Delete(name);
  EXPECT_EQ(Reason(name), "Revoking");
  pd_.access.stores_behind = false;
  Settle();
  EXPECT_EQ(Reason(name), "gone");

  Add(name, {.prefix = "t/"});
  EXPECT_EQ(Role(first), "");
  EXPECT_EQ(Role(ReadCertificates(File(name, "tls.crt")).at(0).subject.common_name), "tenant");
}

TEST_F(SharedCluster, ATenantTakesNothingThatIsNotItsOwn) {
  Start();
  PutSecret("basic-tenant-client", {.key = "foreign"});
  Add("client", {.prefix = "t/"});
  EXPECT_EQ(Reason("client"), "SecretFailed");
  EXPECT_EQ(File("client", "tls.key"), "foreign");
  EXPECT_EQ(Role("client"), "admin");
  pd_.refuses_grants = true;
  Add("refused", {.prefix = "m/", .deletion_policy = "Delete"});
  EXPECT_EQ(Reason("refused"), "Refused");
  EXPECT_TRUE(world_.IsReady());
  EXPECT_THAT(world_.Describe(), testing::HasSubstr("NothingToSeeTo"));
  Delete("refused");
  EXPECT_EQ(Reason("refused"), "gone");
}

TEST_F(SharedCluster, APrefixIsDeletedWithItsLastTenant) {
  Start();
  Add("a", {.prefix = "ta", .deletion_policy = "Delete"});
  Add("b", {.prefix = "ta", .etcd_prefix = "e", .deletion_policy = "Delete"});
  pd_.access.grants["by-hand"].grant.etcd_prefixes = {"e"};
  Delete("a");
  EXPECT_EQ(Reason("a"), "gone");
  Delete("b");
  EXPECT_EQ(Job()["spec"]["containers"][0]["args"].dump(),
            R"(["access","purge","--yes","--prefix=ta"])");
  Add("next", {.prefix = "tab"});
  EndJob(1);
  EXPECT_EQ(Reason("next"), "Waiting");
  EndJob(0);
  EXPECT_EQ(Reason("b"), "gone");
  EXPECT_EQ(Reason("next"), "Granted");
  EXPECT_TRUE(Job().is_null());
}

TEST_F(SharedCluster, AKeyspaceIsDeletedWithItsLastTenant) {
  Start();
  for (const char* name : {"a", "b"}) Add(name, {.keyspace = "k", .deletion_policy = "Delete"});
  Delete("a");
  EXPECT_EQ(Reason("b"), "Granted");
  Delete("b");
  EXPECT_EQ(Reason("b"), "gone");
  EXPECT_TRUE(pd_.keyspaces.at("k").deleted);
  Add("b", {.keyspace = "k"});
  EXPECT_EQ(Reason("b"), "KeyspaceNotEnabled");
}

TEST_F(SharedCluster, ALostKeyspaceIsNotReplaced) {
  Start();
  Add("a", {.keyspace = "k", .deletion_policy = "Delete"});
  pd_.keyspaces.clear();
  Settle();
  EXPECT_EQ(Reason("a"), "KeyspaceLost");
  EXPECT_TRUE(pd_.keyspaces.empty());
  pd_.keyspaces["k"].id = 99;
  Settle();
  Delete("a");
  EXPECT_EQ(Reason("a"), "gone");
  EXPECT_FALSE(pd_.keyspaces["k"].deleted);
}

TEST_F(SharedCluster, TenantsOutliveTheOperatorAtAnyWrite) {
  Start();
  for (int write = 1; write <= 10; ++write) {
    const std::string name = "t" + std::to_string(write);
    world_.KillAtWrite(write);
    Add(name, {.keyspace = name, .deletion_policy = "Delete"});
    ASSERT_EQ(Reason(name), "Granted") << write;
    Delete(name);
    EXPECT_EQ(Reason(name), "gone") << write;
    EXPECT_TRUE(pd_.keyspaces[name].deleted) << write;
  }
  EXPECT_EQ(pd_.access.grants.size(), 2u) << "only client and monitor are left";
}

TEST_F(SharedCluster, ADeletionWaitsOnlyForAClusterThatWillReturn) {
  Start();
  for (const char* name : {"a", "b"}) Add(name, {.prefix = name, .deletion_policy = "Delete"});
  EditCluster(R"({"stopped": true})");
  Delete("a");
  EXPECT_EQ(Reason("a"), "Waiting");
  world_.Delete(api::kTikvClusters, "basic");
  Settle();
  EXPECT_EQ(Reason("a"), "gone");
  EditCluster(R"({"deletionPolicy": "Delete"})");
  EXPECT_EQ(Reason("b"), "NoCluster");
  Delete("b");
  EXPECT_EQ(Reason("b"), "gone");
}

TEST_F(SharedCluster, RolesFollowTheSpecAndSpareOtherGrants) {
  pd_.access.grants["by-hand"].grant.role = "admin";
  pd_.access.grants["client-c"].grant.role = "monitor";
  Start(R"({"tls": {"clients": ["a", "b", "c", "d"]}, "tidb": {"image": "tidb:1", "replicas": 0},
            "access": {"roles": {"client-a": "Monitor", "other": "Admin"}}})");
  EXPECT_EQ(Role("tidb"), "admin");
  EXPECT_EQ(Role("client"), "admin");
  EXPECT_EQ(Role("monitor"), "monitor");
  EXPECT_NE(world_.Get(api::kSecrets, "basic-monitor"), nullptr);
  EXPECT_EQ(Role("client-a"), "monitor");
  EXPECT_EQ(Role("client-d"), "admin");
  pd_.access.grants["client-b"].grant = {.prefixes = {"t/"}};
  EditCluster(R"({"tls": {"clients": ["a", "b", "c"]},
                  "access": {"roles": {"client-a": null, "other": null, "client": "None"}}})");
  EXPECT_EQ(Role("client-a"), "admin");
  EXPECT_EQ(Role("client-c"), "monitor");
  EXPECT_EQ(Role("by-hand"), "admin");
  for (const char* name : {"client", "client-d", "other"}) EXPECT_EQ(Role(name), "") << name;
  EditCluster(R"({"access": {"roles": {"client-b": "Admin"}}})");
  EXPECT_THAT(world_.Describe(), testing::HasSubstr("GrantConflict"));
  EXPECT_EQ(Role("client-b"), "tenant");
  EditCluster(R"({"access": null})");
  EXPECT_EQ(pd_.access.mode, "enforce");
  EXPECT_EQ(Role("client-a"), "admin");
}

TEST_F(SharedCluster, AClientIsRevokedEvenByAnEditThatIsRefused) {
  Start(R"({"tls": {"clients": ["a"]}, "access": {"roles": {"client-a": "Monitor"}}})");
  EditCluster(R"({"pd": {"replicas": 2}, "tls": {"clients": null}, "access": {"roles": null}})");
  EXPECT_FALSE(world_.IsReady());
  EXPECT_EQ(Role("client-a"), "");
}

TEST_F(SharedCluster, EnforcingWaitsForTheRoles) {
  pd_.refuses_grants = true;
  Start();
  EXPECT_EQ(pd_.access.mode, "off");
  EXPECT_FALSE(world_.IsReady());
  EXPECT_THAT(world_.Describe(), testing::HasSubstr("PD refuses"));
}

TEST_F(SharedCluster, KeepsTlsWhileItEnforces) {
  Start();
  EditCluster(R"({"stopped": true})");
  EditCluster(R"({"stopped": false, "tls": null, "access": null})");
  EXPECT_THAT(world_.Describe(), testing::HasSubstr("access control needs spec.tls"));
  EXPECT_EQ(Object(api::kPods, "basic-pd-0")["metadata"]["labels"][api::kTlsLabel], "true");
}

TEST_F(SharedCluster, TenantsWaitForARestore) {
  pd_.access.grants["tikvtenant.old.0"].grant.prefixes = {"t/"};
  Start(R"({"bootstrap": {"restore": {"url": "s3://bucket", "withoutAccessControl": true}}})");
  Add("shop", {.keyspace = "k"});
  EXPECT_EQ(Reason("shop"), "Waiting");
  EXPECT_TRUE(pd_.keyspaces.empty());
  EXPECT_NE(File("shop", "tls.key"), "");
  EXPECT_EQ(Role("tikvtenant.old.0"), "tenant");
  EXPECT_THAT(Job().dump(), testing::HasSubstr("--without-access-control"));
  EndJob(0);
  EXPECT_EQ(Reason("shop"), "Granted");
  EXPECT_EQ(Role("tikvtenant.old.0"), "");
}

TEST_F(SharedCluster, TheUsersCertificatesGetGrantsAndKeepRestoredOnes) {
  const absl::Duration century = absl::Hours(100 * 365 * 24);
  const Credentials ca = *IssueCertificate({"CA"}, nullptr, absl::UnixEpoch(), century);
  Credentials own = *IssueCertificate({"own", {"*.default.svc"}}, &ca, absl::UnixEpoch(), century);
  own.ca = ca.cert;
  PutSecret("own", own);
  pd_.access.grants["tikvtenant.old"].grant.prefixes = {"old/"};
  Start(R"({"tls": {"secretName": "own"}, "bootstrap": {"restore": {"url": "s3://bucket"}},
      "pd": {"config": "security.member-cn = ['own']"},
      "tikv": [{"name": "tikv", "replicas": 1, "config": "security.member-cn = ['own']"}]})");
  EndJob(0);
  Add("shop", {.prefix = "t/"});
  EXPECT_EQ(Reason("shop"), "GrantedWithoutSecret");
  EXPECT_EQ(Role("tikvtenant.shop"), "tenant");
  EXPECT_EQ(Role("tikvtenant.old"), "tenant");
  Add("needs-v2", {.keyspace = "k"});
  EXPECT_EQ(Reason("needs-v2"), "Invalid");
}

TEST_F(SharedCluster, WorksAndRevokesNothingWithoutTheCrdOrItsRights) {
  pd_.access.grants["tikvtenant.shop.0"].grant.prefixes = {"t/"};
  for (const int code : {404, 403}) {
    world_.server().behaviour().before = [code](const tikv::http::RestRequest& request)
        -> std::optional<absl::StatusOr<tikv::http::Response>> {
      if (request.target.find("/tikvtenants") == std::string::npos) return std::nullopt;
      return tikv::http::Response::Json(code, "{}");
    };
    Start(R"({"evictTimeout": ")" + std::to_string(code) + R"(s"})");
    EXPECT_TRUE(world_.IsReady()) << world_.Describe();
    EXPECT_THAT(world_.Describe(), testing::HasSubstr("NothingToSeeTo"));
    EXPECT_EQ(Role("tikvtenant.shop.0"), "tenant");
  }
}

}  // namespace
}  // namespace tikv_operator::node
