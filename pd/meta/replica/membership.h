// Membership changes: their form in the log, and when the leader accepts one.
#pragma once

#include <string>
#include <string_view>

#include "pd/meta/replica/context.h"

namespace tikv::pd::meta {

enum class MembershipOp : uint8_t { kAdd = 1, kAddLearner = 2, kPromote = 3, kRemove = 4 };

// A membership change as the log carries it.
struct MembershipEntry {
  uint64_t request_id = 0;
  MembershipOp op = MembershipOp::kAdd;
  etcdserverpb::Member member;
};

std::string EncodeMembership(const MembershipEntry& entry);
absl::StatusOr<MembershipEntry> DecodeMembership(std::string_view bytes);

// OK, or etcd's error for a change that is malformed, premature or would cost the quorum.
// REQUIRES: `node` leads.
absl::Status CheckMembership(const raft::RawNode& node, const StateMachine& machine,
                             MembershipOp op, const etcdserverpb::Member& member);

}  // namespace tikv::pd::meta
