#include "server/raftstore/shard/merger.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "lib/base/probe.h"
#include "server/raftstore/apply/snapshot_header.h"
#include "server/raftstore/pipeline/records.h"
#include "server/raftstore/shard/extra_messages.h"

namespace tikv::server {
namespace {

using raft_cmdpb::AdminCmdType;

// A source's members vote to commit, and a target's to roll back.
raft_serverpb::ExtraMessageType VoteTypeOf(const MergeState& merge) {
  return merge.is_source() ? TypeFor(replicapb::MERGE_COMMIT_VOTE)
                           : raft_serverpb::MsgWantRollbackMerge;
}

bool IsPast(const metapb::Region& now, const metapb::Region& then) {
  return now.region_epoch().version() > then.region_epoch().version() ||
         now.region_epoch().conf_ver() > then.region_epoch().conf_ver();
}

// Whether each has answered this leader lately, and lacks at most `max_lag` committed entries.
bool AllMembersFollow(const Peer& leader, uint64_t max_lag) {
  const uint64_t commit = leader.raft().commit();
  const uint64_t least = commit > max_lag ? commit - max_lag : 1;
  return std::ranges::all_of(leader.raft().GetStatus().peers, [&](const raft::PeerStatus& member) {
    return member.id == leader.id().value ||
           (leader.members().HeardOfLately(member.id) && member.match >= least);
  });
}

MergeStatus StatusInMerge(const Peer& peer, const MergeProgress& progress) {
  if (peer.merge()->is_source()) {
    if (peer.stopped()) return MergeStatus::kStopped;
    return peer.merge()->stage == MergeStage::kSourceCommitted ? MergeStatus::kCommitted
                                                               : MergeStatus::kPrepared;
  }
  if (peer.progress().merge_commit() == MergeCommit::kImpossible) return MergeStatus::kLeft;
  if (peer.progress().merge_commit() != MergeCommit::kNone) return MergeStatus::kCommitted;
  return progress.skips_commit ? MergeStatus::kSkipped : MergeStatus::kPrepared;
}

}  // namespace

void Merger::Start(RegionId source, const metapb::RegionEpoch& epoch,
                   const metapb::Region& target) {
  if (!deferred_.contains(source)) StartOrDefer(source, {epoch, target});
}

void Merger::Tick() {
  for (auto& [source, order] : std::exchange(deferred_, {})) StartOrDefer(source, std::move(order));
}

void Merger::StartOrDefer(RegionId source, Order order) {
  Replica* replica = replicas_.Find(source);
  if (replica == nullptr || context_.Now() < replica->next_merge) return;
  hibernation_.Wake(replica);
  Peer& peer = *replica->peer;
  if (!CanStart(peer, order)) return;
  if (!peer.transfer().MayHandOver(order.waited_ticks++)) {
    deferred_.emplace(source, std::move(order));
    return;
  }
  peer.proposer().ProposeAdmin(PrepareMergeRequest(peer.region(), order.target),
                               [](const WriteResult&) {});
}

// The source serves nothing until every member has prepared, so none may be silent or far behind.
bool Merger::CanStart(const Peer& source, const Order& order) const {
  if (!source.IsLeader() || source.merge() != nullptr ||
      !SameEpoch(order.epoch, source.region().region_epoch()) ||
      !CheckMergeable(source.region(), order.target).ok() ||
      !context_.regions->Holds(order.target)) {
    return false;
  }
  for (const metapb::Peer& member : source.region().peers()) {
    if (!CanVoteSoon(member.store_id())) return false;
  }
  return AllMembersFollow(source, context_.config->merge_max_log_gap);
}

// Not if it is stalled, about to stop, or out of space.
bool Merger::CanVoteSoon(uint64_t store) const {
  const DiskTable& disks = context_.disks;
  const bool own = store == context_.store.value;
  return (own ? disks.own_reluctance() : disks.ReluctanceOf(store)) != kLeaving &&
         (own ? disks.own() : disks.Of(store)) != DiskUsage::kAlreadyFull;
}

// Null if the replica is in no merge.
MergeProgress* Merger::Track(Replica* replica) {
  const MergePtr& merge = replica->peer->merge();
  std::unique_ptr<MergeProgress>& progress = replica->merge;
  if (progress != nullptr && (merge == nullptr || !merge->IsSameMerge(*progress->merge))) {
    Announce(*replica->peer, progress->merge, MergeStatus::kLeft);
    // Whatever made it roll back may last, and each attempt freezes the source.
    replica->next_merge = context_.Now() + 15 * context_.config->election_timeout();
    progress = nullptr;
  }
  if (merge == nullptr) return nullptr;
  if (progress == nullptr) progress = std::make_unique<MergeProgress>();
  if (std::exchange(progress->merge, merge) != merge) context_.observer->OnMergeStage(*merge);
  return progress.get();
}

void Merger::Advance(Replica* replica) {
  MergeProgress* progress = Track(replica);
  if (progress == nullptr) return;
  const Peer& peer = *replica->peer;
  CHECK(peer.initialized() && !peer.asleep());
  if (!peer.stopped() && !peer.installing()) {
    peer.merge()->is_source() ? AdvanceSource(replica, progress) : AdvanceTarget(replica, progress);
  }
  const MergeStatus status = StatusInMerge(peer, *progress);
  if (std::exchange(progress->announced, status) != status) Announce(peer, peer.merge(), status);
}

void Merger::AdvanceSource(Replica* replica, MergeProgress* progress) {
  CHECK(std::cmp_less_equal(progress->votes.size(), replica->peer->region().peers_size()));
  Peer& peer = *replica->peer;
  if (progress->partner == MergeStatus::kCommitted) {
    // Its worker would write over the tombstone.
    if (!peer.progress().in_flight()) peer.Stop();
    return replicas_.CountRole(replica);
  }
  if (peer.merge()->stage == MergeStage::kSourceCommitted) return;
  if (progress->partner == MergeStatus::kPrepared) Vote(peer, progress);
  if (std::cmp_equal(progress->votes.size(), peer.region().peers_size())) {
    Propose(replica, AdminCmdType::CommitMerge);
  } else if (progress->partner == MergeStatus::kLeft ||
             progress->ticks >= 2 * context_.config->election_ticks) {
    Propose(replica, AdminCmdType::RollbackMerge);
  }
}

void Merger::AdvanceTarget(Replica* replica, MergeProgress* progress) {
  Peer& peer = *replica->peer;
  if (peer.progress().merge_commit() != MergeCommit::kNone)
    return TakeOverSource(replica, *progress);
  // A source that has committed never changes again, so one witness of a later state is proof.
  if (progress->partner == MergeStatus::kLeft) Vote(peer, progress);
  if (!peer.IsLeader()) return;
  if (progress->partner == MergeStatus::kCommitted) {
    if (peer.transfer().MayHandOver(progress->handover_ticks))
      Propose(replica, AdminCmdType::CommitMerge);
  } else if (!progress->votes.empty()) {
    Propose(replica, AdminCmdType::RollbackMerge);
  }
}

void Merger::TakeOverSource(Replica* replica, const MergeProgress& progress) {
  CHECK(replica->peer->progress().applying() && !progress.merge->is_source());
  Peer& peer = *replica->peer;
  if (peer.progress().merge_commit() != MergeCommit::kWaiting) return;
  if (progress.partner == MergeStatus::kStopped) {
    peer.DecideMergeCommit(MergeCommit::kAllowed);
  } else if (progress.partner_is_absent()) {
    // This store has lost the source's keys since it voted, and the log cannot bring them back.
    context_.metrics->CountAdmin("commit_merge", "source_lost");
    peer.DecideMergeCommit(MergeCommit::kImpossible);
  } else {
    return;
  }
  replicas_.MarkDirty(replica);
}

void Merger::OnMerged(Replica* target, const RegionPtr& before, const RegionMerged& merged) {
  const Peer& peer = *target->peer;
  CHECK(peer.merge() == nullptr && target->merge != nullptr);
  context_.regions->Merge(merged.merge->source, *before, peer.applier().shared_region());
  context_.observer->OnMerged(peer.id(), *merged.merge, peer.region());
  Announce(peer, merged.merge, MergeStatus::kMerged);
  target->merge = nullptr;
}

void Merger::TickAwake(Replica* replica) {
  MergeProgress* progress = Track(replica);
  if (progress == nullptr) return;
  Peer& peer = *replica->peer;
  progress->announced.reset();
  progress->voted = false;
  if (progress->partner == MergeStatus::kCommitted) ++progress->handover_ticks;
  // Asking keeps new locks out of memory, however long the commit takes.
  if (progress->handover_ticks > 0 && peer.IsLeader())
    peer.transfer().MayHandOver(/*waited_ticks=*/0);
  replicas_.MarkDirty(replica);
  if (++progress->ticks % context_.config->election_ticks != 0) return;
  stale_.Doubt(replica);  // The others may have finished the merge long ago.
  if (peer.progress().merge_commit() == MergeCommit::kImpossible) AskForRemoval(&peer);
}

void Merger::OnNotice(const MergeNotice& notice) {
  CHECK_EQ(ShardOf(notice.to, context_.shards), context_.index);
  Replica* replica = replicas_.Find(notice.to);
  if (notice.status == MergeStatus::kMerged) {
    CHECK(replica != nullptr) << "region " << notice.to << " was destroyed during its merge";
    return lifecycle_.DropMerged(replica);
  }
  MergeProgress* progress = replica == nullptr ? nullptr : Track(replica);
  if (progress != nullptr && progress->merge->IsSameMerge(*notice.merge)) {
    if (std::exchange(progress->partner, notice.status) != notice.status) {
      replicas_.MarkDirty(replica);
    }
    if (notice.status == MergeStatus::kSkipped) lifecycle_.Destroy(replica);  // Or at the next one.
  } else if (replica != nullptr && notice.status == MergeStatus::kPrepared) {
    PrepareTarget(replica, *notice.merge);
  }
  if (!notice.wants_reply) return;
  context_.output->Notify(
      {notice.to, notice.from, notice.merge, StatusOf(notice.to, *notice.merge)});
}

// The source asks at every tick; all entries but the first are void.
void Merger::PrepareTarget(Replica* replica, const MergeState& merge) {
  Peer& peer = *replica->peer;
  if (peer.region().id() != merge.target.id() || peer.merge() != nullptr ||
      !SameEpoch(peer.region().region_epoch(), merge.target.region_epoch())) {
    return;
  }
  hibernation_.Wake(replica);
  if (!peer.IsLeader()) return;
  peer.proposer().ProposeAdmin(PrepareMergeRequest(merge.source, merge.target),
                               [](const WriteResult&) {});
}

MergeStatus Merger::StatusOf(RegionId region, const MergeState& merge) const {
  const metapb::Region& then = region.value == merge.source.id() ? merge.source : merge.target;
  const Replica* replica = replicas_.Find(region);
  if (replica == nullptr || !replica->peer->initialized()) {
    const metapb::Peer* member = FindPeerOnStore(then, context_.store.value);
    return member == nullptr || WasDestroyed(context_.engine(), region, *member)
               ? MergeStatus::kLeft
               : MergeStatus::kUnprepared;
  }
  if (replica->merge != nullptr && replica->merge->merge->IsSameMerge(merge)) {
    return StatusInMerge(*replica->peer, *replica->merge);
  }
  return IsPast(replica->peer->region(), then) ? MergeStatus::kLeft : MergeStatus::kUnprepared;
}

// The source is in the way of this snapshot, or of regions that the target has split off since.
void Merger::OnSnapshotOffered(Replica* replica, const eraftpb::Message& offer) {
  MergeProgress* progress = Track(replica);
  const Peer& peer = *replica->peer;
  if (progress == nullptr || peer.merge()->is_source() || peer.progress().applying() ||
      offer.from() != peer.raft().leader() || offer.term() != peer.term()) {
    return;
  }
  const absl::StatusOr<Applier> state = DecodeSnapshotHeader(offer.snapshot());
  if (!state.ok() || !ProvesCommit(*peer.merge(), state->region())) return;
  PROBE("merge: a target passes its merge by a snapshot");
  progress->skips_commit = true;
  Advance(replica);
}

void Merger::OnExtraMessage(Replica* replica, const raft_serverpb::RaftMessage& message) {
  const raft_serverpb::ExtraMessageType type = message.extra_msg().type();
  if (type == TypeFor(replicapb::REMOVE_ME)) {
    return OnRemovalRequest(replica, message);
  }
  MergeProgress* progress = Track(replica);
  if (progress == nullptr || type != VoteTypeOf(*progress->merge) ||
      !SameEpoch(message.region_epoch(), replica->peer->region().region_epoch())) {
    return;
  }
  progress->votes.insert(message.from_peer().id());
  replicas_.MarkDirty(replica);
}

void Merger::AskForRemoval(Peer* peer) {
  if (peer->Leader() == nullptr) return;
  if (!peer->IsLeader()) return Send(*peer, *peer->Leader(), TypeFor(replicapb::REMOVE_ME));
  for (const metapb::Peer& member : peer->region().peers()) {
    if (peer->members().HeardOfLately(member.id()) &&
        peer->transfer().Start(PeerId(member.id())).ok())
      return;
  }
}

// Only while all the others run, since the member still counts for the quorum.  PD adds a new one.
void Merger::OnRemovalRequest(Replica* replica, const raft_serverpb::RaftMessage& message) {
  Peer& peer = *replica->peer;
  const metapb::Peer& member = message.from_peer();
  if (!peer.IsLeader() || message.message().term() != peer.term() ||
      message.region_epoch().version() >= peer.region().region_epoch().version()) {
    return;
  }
  hibernation_.Wake(replica);
  if (!AllMembersFollow(peer, context_.config->max_transfer_lag)) return;
  raft_cmdpb::AdminRequest request;
  request.set_cmd_type(AdminCmdType::ChangePeer);
  request.mutable_change_peer()->set_change_type(eraftpb::RemoveNode);
  *request.mutable_change_peer()->mutable_peer() = member;
  peer.proposer().ProposePeersWhenSafe(request, context_.Now());
}

void Merger::Announce(const Peer& peer, const MergePtr& merge, MergeStatus status) {
  CHECK_NE(merge->partner().id(), peer.region().id());
  context_.output->Notify({peer.region_id(), RegionId(merge->partner().id()), merge, status,
                           /*wants_reply=*/peer.merge() == merge});
}

void Merger::Vote(const Peer& peer, MergeProgress* progress) {
  progress->votes.insert(peer.id().value);
  const metapb::Peer* leader = peer.Leader();
  if (leader == nullptr || peer.IsLeader() || std::exchange(progress->voted, true)) return;
  Send(peer, *leader, VoteTypeOf(*progress->merge));
}

// Does nothing on a follower, or while the leader's last step is in flight.
void Merger::Propose(Replica* replica, AdminCmdType step) {
  CHECK(step == AdminCmdType::CommitMerge || step == AdminCmdType::RollbackMerge);
  Peer& peer = *replica->peer;
  const raft::RawNode& node = peer.raft();
  raft::LogPosition& proposed = replica->merge->proposed;
  if (!peer.IsLeader() || (proposed.term == node.term() && node.applied() < proposed.index)) return;
  const uint64_t last_index = node.last_index();
  raft_cmdpb::AdminRequest request;
  request.set_cmd_type(step);
  peer.proposer().ProposeAdmin(request, [](const WriteResult&) {});
  if (node.last_index() == last_index) return;  // Refused; the next tick tries again.
  proposed = {node.term(), node.last_index()};
  replicas_.MarkDirty(replica);
}

void Merger::Send(const Peer& peer, const metapb::Peer& to, raft_serverpb::ExtraMessageType type) {
  raft_serverpb::RaftMessage message = peer.Envelope(to);
  message.mutable_message()->set_term(peer.term());
  message.mutable_extra_msg()->set_type(type);
  context_.output->Send(std::move(message));
}

}  // namespace tikv::server
