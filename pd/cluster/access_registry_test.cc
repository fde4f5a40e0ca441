#include "pd/cluster/access_registry.h"

#include "pd/cluster/testing/tenants_fixture.h"

namespace tikv::pd::cluster_testing {
namespace {

TEST_F(ClusterTest, GrantsAndDeletionsNeedTheNewFormatButSyncDoesNot) {
  Bootstrap();
  sim_.RunFor(seconds(2));
  Grant admin;
  admin.set_name("a");
  admin.set_role(Grant::ADMIN);
  const auto grant = [&](auto done) {
    cluster_->access().Change({.grants = {{"a", admin}}}, "", std::move(done));
  };
  const auto remove = [&](auto done) { cluster_->keyspaces().Delete(1, 0, std::move(done)); };
  const auto sync = [&](auto done) { cluster_->tenants().Sync({}, std::move(done)); };
  const int64_t revision = meta_.revision();
  EXPECT_THAT(AskFor<AccessChange>(grant).status().ToString(), testing::HasSubstr("format"));
  EXPECT_THAT(AskFor<Keyspace>(remove).status().ToString(), testing::HasSubstr("format"));
  EXPECT_TRUE(AskFor<replicapb::TenantSyncResponse>(sync).ok());
  EXPECT_EQ(meta_.revision(), revision);
}

TEST_F(ClusterTest, AReadOnlyGrantWaitsForStoresThatKnowIt) {
  Bootstrap();
  Grant reader;
  reader.set_name("a");
  reader.add_prefixes("a");
  reader.set_read_only(true);
  const auto grant = [&](auto done) {
    cluster_->access().Change({.grants = {{"a", reader}}}, "", std::move(done));
  };
  for (const bool old : {true, false}) {
    metapb::Store store = StoreMeta(1);
    store.set_git_hash(old ? "format-8" : StoreAnnouncement());
    ASSERT_TRUE(Ask([&](auto done) { cluster_->stores().Put(store, std::move(done)); }).ok());
    sim_.RunFor(seconds(2));
    EXPECT_THAT(AskFor<AccessChange>(grant).status().ToString(),
                testing::HasSubstr(old ? "needs format version 9" : "OK"));
  }
}

TEST_F(TenantsTest, AChangeIsOneTransactionAndOutlivesTheLeader) {
  AccessChange many;
  for (int i = 1000; i < 1300; ++i) many.grants[std::to_string(i)] = Tenant(std::to_string(i));
  const int64_t revision = meta_.revision();
  ASSERT_TRUE(Change(many).ok());
  ASSERT_TRUE(Change(many).ok());
  EXPECT_EQ(meta_.revision(), revision + 1);
  const AccessChange revoke{.grants = {{"1001", std::nullopt}}};
  ASSERT_TRUE(Change(revoke).ok());
  EXPECT_TRUE(absl::IsNotFound(Change(revoke)));
  const std::string before = Access().table->SerializeAsString();
  Reelect();
  EXPECT_EQ(Access().table->SerializeAsString(), before);
  EXPECT_EQ(Access().grants.size(), 299U);
}

TEST_F(TenantsTest, ALimitChangesNothingElseAndRevivesNoGrant) {
  const auto limit = [&](const LimitChange& limits) {
    const auto ask = [&](auto done) {
      cluster_->access().SetLimits(limits, "member", std::move(done));
    };
    return AskFor<AccessChange>(ask).status();
  };
  Grant grant = Tenant("app");
  ASSERT_TRUE(Put(grant).ok());
  ASSERT_TRUE(limit({.name = "app", .rate = 5}).ok());
  ASSERT_TRUE(limit({.name = "app", .quota_bytes = 7}).ok());
  grant.set_rate(5);
  grant.set_quota_bytes(7);
  EXPECT_EQ(Access().table->grants(0).DebugString(), grant.DebugString());
  ASSERT_TRUE(Change({.grants = {{"app", std::nullopt}}}).ok());
  EXPECT_TRUE(absl::IsNotFound(limit({.name = "app", .rate = 6})));
}

TEST_F(TenantsTest, EnforcingNeedsEveryMemberToAuthenticate) {
  SyncFor(1);
  for (const bool authenticates : {false, true}) {
    meta_.SetOtherMember({.name = "pd-2",
                          .binary_version = "v8",
                          .git_hash = MemberAnnouncement(false, authenticates)});
    EXPECT_THAT(Change({.mode = AccessTable::ENFORCE}).ToString(),
                testing::HasSubstr(authenticates ? "OK" : "on PD member pd-2"));
  }
}

TEST_F(TenantsTest, GrantsMustNotReachOthersKeys) {
  ASSERT_TRUE(Put(Tenant("app")).ok());
  EXPECT_TRUE(absl::IsInvalidArgument(Put(Tenant("app2"))));
  EXPECT_TRUE(absl::IsInvalidArgument(Put(Tenant("member"))));
  Grant grant = Tenant("b");
  std::string* etcd_prefix = grant.add_etcd_prefixes();
  for (const char* prefix :
       {"/", "/pd/42/gc", "res", "/global/config/x", "/tidb/store", "/keyspaces/x"}) {
    *etcd_prefix = prefix;
    EXPECT_TRUE(absl::IsInvalidArgument(Put(grant))) << prefix;
  }
  *etcd_prefix = "/pdf/";
  EXPECT_TRUE(Put(grant).ok());
}

TEST_F(TenantsTest, EnforcingNeedsAuthenticationAndLocksNobodyOut) {
  const AccessChange enforce{.mode = AccessTable::ENFORCE};
  EXPECT_TRUE(absl::IsUnavailable(Change(enforce)));
  sync_.set_authenticates(false);
  SyncFor(1);
  EXPECT_TRUE(absl::IsFailedPrecondition(Change(enforce)));
  sync_.set_authenticates(true);
  SyncFor(1);
  EXPECT_TRUE(absl::IsFailedPrecondition(Change(enforce, "ops")));
  Grant ops;
  ops.set_name("ops");
  ops.set_role(Grant::ADMIN);
  ASSERT_TRUE(Put(ops).ok());
  EXPECT_TRUE(Change(enforce, "ops").ok());
  EXPECT_TRUE(absl::IsFailedPrecondition(Change({.grants = {{"ops", Tenant("ops")}}}, "ops")));
}

TEST_F(TenantsTest, ARebuiltPdWaitsForAValidCopy) {
  AccessTable copy;
  copy.set_version(1);
  copy.set_mode(AccessTable::ENFORCE);
  Commit(meta::Op::Put(cluster_->keys().AccessHead(), copy.SerializeAsString()));
  Reelect();
  EXPECT_EQ(Sync()->table().mode(), AccessTable::ENFORCE) << "a new store is closed too";
  EXPECT_TRUE(absl::IsUnavailable(Change({.mode = AccessTable::OFF})));

  sync_.mutable_table()->set_version(400);
  EXPECT_EQ(Sync()->table_version(), 1U) << "that copy has the mode off";

  copy.set_version(500);
  *copy.add_grants() = Tenant("b");
  *copy.add_grants() = Tenant("a");
  *sync_.mutable_table() = copy;
  EXPECT_TRUE(absl::IsInvalidArgument(Sync().status()));
  sync_.mutable_table()->mutable_grants()->SwapElements(0, 1);
  EXPECT_EQ(Sync()->table_version(), 500U);
  ASSERT_TRUE(Change({.grants = {{"a", std::nullopt}}}).ok());
  Reelect();
  EXPECT_EQ(Sync()->table().grants_size(), 1) << "an older copy brings no grant back";
}

TEST_F(TenantsTest, NoChangeOverwritesAStoresNewerTable) {
  sync_.set_table_version(500);
  SyncFor(1);
  EXPECT_TRUE(absl::IsUnavailable(Put(Tenant("a"))));
  sync_.mutable_table()->set_version(500);
  SyncFor(1);
  EXPECT_TRUE(Put(Tenant("a")).ok());
}

TEST_F(TenantsTest, ADamagedTableKeepsTheLeaderFromServing) {
  Commit(meta::Op::Put(cluster_->keys().AccessHead(), ""));
  Reelect();
  EXPECT_FALSE(Sync().ok());
  EXPECT_THAT(cluster_->load_error(), testing::HasSubstr("access/head"));
}

}  // namespace
}  // namespace tikv::pd::cluster_testing
