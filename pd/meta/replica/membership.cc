#include "pd/meta/replica/membership.h"

#include <algorithm>

#include "lib/base/bytes.h"
#include "lib/base/check.h"
#include "lib/base/status.h"
#include "pd/meta/errors.h"

namespace tikv::pd::meta {
namespace {

// A follower this close to the end of the log counts as caught up.
constexpr uint64_t kCaughtUpEntries = 100;

absl::Status CheckQuorumWithout(const raft::RawNode& node, uint64_t member) {
  const eraftpb::ConfState conf = node.conf_state();
  const auto& voters = conf.voters();
  if (std::find(voters.begin(), voters.end(), member) == voters.end()) return absl::OkStatus();
  const int left = voters.size() - 1;
  if (left == 0) return ErrNotEnoughStarted();
  int active = member == node.id() ? 0 : 1;
  for (const raft::PeerStatus& peer : node.GetStatus().peers) {
    if (peer.id != member && peer.id != node.id() && !peer.learner && peer.recent_active) {
      ++active;
    }
  }
  return active > left / 2 ? absl::OkStatus() : ErrUnhealthy();
}

}  // namespace

std::string EncodeMembership(const MembershipEntry& entry) {
  std::string out;
  PutBig64(&out, entry.request_id);
  out.push_back(static_cast<char>(entry.op));
  entry.member.AppendPartialToString(&out);
  return out;
}

absl::StatusOr<MembershipEntry> DecodeMembership(std::string_view bytes) {
  MembershipEntry entry;
  if (bytes.size() < 9 ||
      !entry.member.ParseFromArray(bytes.data() + 9, static_cast<int>(bytes.size()) - 9)) {
    return DataLoss("cannot parse a membership change");
  }
  entry.request_id = GetBig64(bytes);
  entry.op = static_cast<MembershipOp>(bytes[8]);
  return entry;
}

absl::Status CheckMembership(const raft::RawNode& node, const StateMachine& machine,
                             MembershipOp op, const etcdserverpb::Member& member) {
  CHECK(node.IsLeader());
  const bool known_op = op >= MembershipOp::kAdd && op <= MembershipOp::kRemove;
  if (!known_op || member.id() == 0) return ErrNotCapable();
  if (node.HasPendingConfChange()) return ErrUnhealthy();
  const auto& members = machine.members();
  auto known = members.find(member.id());
  if (op == MembershipOp::kAdd || op == MembershipOp::kAddLearner) {
    if (known != members.end() || machine.WasRemoved(member.id())) return ErrMemberExist();
    for (const auto& [id, other] : members) {
      for (const std::string& url : member.peerurls()) {
        const auto& urls = other.peerurls();
        if (std::find(urls.begin(), urls.end(), url) != urls.end()) return ErrPeerUrlExist();
      }
    }
    // Each one more makes every change slower, and seven outlive the loss of three.
    constexpr size_t kMaxMembers = 7;
    return members.size() < kMaxMembers ? absl::OkStatus() : ErrTooManyMembers();
  }
  if (known == members.end()) return ErrMemberNotFound();
  if (op == MembershipOp::kRemove) return CheckQuorumWithout(node, member.id());
  const eraftpb::ConfState conf = node.conf_state();
  const auto& learners = conf.learners();
  if (std::find(learners.begin(), learners.end(), member.id()) == learners.end()) {
    return ErrMemberNotLearner();
  }
  for (const raft::PeerStatus& peer : node.GetStatus().peers) {
    // A new one counts as active; what it has, it has told: in a young cluster nothing is near
    // enough.
    if (peer.id == member.id() && peer.recent_active && peer.match > 0 &&
        peer.match + kCaughtUpEntries >= node.last_index()) {
      return absl::OkStatus();
    }
  }
  return ErrLearnerNotReady();
}

}  // namespace tikv::pd::meta
