// The fixture for the tests of grants, quotas and the deletion of keyspaces.
#pragma once

#include "pd/cluster/testing/cluster_fixture.h"

namespace tikv::pd::cluster_testing {

// A cluster of the current format, with store 1.
class TenantsTest : public ClusterTest {
 protected:
  TenantsTest() {
    Bootstrap();
    metapb::Store store = StoreMeta(1);
    store.set_git_hash(StoreAnnouncement());
    EXPECT_TRUE(Ask([&](auto done) { cluster_->stores().Put(store, std::move(done)); }).ok());
    sim_.RunFor(seconds(2));
    sync_.set_store_id(1);
    sync_.set_authenticates(true);
  }

  // It has the raw keys that begin with its name.
  static Grant Tenant(const std::string& name, uint64_t quota_bytes = 0) {
    Grant grant;
    grant.set_name(name);
    grant.add_raw_prefixes(name);
    grant.set_quota_bytes(quota_bytes);
    return grant;
  }
  absl::Status Change(const AccessChange& change, const std::string& caller = "member") {
    return AskFor<AccessChange>(
               [&](auto done) { cluster_->access().Change(change, caller, std::move(done)); })
        .status();
  }
  absl::Status Put(const Grant& grant) { return Change({.grants = {{grant.name(), grant}}}); }
  AccessStatus Access() { return cluster_->tenants().Status(); }

  // The store calls once, and applies the answer.
  absl::StatusOr<replicapb::TenantSyncResponse> Sync() {
    auto response = AskFor<replicapb::TenantSyncResponse>(
        [&](auto done) { cluster_->tenants().Sync(sync_, std::move(done)); });
    if (!response.ok()) return response;
    if (response->has_table()) sync_.set_table_version(response->table_version());
    if (response->has_restrictions()) restrictions_ = response->restrictions();
    sync_.set_restrictions_digest(response->restrictions_digest());
    return response;
  }
  void SyncFor(int whole_seconds) {
    for (int i = 0; i < whole_seconds; ++i) {
      sim_.RunFor(seconds(1));
      ASSERT_TRUE(Sync().ok());
    }
  }

  void ReportRange(uint64_t id, const std::string& start, const std::string& end,
                   uint64_t bytes = 1) {
    pdpb::RegionHeartbeatRequest r = HeartbeatOf(id, 0);
    r.mutable_region()->set_start_key(start);
    r.mutable_region()->set_end_key(end);
    r.mutable_region()->mutable_peers()->DeleteSubrange(1, 2);
    r.set_approximate_size(bytes);
    ASSERT_EQ(Deliver(r), "");
  }
  void Commit(meta::Op op) {
    meta_.Commit({.then = {std::move(op)}}, [](const absl::StatusOr<meta::TxnResult>&) {});
  }

  replicapb::TenantSyncRequest sync_;
  replicapb::Restrictions restrictions_;  // As the store has them.
};

}  // namespace tikv::pd::cluster_testing
