#include "pd/service/guard/table_follower.h"

#include <gtest/gtest.h>

#include "pd/meta/replica/snapshot_file.h"
#include "pd/meta/testing/members.h"

namespace tikv::pd::guard {
namespace {

// Watches a member that does not lead.
class TableFollowerTest : public meta::MembersTest {
 protected:
  TableFollowerTest() : MembersTest({.keep_entries = 2}) { follower_.Start(); }

  static std::string Head(uint64_t version,
                          protocol::AccessTable::Mode mode = protocol::AccessTable::ENFORCE) {
    protocol::AccessTable head;
    head.set_version(version);
    head.set_mode(mode);
    return head.SerializeAsString();
  }
  static std::string GrantRecord() {
    protocol::Grant grant;
    grant.set_name("a");
    return grant.SerializeAsString();
  }
  void Write(const std::string& record, std::string value) {
    const std::string key = meta::KeyRoot(leader_->store->cluster_id()) + "raft/access/" + record;
    leader_->store->Commit({.then = {meta::Op::Put(key, std::move(value))}},
                           [](const auto& result) { EXPECT_TRUE(result.ok()); });
    Pass(1);
  }
  void Pass(int seconds) { sim_.RunFor(std::chrono::seconds(seconds)); }
  void CutOff() { network_.receivers.erase(node_->store->replica().member_id()); }
  void Reconnect() {
    network_.receivers[node_->store->replica().member_id()] = &node_->store->replica();
  }
  bool Admits(std::string_view name, access::Audience audience = access::Audience::kOwner) const {
    return follower_.Admit(name, audience).ok();
  }
  access::Caller Tenant() const { return authorizer_.Identify(request_); }

  meta::Node* const leader_ = Elect();
  meta::Node* const node_ = Other(leader_);
  const http::Request request_{.certificate_name = "a"};
  access::Authorizer authorizer_{{"member"}, node_->machine.clock(), {}};
  const Host host_{.clock = node_->machine.clock(),
                   .authorizer = &authorizer_,
                   .member_names = {"member"},
                   .authenticates = true};
  TableFollower follower_{&host_, node_->store.get(), node_->strand.get()};
};

TEST_F(TableFollowerTest, IsClosedUntilItHasCaughtUp) {
  EXPECT_FALSE(Admits("a"));
  EXPECT_TRUE(Admits("a", access::Audience::kAnyone));
  EXPECT_TRUE(Admits("member"));
  Pass(1);
  EXPECT_TRUE(Admits("a"));
  CutOff();
  Pass(10);
  EXPECT_TRUE(Admits("a")) << "access control is off";
}

TEST_F(TableFollowerTest, ClosesWhenItCouldMissARevocation) {
  Write("head", Head(2));
  EXPECT_TRUE(Admits("a"));
  CutOff();
  Pass(6);
  EXPECT_FALSE(Admits("a"));
  EXPECT_TRUE(Admits("a", access::Audience::kMonitor));
  Reconnect();
  Pass(5);
  EXPECT_TRUE(Admits("a"));
}

TEST_F(TableFollowerTest, IsClosedWhileItAwaitsAStoresCopy) {
  Write("head", Head(1, protocol::AccessTable::LOG));
  EXPECT_FALSE(Admits("a", access::Audience::kMonitor));
  EXPECT_TRUE(Admits("member"));
  Write("head", Head(2));
  EXPECT_TRUE(Admits("a"));
}

TEST_F(TableFollowerTest, DamagedRecordsGrantNothing) {
  for (const char* record : {"head", "grants/a"}) {
    for (const char* damage : {"", "\xff"}) {
      Write("head", Head(2));
      Write("grants/a", GrantRecord());
      EXPECT_NE(Tenant().rights, nullptr);
      Write(record, damage);
      EXPECT_TRUE(Tenant().enforced());
      EXPECT_EQ(Tenant().rights, nullptr);
    }
  }
}

TEST_F(TableFollowerTest, TheTableAndLeaseOwnersArriveInASnapshot) {
  CutOff();
  etcdserverpb::LeaseGrantRequest lease;
  lease.set_id(7);
  lease.set_ttl(1'000);
  meta::SetLeaseOwner(&lease, "forged");
  meta::SetLeaseOwner(&lease, "a");
  leader_->store->replica().Submit(meta::CommandType::kLeaseGrant, lease, 0, [](const auto&) {});
  for (int i = 0; i < 10; ++i) Write("head", Head(2));
  int snapshots = 0;
  network_.on_snapshot = [&](const eraftpb::Message& message, auto state) {
    std::string chunks;
    for (meta::ChunkReader reader(std::move(state)); !reader.done();) chunks += *reader.Next();
    ASSERT_TRUE(WriteFileAtomic(&node_->fs, "/pd/received", chunks).ok());
    node_->store->replica().OnSnapshot(message, "/pd/received");
    ++snapshots;
  };
  EXPECT_FALSE(Tenant().enforced());
  Reconnect();
  Pass(3);
  EXPECT_GT(snapshots, 0);
  EXPECT_TRUE(Tenant().enforced());
  EXPECT_EQ(node_->store->machine().lease_owners().Find(7), "a");
  EXPECT_EQ(node_->store->machine().lease_owners().Count("a"), 1U);
}

}  // namespace
}  // namespace tikv::pd::guard
