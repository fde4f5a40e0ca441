#include "pd/meta/replica/leader_role.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "pd/meta/errors.h"
#include "pd/meta/replica/membership.h"

namespace tikv::pd::meta {
namespace {

bool Puts(const etcdserverpb::TxnRequest& txn) {
  auto puts = [](const etcdserverpb::RequestOp& op) {
    return op.has_request_put() || (op.has_request_txn() && Puts(op.request_txn()));
  };
  return std::any_of(txn.success().begin(), txn.success().end(), puts) ||
         std::any_of(txn.failure().begin(), txn.failure().end(), puts);
}

// What only deletes must pass: it is the way out.
bool NeedsSpace(const Command& command) {
  if (command.type == CommandType::kTxn) {
    etcdserverpb::TxnRequest txn;
    return txn.ParseFromArray(command.payload.data(), static_cast<int>(command.payload.size())) &&
           Puts(txn);
  }
  return command.type == CommandType::kPut || command.type == CommandType::kLeaseGrant;
}

}  // namespace

void LeaderRole::Update(bool may_lead) {
  const uint64_t leader = node().leader(), term = node().term();
  view_.term.store(term, std::memory_order_release);
  if (view_.leader.exchange(leader, std::memory_order_acq_rel) != leader) {
    deps_.events->OnLeaderChanged(leader);
  }
  const uint64_t announced = view_.leader_term.load(std::memory_order_relaxed);
  if (announced != 0 && (!node().IsLeader() || announced != term)) StepDown();
  // Every entry of earlier terms lies below the first one of ours.  Applying them pauses while the
  // log cannot be read, and until then this member would serve from old state.
  const bool caught_up =
      node().CommittedInTerm() && deps_.machine->applied_index() == node().commit();
  if (!view_.leading() && node().IsLeader() && caught_up && may_lead) {
    lessor_.Promote(deps_.machine->leases(), deps_.clock->Now(),
                    options_.tick * options_.election_ticks);
    view_.leader_term.store(term, std::memory_order_release);
    PublishLease();
    deps_.events->OnBecomeLeader(term);
  }
  PublishLease();
}

void LeaderRole::StepDown() {
  view_.lease_expiry.store(0, std::memory_order_release);
  lessor_.Demote();
  if (const uint64_t term = view_.leader_term.exchange(0); term != 0) {
    deps_.events->OnLoseLeadership(term);
  }
}

void LeaderRole::PublishLease() {
  view_.lease_expiry.store(view_.leading() ? raft_->LeaseExpiry() : 0, std::memory_order_release);
}

absl::StatusOr<std::string> LeaderRole::Serve(CallMethod method, const std::string& payload) {
  if (!node().IsLeader()) return ErrLeaderChanged();
  switch (method) {
    case CallMethod::kPropose:
      return Propose(payload, /*own=*/false);
    case CallMethod::kMembership:
      return ProposeMembership(payload);
    case CallMethod::kRenewLease:
    case CallMethod::kLeaseRemaining:
      return ServeLease(method, payload);
    case CallMethod::kTransferLeader: {
      uint64_t to, unused;
      if (!DecodeNumbers(payload, &to, &unused)) break;
      RETURN_IF_ERROR(StartTransfer(to));
      return std::string();
    }
  }
  return ErrNotCapable();
}

absl::StatusOr<std::string> LeaderRole::Propose(const std::string& payload, bool own) {
  CHECK(node().IsLeader());
  if (!CanBeApplied(payload)) return ErrNotCapable();
  if (!own && view_.no_space.load(std::memory_order_relaxed)) {
    ASSIGN_OR_RETURN(Command command, DecodeCommand(payload));
    if (NeedsSpace(command)) return ErrNoSpace();
  }
  absl::StatusOr<raft::LogPosition> position = node().Propose(payload);
  if (absl::IsResourceExhausted(position.status())) return ErrTooManyRequests();
  if (!position.ok()) return ErrLeaderChanged();
  return EncodeNumbers(position->term, position->index);
}

absl::StatusOr<std::string> LeaderRole::ProposeMembership(const std::string& payload) {
  ASSIGN_OR_RETURN(const MembershipEntry entry, DecodeMembership(payload));
  RETURN_IF_ERROR(CheckMembership(node(), *deps_.machine, entry.op, entry.member));
  eraftpb::ConfChange change;
  change.set_node_id(entry.member.id());
  change.set_context(payload);
  switch (entry.op) {
    case MembershipOp::kAdd:
      // First as a learner, so that a member which never starts cannot cost the majority; made a
      // voter once it has caught up (LearnerToPromote).
    case MembershipOp::kAddLearner:
      change.set_change_type(eraftpb::AddLearnerNode);
      break;
    case MembershipOp::kPromote:
      change.set_change_type(eraftpb::AddNode);
      break;
    case MembershipOp::kRemove:
      change.set_change_type(eraftpb::RemoveNode);
      break;
  }
  absl::StatusOr<raft::LogPosition> position = node().ProposeConfChange(change);
  if (absl::IsFailedPrecondition(position.status())) return ErrUnhealthy();
  if (!position.ok()) return ErrLeaderChanged();
  return EncodeNumbers(position->term, position->index);
}

absl::StatusOr<std::string> LeaderRole::ServeLease(CallMethod method, const std::string& payload) {
  uint64_t number, unused;
  if (!view_.HoldsLease(deps_.clock) || !DecodeNumbers(payload, &number, &unused)) {
    return ErrLeaderChanged();
  }
  CHECK(lessor_.primary());
  const auto id = static_cast<int64_t>(number);
  const MonotonicTime now = deps_.clock->Now();
  const std::optional<int64_t> seconds =
      method == CallMethod::kRenewLease ? lessor_.Renew(id, now) : lessor_.Remaining(id, now);
  if (!seconds) return ErrLeaseNotFound();
  return EncodeNumbers(static_cast<uint64_t>(*seconds));
}

void LeaderRole::Transfer(uint64_t to, Callback<absl::Status> done) {
  constexpr Duration kTransferTimeout = std::chrono::seconds(5);
  CHECK(node().IsLeader());
  if (absl::Status status = StartTransfer(to); !status.ok()) return std::move(done)(status);
  transfers_.push_back({to, std::move(done), deps_.clock->Now() + kTransferTimeout});
}

absl::Status LeaderRole::StartTransfer(uint64_t to) {
  if (to == options_.member_id) return absl::OkStatus();
  for (const raft::PeerStatus& peer : node().GetStatus().peers) {
    if (peer.id != to || peer.learner || !peer.recent_active) continue;
    node().TransferLeader(to);
    return absl::OkStatus();
  }
  return ErrBadLeaderTransferee();
}

void LeaderRole::FinishTransfers() {
  const MonotonicTime now = deps_.clock->Now();
  for (PendingTransfer& transfer : std::exchange(transfers_, {})) {
    if (node().leader() == transfer.to) {
      std::move(transfer.done)(absl::OkStatus());
    } else if (transfer.deadline <= now) {
      std::move(transfer.done)(ErrTimeout());
    } else {
      transfers_.push_back(std::move(transfer));
    }
  }
}

uint64_t LeaderRole::BestTransferee() const {
  uint64_t best = 0, match = 0;
  for (const raft::PeerStatus& peer : node().GetStatus().peers) {
    if (peer.id == options_.member_id || peer.learner || !peer.recent_active) continue;
    if (best == 0 || peer.match > match) std::tie(best, match) = std::pair(peer.id, peer.match);
  }
  return best;
}

std::vector<int64_t> LeaderRole::TakeExpiredLeases() {
  constexpr size_t kMaxRevocationsPerTick = 1'000;
  CHECK(lessor_.primary());
  // Without the lease another leader may already be keeping time.
  if (!view_.HoldsLease(deps_.clock)) return {};
  return lessor_.TakeExpired(deps_.clock->Now(), kMaxRevocationsPerTick);
}

const etcdserverpb::Member* LeaderRole::LearnerToPromote() const {
  if (!node().IsLeader()) return nullptr;  // The view may lag.
  const eraftpb::ConfState conf = node().conf_state();
  for (const uint64_t id : conf.learners()) {
    const auto it = deps_.machine->members().find(id);
    if (it == deps_.machine->members().end() || it->second.islearner()) continue;
    if (CheckMembership(node(), *deps_.machine, MembershipOp::kPromote, it->second).ok()) {
      return &it->second;
    }
  }
  return nullptr;
}

bool LeaderRole::ExceedsQuota() const {
  if (view_.no_space.load(std::memory_order_relaxed)) return false;
  const auto size = deps_.engine->Estimate(engine::Cf::kDefault, {}, {});
  return size.ok() && size->bytes > options_.quota_bytes;
}

}  // namespace tikv::pd::meta
