#include "pd/meta/replica/leader_role.h"

#include <gtest/gtest.h>

#include "pd/meta/errors.h"
#include "pd/meta/testing/members.h"

namespace tikv::pd::meta {
namespace {

class LeaderRoleTest : public MembersTest {
 protected:
  LeaderRoleTest() { sim_.RunFor(std::chrono::seconds(5)); }
  absl::Status Change(Node* at, MembershipOp op, uint64_t id) {
    etcdserverpb::Member member;
    member.set_id(id);
    absl::Status answer = absl::UnknownError("no answer");
    at->store->replica().ChangeMembership(op, member, [&](absl::Status s) { answer = s; });
    sim_.RunFor(std::chrono::milliseconds(300));
    return answer;
  }
};

TEST_F(LeaderRoleTest, ChecksMembershipChanges) {
  Node* leader = Elect();
  Node* follower = Other(leader);
  EXPECT_EQ(Change(follower, MembershipOp::kAdd, 1), ErrMemberExist());
  EXPECT_EQ(Change(follower, MembershipOp::kRemove, 4), ErrMemberNotFound());
  EXPECT_EQ(Change(follower, MembershipOp::kPromote, 1), ErrMemberNotLearner());
  EXPECT_EQ(Change(follower, MembershipOp::kAdd, 4), absl::OkStatus());
  EXPECT_EQ(Change(follower, MembershipOp::kPromote, 4), ErrLearnerNotReady());
  follower->machine.Pause();
  sim_.RunFor(std::chrono::seconds(3));
  EXPECT_EQ(Change(leader, MembershipOp::kRemove, leader->store->replica().member_id()),
            ErrUnhealthy());
}

TEST_F(LeaderRoleTest, HandsOverBeforeItIsRemoved) {
  Node* leader = Elect();
  const uint64_t id = leader->store->replica().member_id();
  EXPECT_EQ(Change(leader, MembershipOp::kRemove, id), absl::OkStatus());
  EXPECT_FALSE(leader->store->IsLeader());
  const Replica& other = Other(leader)->store->replica();
  EXPECT_TRUE(other.directory().WasRemoved(id));
  EXPECT_NE(other.view().leader, 0u);
  EXPECT_NE(other.view().leader, id);
}

TEST_F(LeaderRoleTest, RevokesALeaseThatIsNotRenewed) {
  Replica& follower = Other(Elect())->store->replica();
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_id(5);
  grant.set_ttl(3);
  follower.Submit(CommandType::kLeaseGrant, grant, 0, [](absl::StatusOr<Response>) {});
  absl::StatusOr<int64_t> ttl;
  for (const int pause_s : {2, 2, 4}) {
    sim_.RunFor(std::chrono::seconds(pause_s));
    follower.AskLease(CallMethod::kRenewLease, 5, [&](absl::StatusOr<int64_t> t) { ttl = t; });
    sim_.RunReady();
    EXPECT_EQ(ttl.status(), pause_s < 3 ? absl::OkStatus() : ErrLeaseNotFound());
  }
  EXPECT_FALSE(Elect()->store->machine().HasLease(5));
}

}  // namespace
}  // namespace tikv::pd::meta
