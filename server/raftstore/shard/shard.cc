#include "server/raftstore/shard/shard.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "lib/base/memcomparable.h"
#include "lib/base/probe.h"
#include "lib/base/status.h"
#include "protocol/backup.h"
#include "server/codec/keys.h"
#include "server/raftstore/shard/leader_view.h"

namespace tikv::server {
namespace {

raft_cmdpb::AdminRequest ChangePeersRequest(const pdpb::RegionHeartbeatResponse& order) {
  raft_cmdpb::AdminRequest request;
  const auto add = [](const pdpb::ChangePeer& change, raft_cmdpb::ChangePeerRequest* out) {
    out->set_change_type(change.change_type());
    *out->mutable_peer() = change.peer();
  };
  if (order.has_change_peer_v2()) {
    request.set_cmd_type(raft_cmdpb::AdminCmdType::ChangePeerV2);
    request.mutable_change_peer_v2();
    for (const pdpb::ChangePeer& change : order.change_peer_v2().changes()) {
      add(change, request.mutable_change_peer_v2()->add_changes());
    }
  } else {
    request.set_cmd_type(raft_cmdpb::AdminCmdType::ChangePeer);
    add(order.change_peer(), request.mutable_change_peer());
  }
  return request;
}

// With follower reads, client-java sends batch gets and scans to the leader's store, but names a
// follower.  It does not recover from StoreNotMatch, and any replica's answer will do.
bool IsReadForFollower(const Peer* leader, const RequestHeader& header) {
  if (!header.replica_read || leader == nullptr || !leader->IsLeader()) return false;
  const metapb::Peer* named = FindPeerById(leader->region(), header.peer.value);
  return named != nullptr && named->store_id() == header.store.value;
}

// A joint state that nobody leaves blocks every later change: its leader sees to it.
void LeaveJointState(Peer* peer) {
  if (!peer->IsLeader() || !InJointState(peer->region()) || peer->raft().HasPendingConfChange()) {
    return;
  }
  raft_cmdpb::AdminRequest leave;
  leave.set_cmd_type(raft_cmdpb::AdminCmdType::ChangePeerV2);
  leave.mutable_change_peer_v2();
  peer->proposer().ProposePeers(leave);
}

}  // namespace

Shard::Shard(ShardOptions options)
    : context_(std::move(options)), lifecycle_(&context_, &replicas_, [this](Replica* child) {
        for (raft_serverpb::RaftMessage& message : filter_.TakeEarly(child->peer->region())) {
          OnMessage(std::move(message), nullptr, context_.Now());
        }
      }) {}

absl::Status Shard::Load(const Applier& state, MonotonicTime now) {
  const RegionPtr& region = state.shared_region();
  CHECK_EQ(ShardOf(RegionId(region->id()), context_.shards), context_.index);
  const PeerId self(FindPeerOnStore(*region, context_.store.value)->id());
  ASSIGN_OR_RETURN(auto peer, Peer::Create(&context_.peer, self, state, /*restarted=*/true, now));
  context_.regions->Replace(nullptr, {region});
  context_.observer->OnRegion(self, *region);
  const bool alone = region->peers_size() == 1;
  if (alone) peer->Campaign();  // Nobody else votes: no need to wait.
  if (!alone && state.merge() == nullptr && !context_.IsRolledBack(peer->region_id(), self)) {
    hibernation_.AddDormant(std::move(peer), now);
  } else {
    replicas_.Add(std::move(peer));
  }
  return absl::OkStatus();
}

void Shard::OnRestart(MonotonicTime now, Duration last_vote_delay) {
  const Duration delay = context_.config->vote_delay();
  if (last_vote_delay > delay) context_.peer.timers_start = now + (last_vote_delay - delay);
  placement_.OnRestart(now);
  readiness_.OnRestart();
}

void Shard::Doubt(RegionId region) {
  if (Replica* replica = replicas_.Find(region)) stale_.Doubt(replica);
}

Peer* Shard::FindPeer(RegionId region) const {
  const Replica* replica = replicas_.Find(region);
  return replica == nullptr ? nullptr : replica->peer.get();
}

Replica* Shard::FindTarget(const RequestHeader& header, RegionError* error) const {
  if (header.store != context_.store) {
    *error = RegionError::StoreNotMatch(header.store, context_.store);
    return nullptr;
  }
  Replica* replica = replicas_.Find(header.region);
  if (replica != nullptr && !replica->peer->stopped()) return replica;
  // Whoever split the region may be told of the child before its replica has started.
  *error = context_.regions->IsSplitting(header.region)
               ? RegionError::NotLeader(header.region, nullptr)
               : RegionError::RegionNotFound(header.region);
  return nullptr;
}

void Shard::Write(const RequestHeader& header, WriteCommand command, Callback<WriteResult> done) {
  RegionError error;
  Replica* replica = FindTarget(header, &error);
  if (replica == nullptr) return std::move(done)({std::move(error), 0});
  hibernation_.Wake(replica);
  if (replica->peer->IsLeader() && (loop_.LogIsFull() || health_ != PipelineHealth::kRunning)) {
    PROBE("store: refuses a write, since the log or the engine is stalled");
    return std::move(done)({context_.admission->Reject(Overload::kRaftStall), 0});
  }
  replica->peer->proposer().Write(header, std::move(command), std::move(done));
}

void Shard::Read(const RequestHeader& header, MonotonicTime now, Callback<ReadResult> done) {
  if (header.store != context_.store && IsReadForFollower(FindPeer(header.region), header)) {
    RequestHeader own = header;
    own.store = context_.store;
    own.peer = FindPeer(header.region)->id();
    return Read(own, now, std::move(done));
  }
  RegionError error;
  Replica* replica = FindTarget(header, &error);
  if (replica == nullptr) return std::move(done)({std::move(error), {}});
  if (header.closed) return std::move(done)(replica->peer->reads().ReadClosed(header));
  header.for_write ? hibernation_.Wake(replica) : hibernation_.WakeForRead(replica, now);
  replica->peer->reads().Read(header, now, std::move(done));
}

void Shard::SplitRegion(const RequestHeader& header, std::vector<std::string> keys,
                        Callback<SplitResult> done) {
  RegionError error;
  Replica* replica = FindTarget(header, &error);
  if (replica == nullptr) return std::move(done)({std::move(error), {}});
  hibernation_.Wake(replica);
  splitter_.Split(header, std::move(keys), std::move(done));
}

void Shard::SetFlashback(const RequestHeader& header, bool frozen, Callback<WriteResult> done) {
  RegionError error;
  Replica* replica = FindTarget(header, &error);
  if (replica == nullptr) return std::move(done)({std::move(error), 0});
  hibernation_.Wake(replica);
  replica->peer->proposer().SetFlashback(header, frozen, std::move(done));
}

// It belongs to no region, and is no ping.
void Shard::SendToStore(StoreMessage message) {
  raft_serverpb::RaftMessage envelope;
  envelope.mutable_from_peer()->set_store_id(context_.store.value);
  envelope.mutable_to_peer()->set_store_id(message.to.value);
  envelope.set_extra_ctx(std::move(message.bytes));
  context_.output->Send(std::move(envelope));
}

void Shard::OnMessage(raft_serverpb::RaftMessage message, std::shared_ptr<SnapshotFiles> files,
                      MonotonicTime now) {
  if (message.to_peer().store_id() != context_.store.value) return;
  if (Hibernation::IsPing(message)) return hibernation_.OnPing(message, now);
  if (message.region_id() == 0) {
    return context_.pipeline->observers->ForEach([&](RegionObserver* observer) {
      observer->OnStoreMessage(StoreId(message.from_peer().store_id()), message.extra_ctx());
    });
  }
  if (message.to_peer().id() == 0 || message.from_peer().id() == 0) return;
  const RegionId region(message.region_id());
  if (message.is_tombstone()) return filter_.OnTombstone(message);
  if (message.has_extra_msg()) {
    Replica* replica = replicas_.Find(region);
    if (replica != nullptr && replica->peer->id().value == message.to_peer().id() &&
        HearFromMember(*replica->peer, message)) {
      hibernation_.OnExtraMessage(replica, message, now);
      delegation_.OnExtraMessage(replica, message);
      replica_check_.OnExtraMessage(*replica->peer, message);
      merger_.OnExtraMessage(replica, message);
    }
    return;
  }
  // Their answers would pile up behind the log writer, or their entries in front of the engine.
  const eraftpb::MessageType type = message.message().msg_type();
  const bool asks_vote = type == eraftpb::MsgRequestPreVote || type == eraftpb::MsgRequestVote;
  if ((type == eraftpb::MsgAppend && health_ == PipelineHealth::kHung) ||
      ((type == eraftpb::MsgAppend || asks_vote) && loop_.LogIsFull())) {
    return context_.metrics->rejected_messages.Add();  // Lost, as on a bad network.
  }
  if (Replica* replica = filter_.Route(message)) {
    Step(replica, std::move(message), std::move(files), now);
  }
}

bool Shard::MayTakeSnapshot(const raft_serverpb::RaftMessage& message) {
  Replica* replica = replicas_.Find(RegionId(message.region_id()));
  if (replica != nullptr && replica->peer->id().value == message.to_peer().id()) {
    merger_.OnSnapshotOffered(replica, message.message());
  }
  return installer_.MayAccept(message);
}

void Shard::Step(Replica* replica, raft_serverpb::RaftMessage message,
                 std::shared_ptr<SnapshotFiles> files, MonotonicTime now) {
  Peer& peer = *replica->peer;
  if (message.message().msg_type() == eraftpb::MsgSnapshot &&
      !installer_.Accept(peer, message, std::move(files))) {
    return;
  }
  HearFromMember(peer, message);
  hibernation_.WakeFor(replica, message.message());
  context_.observer->OnMessage(peer.region(), message);
  if (follower_reads_.Take(replica, message.message())) return;
  peer.Step(message.from_peer(), std::move(*message.mutable_message()), now);
  replicas_.MarkDirty(replica);
}

// What is kept about senders is kept about members only: anybody else can take any name.
bool Shard::HearFromMember(const Peer& peer, const raft_serverpb::RaftMessage& message) {
  const metapb::Peer* sender = FindPeerById(peer.region(), message.from_peer().id());
  if (sender == nullptr || sender->store_id() != message.from_peer().store_id()) return false;
  context_.disks.Heard(sender->store_id(), static_cast<DiskUsage>(message.disk_usage()));
  context_.disks.HeardReluctance(sender->store_id(), ReluctanceOf(message.extra_ctx()));
  return true;
}

void Shard::OnUnreachable(StoreId store) {
  const MonotonicTime begin = context_.Now();
  replicas_.ForEachAwake([store](Replica* replica) {
    Peer& peer = *replica->peer;
    if (!peer.IsLeader()) return;
    if (const metapb::Peer* other = FindPeerOnStore(peer.region(), store.value)) {
      peer.ReportUnreachable(other->id());
    }
  });
  context_.metrics->ObserveSince(begin, &context_.metrics->unreachable);
}

void Shard::OnSnapshotSent(RegionId region, PeerId to, bool success) {
  if (delegation_.OnSnapshotSent(region, to, success)) return;
  Replica* replica = replicas_.Find(region);
  if (replica == nullptr) return;
  hibernation_.Wake(replica);
  replica->peer->ReportSnapshot(to.value, success);
}

// An order that is refused or lost shows in the next heartbeat, and PD decides again.
void Shard::OnPdOrder(const pdpb::RegionHeartbeatResponse& order) {
  Replica* replica = replicas_.Find(RegionId(order.region_id()));
  if (replica == nullptr) return;
  Peer& peer = *replica->peer;
  hibernation_.Wake(replica);
  if (!peer.IsLeader()) return;
  if (order.has_change_peer() || order.has_change_peer_v2()) {
    if (order.region_epoch().conf_ver() != peer.region().region_epoch().conf_ver()) return;
    peer.proposer().ProposePeersWhenSafe(ChangePeersRequest(order), context_.Now());
  } else if (order.has_transfer_leader()) {
    placement_.TransferByOrder(replica, order.transfer_leader());
  } else if (order.has_merge()) {
    merger_.Start(peer.region_id(), order.region_epoch(), order.merge().target());
  } else if (order.split_region().keys_size() > 0) {
    std::vector<std::string> keys;
    for (const std::string& key : order.split_region().keys()) {
      keys.emplace_back(WithoutVersionSuffix(key));
    }
    splitter_.Split(peer.OwnHeader(), std::move(keys), [](const SplitResult&) {});
  } else if (order.has_split_region()) {
    split_checker_.SplitInHalf(replica);
  }
}

void Shard::SetCommitRule(CommitRule rule) {
  if (dr_.SetRule(std::move(rule), context_.Now())) heartbeats_.ReportAll();
}

void Shard::OnDataShrunk(std::string_view begin, std::string_view end) {
  const auto user_key = [](std::string_view key) {
    return key.starts_with(kDataPrefix) ? key.substr(1) : std::string_view();
  };
  split_checker_.OnDataShrunk(user_key(begin), user_key(end));
}

void Shard::Tick(MonotonicTime now) {
  health_ = context_.output->ShareHealth(loop_.Tick(now));
  context_.health->Tick(now);
  context_.events.Tick();
  hibernation_.Tick(now);
  dr_.Tick(now);
  delegation_.Tick();
  splitter_.Tick();
  merger_.Tick();
  replica_check_.Tick(now);
  stale_.Tick(now);
  replicas_.ForEachAwake([&](Replica* replica) { TickAwake(replica, now); });
  placement_.Tick(now, health_);
  // A leader's writes would queue behind the backlog of the other regions.
  if (!readiness_.ready() && context_.disks.own_reluctance() == 0)
    context_.disks.SetOwnReluctance(1);
  readiness_.Tick(!hibernation_.has_queued_wakes());
  heartbeats_.Tick();
  TickRecent(now);
  context_.metrics->ObserveSince(now, &context_.metrics->process_tick);
}

void Shard::TickAwake(Replica* replica, MonotonicTime now) {
  Peer& peer = *replica->peer;
  peer.Tick(now);
  merger_.TickAwake(replica);
  split_checker_.TickAwake(replica, now);
  stale_.TickAwake(replica, now);
  dr_.TickAwake(replica, now);
  heartbeats_.RequestIfDue(replica, now);
  if (loop_.HasWork(&peer)) replicas_.MarkDirty(replica);
  hibernation_.TickAwake(replica, now);
}

void Shard::TickRecent(MonotonicTime now) {
  if (recent_passes_.Due(now, context_.config->log_gc_interval)) {
    replicas_.ForEachRecent([&](Replica* replica) {
      heartbeats_.RequestIfDue(replica, now);
      if (replica->peer->asleep() || !InJointState(replica->peer->region())) return;
      LeaveJointState(replica->peer.get());
      replicas_.MarkDirty(replica);
    });
  }
  log_gc_.Tick(now);
  if (split_checker_.Tick(now)) {
    replicas_.PruneRecent([this](const Replica& replica) {
      return log_gc_.IsSettled(replica) && split_checker_.IsSettled(replica) &&
             PdHeartbeats::IsSettled(replica);
    });
  }
  constexpr Duration kExpiry = std::chrono::seconds(30);
  if (expiries_.Due(now, kExpiry)) {
    replicas_.ForEachAwake([](Replica* replica) { replica->peer->snapshot_offer().DropIfIdle(); });
    filter_.ExpireEarly();
  }
}

void Shard::Round(MonotonicTime now) {
  loop_.Round(now);
  catch_up_.Advance();
  installer_.DropUnused();
}

void Shard::OnSnapshot(Replica* replica, raft::Ready ready) {
  context_.Announce(*replica->peer, ReplicaChange::kDataGone);
  installer_.Begin(replica, std::move(ready));
}

void Shard::OnEffect(Replica* replica, const RegionPtr& before, ApplyTask* task) {
  CHECK_GE(replica->peer->region().region_epoch().version(), before->region_epoch().version());
  CHECK_GE(replica->peer->region().region_epoch().conf_ver(), before->region_epoch().conf_ver());
  const Peer& peer = *replica->peer;
  if (peer.region().region_epoch().version() != before->region_epoch().version()) {
    context_.Announce(peer, ReplicaChange::kNewVersion);
  }
  if (const auto* split = std::get_if<RegionSplit>(&task->effect)) {
    context_.metrics->CountAdmin("batch-split", "success");
    SplitChecker::OnSplit(replica, split->regions.size());
    lifecycle_.FinishSplit(replica, before, *split, task->children);
  } else if (std::holds_alternative<PeersChanged>(task->effect)) {
    context_.metrics->CountAdmin("conf_change", "success");
    context_.regions->Replace(before, {peer.applier().shared_region()});
    context_.observer->OnRegion(peer.id(), peer.region());
    stale_.TellRemoved(peer, *before);
  } else if (std::holds_alternative<LogCompacted>(task->effect)) {
    context_.metrics->CountAdmin("compact", "success");
    log_gc_.OnCompacted(peer);
  } else if (std::holds_alternative<FlashbackChanged>(task->effect)) {
    context_.metrics->CountAdmin(
        peer.region().is_in_flashback() ? "prepare_flashback" : "finish_flashback", "success");
    context_.regions->Replace(before, {peer.applier().shared_region()});
    context_.observer->OnRegion(peer.id(), peer.region());
    replica->peer->snapshot_offer().Drop();
    replica->peer->RequestHeartbeat();
  } else if (const auto* check = std::get_if<ChecksumRequested>(&task->effect)) {
    replica_check_.OnApplied(peer, *check);
  } else {
    OnMergeEffect(replica, before, task->effect);
  }
}

void Shard::OnMergeEffect(Replica* replica, const RegionPtr& before, const ApplyEffect& effect) {
  Peer& peer = *replica->peer;
  peer.snapshot_offer().Drop();
  if (!SameEpoch(before->region_epoch(), peer.region().region_epoch())) peer.RequestHeartbeat();
  if (const auto* merged = std::get_if<RegionMerged>(&effect)) {
    context_.metrics->CountAdmin("commit_merge", "success");
    merger_.OnMerged(replica, before, *merged);
    return split_checker_.OnMerged(replica);
  }
  CHECK(std::holds_alternative<MergeAdvanced>(effect));
  if (peer.region().region_epoch().version() != before->region_epoch().version()) {  // The source.
    context_.metrics->CountAdmin(peer.merge() != nullptr ? "prepare_merge" : "rollback_merge",
                                 "success");
  }
  context_.regions->Replace(before, {peer.applier().shared_region()});
  context_.observer->OnRegion(peer.id(), peer.region());
  hibernation_.Wake(replica);
}

void Shard::OnRemoved(Replica* replica) {
  const bool destroyed = lifecycle_.Destroy(replica);
  CHECK(destroyed) << "a replica that applied its removal has nothing else in flight";
}

void Shard::OnProcessed(Replica* replica, MonotonicTime now) {
  catch_up_.Collect(replica);
  delegation_.Advance(replica);
  merger_.Advance(replica);
  heartbeats_.SendIfRequested(replica, now);
}

std::vector<RegionId> Shard::Regions() const {
  std::vector<RegionId> ids;
  ids.reserve(replicas_.size());
  replicas_.ForEach([&](const Replica* replica) { ids.push_back(replica->peer->region_id()); });
  std::ranges::sort(ids);
  return ids;
}

void Shard::CollectPositions(std::vector<ReplicaPosition>* positions) {
  for (const RegionId id : replicas_.TakeChanged()) {
    const Peer* peer = FindPeer(id);
    if (peer == nullptr || !peer->initialized()) {
      positions->push_back({.id = id});
      continue;
    }
    const bool frozen =
        peer->applier().frozen() || (peer->region().is_in_flashback() &&
                                     !protocol::IsFenceToken(peer->region().flashback_start_ts()));
    positions->push_back({.id = id,
                          .region = peer->applier().shared_region(),
                          .term = peer->term(),
                          .applied = peer->apply_state().applied,
                          .leads = peer->IsEstablishedLeader() && !frozen});
  }
}

void Shard::CollectLeaderViews(std::vector<replicapb::LeaderView>* views) {
  replicas_.ForEach([&](const Replica* replica) {
    if (!replica->peer->IsEstablishedLeader()) return;
    hibernation_.RefreshMembers(*replica);
    views->push_back(LeaderViewOf(*replica->peer, context_));
  });
}

absl::StatusOr<RegionDetails> Shard::Describe(RegionId region) const {
  const Peer* peer = FindPeer(region);
  if (peer == nullptr) return NotFound("region {} not found", region.value);
  RegionDetails details;
  const raftlog::HardState hard = context_.log().GetHardState(region.value);
  details.raft_local_state.mutable_hard_state()->set_term(hard.term);
  details.raft_local_state.mutable_hard_state()->set_vote(hard.vote);
  details.raft_local_state.mutable_hard_state()->set_commit(hard.commit);
  details.raft_local_state.set_last_index(context_.log().LastIndex(region.value));
  details.raft_apply_state.set_applied_index(peer->apply_state().applied);
  auto* truncated = details.raft_apply_state.mutable_truncated_state();
  truncated->set_index(peer->apply_state().truncated_index);
  truncated->set_term(peer->apply_state().truncated_term);
  if (peer->installing()) {
    details.region_local_state.set_state(raft_serverpb::PeerState::Applying);
  } else if (peer->merge() != nullptr) {
    details.region_local_state.set_state(raft_serverpb::PeerState::Merging);
    *details.region_local_state.mutable_merge_state()->mutable_target() = peer->merge()->target;
  }
  *details.region_local_state.mutable_region() = peer->region();
  if (const metapb::Peer* leader = peer->Leader()) details.leader = *leader;
  details.is_leader = peer->IsLeader();
  return details;
}

void Shard::FailEverything(absl::FunctionRef<RegionError()> error) {
  replicas_.ForEach([&](Replica* replica) { replica->peer->FailAll(error); });
  splitter_.FailAll(error);
}

}  // namespace tikv::server
