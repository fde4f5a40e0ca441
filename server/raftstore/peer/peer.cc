#include "server/raftstore/peer/peer.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "server/raftstore/peer/read_context.h"

namespace tikv::server {
namespace {

log::Level LogLevelOf(raft::EventLog::Level level) {
  constexpr log::Level kLevels[] = {log::Level::kDebug, log::Level::kInfo, log::Level::kWarn,
                                    log::Level::kError};
  return kLevels[static_cast<size_t>(level)];
}

}  // namespace

Peer::Peer(const PeerContext* context, PeerId id, Applier applier)
    : context_(*context),
      id_(id),
      phase_(applier.region().peers_size() > 0 ? PeerPhase::kNormal : PeerPhase::kUninitialized),
      applier_(std::move(applier)),
      storage_(context->log, region().id(), ConfStateOf(region()), apply_state().applied),
      reads_(id.value, context->random->Next()) {
  CHECK_EQ(initialized(), apply_state().applied > 0) << "region " << region_id().value;
}

Peer::~Peer() { Retire(); }

absl::StatusOr<std::unique_ptr<Peer>> Peer::Create(const PeerContext* context, PeerId id,
                                                   Applier applier, bool restarted,
                                                   MonotonicTime now) {
  const ApplyState state = applier.state();
  std::unique_ptr<Peer> peer(new Peer(context, id, std::move(applier)));
  raft::Config config;
  config.id = id.value;
  config.applied = state.applied;
  config.restarted = restarted;
  config.election_tick = context->config->election_ticks;
  config.heartbeat_tick = context->config->heartbeat_ticks;
  config.lazy_commit = true;
  config.announce_when_applied = true;
  config.max_uncommitted_size = context->config->max_uncommitted_bytes;
  config.max_committed_size_per_ready = context->config->apply_batch_bytes;
  config.commit_limit = peer.get();
  config.log = peer.get();
  config.observer = context->observer;
  config.group = peer->region_id().value;
  ASSIGN_OR_RETURN(peer->node_, raft::RawNode::Create(config, &peer->storage_, context->random));
  if (state.applied > 0) {
    ASSIGN_OR_RETURN(const uint64_t term, peer->storage_.Term(state.applied));
    peer->applier_.set_applied_term(term);
  }
  peer->leader_seen_ = now;
  peer->RestartViews();
  peer->node_->SetStamp(static_cast<uint64_t>(now.nanos));
  return peer;
}

bool Peer::Enabled(Level level) const { return context_.events->Enabled(LogLevelOf(level)); }

void Peer::Write(Level level, const std::string& text) {
  // Routine here, where several writes of a log are in flight.
  if (text.ends_with("missing from unstable log; ignoring")) level = Level::kDebug;
  context_.events->Write(LogLevelOf(level), region_id(), id_, text);
}

const metapb::Peer* Peer::Leader() const {
  return node_->leader() == 0 ? nullptr : FindKnownPeer(node_->leader());
}

const metapb::Peer* Peer::FindKnownPeer(uint64_t id) const {
  if (const metapb::Peer* member = FindPeerById(region(), id)) return member;
  const auto it = std::ranges::find(outsiders_, id, &metapb::Peer::id);
  return it != outsiders_.end() ? &*it : nullptr;
}

void Peer::RememberOutsider(const metapb::Peer& peer) {
  constexpr size_t kMaxOutsiders = 16;
  std::erase_if(outsiders_, [&](const metapb::Peer& known) { return known.id() == peer.id(); });
  if (outsiders_.size() == kMaxOutsiders) outsiders_.erase(outsiders_.begin());
  outsiders_.push_back(peer);
}

metapb::Peer Peer::Self() const {
  if (const metapb::Peer* peer = FindPeerById(region(), id_.value)) return *peer;
  metapb::Peer self;
  self.set_id(id_.value);
  self.set_store_id(context_.store.value);
  return self;
}

RequestHeader Peer::OwnHeader() const {
  return {.region = region_id(),
          .peer = id_,
          .store = context_.store,
          .conf_ver = region().region_epoch().conf_ver(),
          .version = region().region_epoch().version()};
}

ReplicaState Peer::State() const {
  return {.store = context_.store,
          .peer = id_,
          .region = &region(),
          .initialized = initialized(),
          .applying_snapshot = installing(),
          .leads = IsLeader(),
          .leader = Leader(),
          .term = node_->term()};
}

RegionError Peer::EpochNotMatch(uint64_t known_version) const {
  return RegionError::EpochNotMatch(
      fmt::format("region {} has version {}, but the request has {}", region().id(),
                  region().region_epoch().version(), known_version),
      context_.regions->Around(region(), known_version));
}

void Peer::Step(const metapb::Peer& from, eraftpb::Message message, MonotonicTime now) {
  CHECK(!stopped());
  if (FindPeerById(region(), from.id()) == nullptr) {
    RememberOutsider(from);
  } else if (IsLeader()) {
    NoteAlive(from.id(), now);
  }
  ReadStatus(&message);
  // The sender has lost entries: PD should learn now that it is pending.
  if (message.msg_type() == eraftpb::MsgHeartbeatResponse && message.reject() && IsLeader()) {
    RequestHeartbeat();
  }
  if (message.msg_type() == eraftpb::MsgTimeoutNow && node_->applied() < node_->commit()) {
    campaign_order_ = std::make_unique<eraftpb::Message>(message);
  }
  if (message.msg_type() == eraftpb::MsgReadIndexResp) CheckFenced(&message);
  // Messages that do not fit (a peer that is not ours, a stale answer) are as good as lost.
  node_->Step(std::move(message)).IgnoreError();
  if (node_->leader() == from.id()) leader_seen_ = now;
  if (held_change_ != nullptr) AdvanceHeldChange(now);
}

// Restores the context that was sent.  A leader of an older release knows no fences, so
// transactional reads must go to it instead.
void Peer::CheckFenced(eraftpb::Message* answer) {
  if (answer->entries_size() != 1) return;
  std::optional<ReadContext> context = ReadContext::Decode(answer->entries(0).data());
  if (!context.has_value() || !context->fence.has_value()) return;
  if (std::exchange(context->fenced, false)) {
    return answer->mutable_entries(0)->set_data(context->Encode());
  }
  reads_.FailIf([this](const RequestHeader& header) {
    return header.fence == nullptr ? RegionError() : LeadershipLost();
  });
}

void Peer::Tick(MonotonicTime now) {
  CHECK(!asleep());
  if (stopped()) return;
  node_->SetStamp(static_cast<uint64_t>(now.nanos));
  // An election needs the disk.  On one slower than the time-out, each would abort the last.
  if (IsLeader() || (!persisting() && now >= context_.timers_start)) node_->Tick();
  if (IsLeader()) {
    leader_seen_ = now;
    constexpr Duration kLagPeriod = std::chrono::seconds(1);
    // Members report with their answers to heartbeats.
    members_.Tick(node_->applied(),
                  std::max(2 * context_.config->heartbeat_ticks + 1,
                           static_cast<int>(kLagPeriod / context_.config->tick_interval)));
  }
  TickUndecidedProposals();
  TickDeferredTransfer();
  if (held_change_ != nullptr) AdvanceHeldChange(now);
  if (!reads_.empty()) TickReads(now);
  RefreshLease();
}

void Peer::TickReads(MonotonicTime now) {
  if (!IsLeader() && IsBehind()) {
    return reads_.FailIf([this](const RequestHeader&) { return TooFarBehind(); });
  }
  reads_.FailIf([now](const RequestHeader& header) {
    return now < header.deadline ? RegionError()
                                 : RegionError::ServerIsBusy("deadline is exceeded");
  });
  const Duration patience =
      context_.config->tick_interval * context_.config->read_index_retry_ticks;
  for (std::string& context : reads_.Overdue(now - patience, now)) {
    node_->ReadIndex(std::move(context));
  }
}

// A former leader normally learns the outcome from its successor within one election.  One that is
// cut off never does, and must not keep its clients and their latches waiting.
void Peer::TickUndecidedProposals() {
  undecided_ticks_ = IsLeader() || proposals_.empty() ? 0 : undecided_ticks_ + 1;
  if (undecided_ticks_ > 2 * context_.config->election_ticks) proposals_.AbandonAll();
}

bool Peer::MayHandOver(int waited_ticks) const {
  const HandoverCheck* check = context_.handover_check;
  if (!*check || waited_ticks >= context_.config->election_ticks / 2) return true;
  return (*check)(*NewRange());
}

void Peer::TickDeferredTransfer() {
  if (deferred_transfer_ != PeerId()) {
    ++deferred_ticks_;
    TransferLeader(std::exchange(deferred_transfer_, PeerId())).IgnoreError();
  }
  if (deferred_transfer_ == PeerId()) deferred_ticks_ = 0;
}

absl::Status Peer::TransferLeader(PeerId to) {
  if (!IsLeader()) return FailedPrecondition("peer {} is not leader", id_.value);
  CHECK(!asleep());
  if (to == id_) return absl::OkStatus();
  const raft::Status status = node_->GetStatus();
  for (const raft::PeerStatus& peer : status.peers) {
    if (peer.id != to.value) continue;
    if (peer.learner) return FailedPrecondition("peer {} is a learner", to.value);
    if (peer.state == raft::ReplicationState::kSnapshot || Lags(peer.id) ||
        peer.match + context_.config->max_transfer_lag < status.last_index) {
      return FailedPrecondition("peer {} is too far behind", to.value);
    }
    deferred_transfer_ = MayHandOver(deferred_ticks_) ? PeerId() : to;
    if (deferred_transfer_ == to) return absl::OkStatus();
    node_->TransferLeader(to.value);
    transfer_to_ = to.value;
    context_.metrics->CountAdmin("transfer_leader", "all");
    RefreshLease();  // Ends it: from now on the other one may lead any moment.
    return absl::OkStatus();
  }
  return NotFound("region {} has no peer {}", region().id(), to.value);
}

bool Peer::IsIdle() const {
  const bool waits = !writes_.empty() || !proposals_.empty() || !reads_.empty() || persisting() ||
                     applying() || deferred_transfer_ != PeerId() || held_change_ != nullptr ||
                     merge() != nullptr;
  if (waits || !initialized() || installing() || node_->applied() != node_->last_index()) {
    return false;
  }
  // A leader without a lease is not established yet, or is handing over.
  if (IsLeader()) return node_->LeaseStamp() != 0 && !InJointState(region());
  return node_->role() == raft::Role::kFollower;
}

void Peer::Sleep() {
  CHECK(phase_ == PeerPhase::kNormal && merge() == nullptr);
  phase_ = PeerPhase::kAsleep;
  if (IsLeader()) members_.Expect(node_->applied());  // Those that agreed have applied it all.
  storage_.DropSnapshot();
}

void Peer::Wake(MonotonicTime now, MonotonicTime leader_alive) {
  CHECK(asleep());
  phase_ = PeerPhase::kNormal;
  // Never more than has passed since the last heartbeat: its answer promised not to vote.
  const Duration silence =
      std::clamp<Duration>(now - std::max({leader_alive, leader_seen_, context_.timers_start}),
                           Duration(0), context_.config->election_timeout());
  node_->Resume(static_cast<int>(silence / context_.config->tick_interval));
  node_->SetStamp(static_cast<uint64_t>(now.nanos));
  if (IsLeader()) leader_seen_ = now;
}

void Peer::Stop() {
  CHECK(phase_ == PeerPhase::kNormal && !apply_in_flight_ && applier_.frozen());
  phase_ = PeerPhase::kStopped;
  storage_.DropSnapshot();
  Retire();
}

void Peer::Retire() {
  FailAll([&] { return RegionError::RegionNotFound(region_id()); });
}

void Peer::FailAll(absl::FunctionRef<RegionError()> error) {
  EndLease();
  proposals_.AbandonAll();
  std::vector<PendingWrite> writes = std::move(writes_);
  writes_.clear();
  for (PendingWrite& write : writes) std::move(write.done)(WriteResult{error(), 0});
  reads_.FailIf([&](const RequestHeader&) { return error(); });
}

}  // namespace tikv::server
