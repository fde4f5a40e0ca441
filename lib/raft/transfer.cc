// Handing leadership over.
#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/probe.h"
#include "lib/raft/raft.h"
#include "lib/raft/text.h"

namespace tikv::raft {
namespace {

constexpr int kPatience = 3;  // Election time-outs.

}  // namespace

void Raft::TransferLeader(uint64_t to) {
  if (lead() != nullptr) {
    OnTransferRequest(to);
    return;
  }
  if (role() != Role::kFollower) return;
  if (leader_ == 0) {
    RAFT_TELL(config_.log, kInfo, "{} no leader at term {}; dropping leader transfer msg", id(),
              term_);
    return;
  }
  eraftpb::Message m = To(leader_, eraftpb::MsgTransferLeader);
  m.set_from(to);  // names the target, not the sender
  Send(std::move(m));
}

void Raft::OnTransferRequest(uint64_t to) {
  Leadership& l = *lead();
  Progress* peer = l.peers.Find(to);
  if (peer == nullptr || peer->learner) {
    RAFT_TELL(config_.log, kDebug, "{} is no voter. Ignored transferring leadership", to);
    return;
  }
  if (l.transferee == to) {
    RAFT_TELL(config_.log, kInfo,
              "{} [term {}] transfer leadership to {} is in progress, ignores request to same "
              "node {}",
              id(), term_, to, to);
    return;
  }
  if (l.transferee != 0) {
    RAFT_TELL(config_.log, kInfo, "{} [term {}] abort previous transferring leadership to {}", id(),
              term_, l.transferee);
    l.transferee = 0;
  }
  if (to == id()) return;
  RAFT_TELL(config_.log, kInfo, "{} [term {}] starts to transfer leadership to {}", id(), term_,
            to);
  election_elapsed_ = 0;  // the transfer has one election time-out from here
  l.transferee = to;
  if (peer->match == log_.last_index()) {
    SendTimeoutNow(to);
    RAFT_TELL(config_.log, kInfo,
              "{} sends MsgTimeoutNow to {} immediately as {} already has up-to-date log", id(), to,
              to);
  } else {
    SendAppend(*peer, /*if_empty=*/true);
  }
}

void Raft::HandOver() {
  const Progress* best = nullptr;
  for (const Progress& peer : lead()->peers.all()) {
    if (peer.id == id() || peer.learner || !peer.recent_active || peer.withheld()) continue;
    if (best == nullptr || peer.match > best->match) best = &peer;
  }
  if (best != nullptr) OnTransferRequest(best->id);
}

void Raft::MaybeFinishTransfer(const Progress& peer) {
  if (peer.id != lead()->transferee || peer.match != log_.last_index()) return;
  RAFT_TELL(config_.log, kInfo, "{} sent MsgTimeoutNow to {} after received MsgAppResp", id(),
            peer.id);
  SendTimeoutNow(peer.id);
}

void Raft::SendTimeoutNow(uint64_t to) {
  Leadership& l = *lead();
  ForgetVoidOrders();
  std::erase_if(l.campaign_orders, [&](const CampaignOrder& o) { return o.to == to; });
  l.campaign_orders.push_back({.to = to, .round = l.round});
  eraftpb::Message m = To(to, eraftpb::MsgTimeoutNow);
  m.set_context(EncodeRound(l.round, 0));
  Send(std::move(m));
}

bool Raft::IsVoid(const CampaignOrder& order) const {
  // The target ignores an order that is older than the newest heartbeat it answered.
  const Progress* target = leadership()->peers.Find(order.to);
  return target != nullptr ? target->acked_round > order.round : !MayWin(order);
}

bool Raft::MayWin(const CampaignOrder& order) const {
  return order.beyond == 0 || log_.committed() <= order.beyond;
}

bool Raft::MayObey(const Progress& peer) const {
  return std::ranges::any_of(leadership()->campaign_orders, [&](const CampaignOrder& o) {
    return o.to == peer.id && o.beyond != 0 && !IsVoid(o);
  });
}

void Raft::ForgetVoidOrders() {
  std::erase_if(lead()->campaign_orders, [&](const CampaignOrder& o) { return IsVoid(o); });
}

// Who is dead or was removed answers no more.  It may come back, or not know yet that it was
// removed, and win with the votes of those who have no more entries than it: so the lease waits for
// an entry that only the others get.
void Raft::OutliveOrders() {
  bool waits = false;
  for (CampaignOrder& order : lead()->campaign_orders) {
    // A member that only pauses shall win when it returns, not depose this leader for nothing.
    const bool awaited = members_.Has(order.to) && order.timeouts < kPatience;
    if (order.beyond != 0 || awaited || IsVoid(order)) continue;
    order.beyond = log_.last_index();
    waits = true;
  }
  if (waits) CHECK(AppendEntries(std::vector<eraftpb::Entry>(1))) << "an empty entry was refused";
}

void Raft::OnTimeoutNow(const eraftpb::Message& m) {
  if (role() != Role::kFollower) return;
  // An order that was overtaken by a later heartbeat of the same leader is void: the leader has
  // given the transfer up and may hold a lease again (LeaseStamp).
  const auto order = DecodeRound(m.context());
  const bool unsure = seen_round_ == 0 && term_ == forgotten_term_;
  if (order.has_value() && (order->round < seen_round_ || unsure)) {
    PROBE("raft: an old order to campaign");
    RAFT_TELL(config_.log, kInfo, "{} [term {}] ignored an old MsgTimeoutNow from {}", id(), term_,
              m.from());
    return;
  }
  RAFT_TELL(config_.log, kInfo,
            "{} [term {}] received MsgTimeoutNow from {} and starts an election to get "
            "leadership.",
            id(), term_, m.from());
  // No pre-vote: the leader is known to be willing.
  Hup(CampaignKind::kTransfer);
}

}  // namespace tikv::raft
