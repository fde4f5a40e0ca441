#include "operator/spec/grants.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace tikv_operator::spec {
namespace {

TEST(Grants, SpellPrefixesAsPdDoes) {
  const pdapi::Grant grant = GrantOf({.prefix = "a+%2f%fd%25\xc3\xa9", .storage_quota = "1.5Gi"});
  EXPECT_THAT(grant.prefixes, testing::ElementsAre("a+/%FD%25%C3%A9"));
  EXPECT_EQ(grant.quota_bytes, uint64_t{3} << 29);
}

TEST(Grants, NameReadOnlyOnlyIfSet) {
  EXPECT_EQ(api::ToJson(GrantOf({.prefix = "a", .read_only = true}))["read_only"], true);
  EXPECT_FALSE(api::ToJson(GrantOf({.prefix = "a"})).contains("read_only"));
}

TEST(Grants, PurgeExactlyTheirPrefixes) {
  EXPECT_THAT(PurgeArgs(GrantOf({.raw_prefix = "$(A),%FD", .etcd_prefix = "e"})),
              testing::ElementsAre("access", "purge", "--yes", "--raw-prefix=%24%28A%29%2C%FD",
                                   "--etcd-prefix=e"));
  EXPECT_THAT(PurgeArgs(GrantOf({.keyspace = "k"})), testing::IsEmpty());
}

TEST(Grants, ShareWhatOverlaps) {
  const pdapi::Grant own{.prefixes = {"app"}};
  for (const char* other : {"a", "app", "app2"}) {
    EXPECT_EQ(WithoutSharedData(own, {.prefixes = {other}}), pdapi::Grant()) << other;
    EXPECT_EQ(WithoutSharedData(own, {.raw_prefixes = {other}}), pdapi::Grant()) << other;
  }
  EXPECT_EQ(WithoutSharedData(own, {.prefixes = {"apq"}, .etcd_prefixes = {"app"}}), own);
}

TEST(Grants, NeedServersThatRecognizeEachOther) {
  api::TikvCluster cluster;
  cluster.spec.tikv.emplace_back();
  EXPECT_TRUE(CheckAccess(cluster).ok());
  cluster.status.access.mode = api::kAccessEnforce;
  EXPECT_FALSE(CheckAccess(cluster).ok());
  cluster.spec.tls.emplace();
  EXPECT_TRUE(CheckAccess(cluster).ok());
  cluster.spec.tls->secret_name = "own";
  cluster.spec.pd.instance.config = "security.member-cn = ['basic']";
  EXPECT_FALSE(CheckAccess(cluster).ok());
  cluster.spec.tikv[0].instance.config = cluster.spec.pd.instance.config;
  EXPECT_TRUE(CheckAccess(cluster).ok());
  for (const char* reserved : {"basic", "tikvtenant.shop"}) {
    cluster.spec.access.roles = {{reserved, api::kMonitorRole}};
    EXPECT_FALSE(CheckAccess(cluster).ok()) << reserved;
  }
}

}  // namespace
}  // namespace tikv_operator::spec
