#include "pd/meta/store/client_requests.h"

#include <gtest/gtest.h>

#include "lib/base/cluster_format.h"
#include "pd/meta/testing/members.h"

namespace tikv::pd::meta {
namespace {

class ClientRequestsTest : public MembersTest {
 protected:
  static constexpr int64_t kLease = 7;
  static constexpr int kKeys = 12'000;  // More than one command deletes.

  // The keys are stored under the format of release 0.2.0.
  void Fill(int64_t ttl_seconds) {
    leader_ = Elect();
    sim_.RunFor(std::chrono::seconds(2));
    etcdserverpb::LeaseGrantRequest grant;
    grant.set_id(kLease);
    grant.set_ttl(ttl_seconds);
    ASSERT_TRUE(Change(CommandType::kLeaseGrant, grant).ok());
    Txn txn{.leader_term = leader_->store->leader_term()};
    for (int i = 0; i < kKeys; ++i)
      txn.then.push_back(Op::Put(fmt::format("k/{:05}", i), "v", kLease));
    ASSERT_TRUE(Commit(std::move(txn)).ok());
  }
  void RaiseFormat() {
    const std::string key = KeyRoot(leader_->store->cluster_id()) + kClusterFormatRecord;
    ASSERT_TRUE(Commit({.then = {Op::Put(key, std::to_string(kWorkLimitFormat))}}).ok());
    sim_.RunFor(std::chrono::milliseconds(500));
  }

  template <class Result, class Start>
  absl::StatusOr<Result> Await(Start start) {
    std::optional<absl::StatusOr<Result>> answer;
    start([&](absl::StatusOr<Result> result) { answer = std::move(result); });
    CHECK(sim_.RunUntil([&] { return answer.has_value(); }, std::chrono::seconds(20)));
    return *std::move(answer);
  }
  absl::StatusOr<Response> Change(CommandType type, const google::protobuf::MessageLite& request) {
    return Await<Response>(
        [&](auto done) { Other(leader_)->store->requests().Change({"app"}, type, request, done); });
  }
  absl::StatusOr<TxnResult> Commit(Txn txn) {
    return Await<TxnResult>([&](auto done) { leader_->store->Commit(std::move(txn), done); });
  }
  static etcdserverpb::LeaseRevokeRequest Revocation() {
    etcdserverpb::LeaseRevokeRequest request;
    request.set_id(kLease);
    return request;
  }
  static int64_t KeysOn(Node* node) {
    return node->store->RangeLocal(KeySelector::Prefix("k/"), {.limit = 1})->count;
  }
  void ExpectAllGone() {
    sim_.RunFor(std::chrono::seconds(1));
    for (const auto& [id, node] : nodes_) {
      EXPECT_EQ(KeysOn(node.get()), 0) << id;
      EXPECT_EQ(node->store->revision(), leader_->store->revision()) << id;
    }
  }

  Node* leader_ = nullptr;
};

TEST_F(ClientRequestsTest, ALargeLeaseIsRevokedInParts) {
  Fill(3600);
  RaiseFormat();
  const int64_t before = leader_->store->revision();
  ASSERT_TRUE(Change(CommandType::kLeaseRevoke, Revocation()).ok());
  ExpectAllGone();
  EXPECT_GT(leader_->store->revision(), before + 1);
  EXPECT_TRUE(leader_->store->machine().leases().empty());
}

TEST_F(ClientRequestsTest, ALargeLeaseExpiresInParts) {
  Fill(5);
  RaiseFormat();
  const int64_t before = leader_->store->revision();
  sim_.RunFor(std::chrono::seconds(6));
  ExpectAllGone();
  EXPECT_GT(leader_->store->revision(), before + 1);
}

TEST_F(ClientRequestsTest, TheNextLeaderFinishesARevocation) {
  Fill(3600);
  Node* old = leader_;
  const auto part = Await<Response>([&](auto done) {
    old->store->replica().Submit(CommandType::kLeaseRevoke, Revocation(), 0, done, nullptr,
                                 WorkLimit::kLarge);
  });
  ASSERT_TRUE(part.ok() && std::holds_alternative<Unfinished>(*part));
  old->machine.Pause();
  leader_ = Elect();
  EXPECT_EQ(Commit({.then = {Op::Put("k/late", "v", kLease)}}).status(), ErrLeaseNotFound());
  old->machine.Resume();
  sim_.RunFor(std::chrono::seconds(3));
  ExpectAllGone();
}

TEST_F(ClientRequestsTest, ALargeDeletionGoesInPartsUnlessItMustBeAtomic) {
  Fill(3600);
  RaiseFormat();
  const Op all = Op::DeleteRange(KeySelector::Prefix("k/"));
  EXPECT_EQ(Commit({.then = {Op::Put("other", "v"), all}}).status(), ErrTooMuchWork());
  EXPECT_EQ(Value(leader_, "other"), "");
  EXPECT_EQ(KeysOn(leader_), kKeys);

  const int64_t before = leader_->store->revision();
  const auto some = Commit({.then = {Op::Put("other", "v"), Op::DeleteRange({"k/", "k/01000"})}});
  ASSERT_TRUE(some.ok());
  EXPECT_EQ(some->revision, before + 1);
  const auto rest = Commit({.then = {all}});
  ASSERT_TRUE(rest.ok());
  EXPECT_EQ(rest->deleted, kKeys - 1000);
  EXPECT_EQ(rest->revision, before + 3);
  ExpectAllGone();
}

// Members of release 0.2.0 would not understand a limit.
TEST_F(ClientRequestsTest, CommandsHaveNoLimitUnderAnOlderFormat) {
  Fill(3600);
  const int64_t before = leader_->store->revision();
  ASSERT_TRUE(Change(CommandType::kLeaseRevoke, Revocation()).ok());
  ExpectAllGone();
  EXPECT_EQ(leader_->store->revision(), before + 1);
}

TEST_F(ClientRequestsTest, ALargeReadLeavesTheCallersThread) {
  Fill(3600);
  int64_t count = 0;
  const auto note = [&](absl::StatusOr<RangeResult> result) { count = result->count; };
  leader_->store->Range(KeySelector::Prefix("k/0000"), {}, note);
  EXPECT_EQ(count, 10);
  leader_->store->Range(KeySelector::Prefix("k/"), {}, note);
  EXPECT_EQ(count, 10);
  sim_.RunFor(std::chrono::seconds(1));
  EXPECT_EQ(count, kKeys);
}

TEST_F(ClientRequestsTest, ATenantsFloodWaitsBehindOthers) {
  leader_ = Elect();
  size_t flooded = 0;
  for (int i = 0; i < 1000; ++i) {
    leader_->store->requests().Change(
        {"flood"}, CommandType::kPut, Put("k", "v"),
        [&](const absl::StatusOr<Response>& r) { flooded += r.ok(); });
  }
  size_t ahead = SIZE_MAX;
  leader_->store->Commit(
      {.then = {Op::Put("bound", "v")}, .leader_term = leader_->store->leader_term()},
      [&](const absl::StatusOr<TxnResult>&) { ahead = flooded; });
  ASSERT_TRUE(sim_.RunUntil([&] { return flooded == 1000; }, std::chrono::seconds(20)));
  EXPECT_LE(ahead, ClientRequests::kMaxTenantChanges);
}

}  // namespace
}  // namespace tikv::pd::meta
