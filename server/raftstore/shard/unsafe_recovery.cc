#include "server/raftstore/shard/unsafe_recovery.h"

#include <algorithm>
#include <map>

#include "lib/base/check.h"
#include "server/codec/keys.h"

namespace tikv::server {
namespace {

bool Encloses(const metapb::Region& outer, const metapb::Region& inner) {
  return outer.start_key() <= inner.start_key() &&
         (outer.end_key().empty() ||
          (!inner.end_key().empty() && inner.end_key() <= outer.end_key()));
}

// Whether the new regions ascend without overlap, and each has one voter, on this store.
bool HasValidCreates(const pdpb::RecoveryPlan& plan, StoreId store) {
  const metapb::Region* previous = nullptr;
  for (const metapb::Region& region : plan.creates()) {
    if (region.id() == 0 || region.peers_size() != 1 || region.peers(0).id() == 0 ||
        region.peers(0).store_id() != store.value || region.peers(0).role() != metapb::Voter ||
        !InRange(region.start_key(), "", region.end_key()) ||
        (previous != nullptr && InRange(region.start_key(), "", previous->end_key()))) {
      return false;
    }
    previous = &region;
  }
  return true;
}

bool RemovesPeer(const eraftpb::Entry& entry, PeerId peer) {
  eraftpb::ConfChangeV2 change;
  return entry.entry_type() != eraftpb::EntryNormal && change.ParseFromString(entry.data()) &&
         std::ranges::any_of(change.changes(), [peer](const eraftpb::ConfChangeSingle& single) {
           return single.change_type() == eraftpb::RemoveNode && single.node_id() == peer.value;
         });
}

}  // namespace

void UnsafeRecovery::Execute(const pdpb::RecoveryPlan& plan) {
  for (const uint64_t id : plan.force_leader().enter_force_leaders()) {
    if (Replica* replica = replicas_.Find(RegionId(id))) CommitLog(replica);
  }
  for (const uint64_t id : plan.tombstones()) {
    Replica* replica = replicas_.Find(RegionId(id));
    if (replica != nullptr && !replica->peer->stopped()) lifecycle_.Destroy(replica);
  }
  if (!HasValidCreates(plan, context_.store)) return;
  std::map<int, std::vector<RegionPtr>> successors;  // By position in `updates`.
  for (const metapb::Region& created : plan.creates()) {
    auto region = std::make_shared<const metapb::Region>(created);
    const auto old = std::ranges::find_if(
        plan.updates(), [&](const metapb::Region& r) { return Encloses(r, created); });
    if (old != plan.updates().end()) {
      successors[static_cast<int>(old - plan.updates().begin())].push_back(std::move(region));
    } else if (ShardOf(RegionId(created.id()), context_.shards) == context_.index) {
      CreateEmpty(region);
    }
  }
  for (auto& [position, regions] : successors) Replace(plan.updates(position), std::move(regions));
}

// Followers learn of commits late, so the end of the log may hold acknowledged writes.
void UnsafeRecovery::CommitLog(Replica* replica) {
  Peer& peer = *replica->peer;
  if (!peer.initialized() || peer.installing() || peer.stopped()) return;
  hibernation_.Wake(replica);
  if (!IsLeaderless(peer) || peer.progress().persisting()) return;
  peer.ForceCommit(LastUsableIndex(peer));
  replicas_.MarkDirty(replica);
}

void UnsafeRecovery::Replace(const metapb::Region& expected, std::vector<RegionPtr> successors) {
  Replica* replica = replicas_.Find(RegionId(expected.id()));
  if (replica == nullptr || !context_.regions->Holds(expected) || replica->peer->stopped()) return;
  const Peer& peer = *replica->peer;
  CHECK(peer.initialized());
  hibernation_.Wake(replica);
  // A frozen region serves nothing, even if it has a leader.
  if (!IsLeaderless(peer) && !peer.applier().frozen()) return;
  lifecycle_.Replace(replica, std::move(successors));
}

void UnsafeRecovery::CreateEmpty(const RegionPtr& region) {
  if (replicas_.Find(RegionId(region->id())) == nullptr) lifecycle_.CreateEmpty(region);
}

bool UnsafeRecovery::IsLeaderless(const Peer& peer) const {
  return !peer.raft().IsLeader() &&
         context_.Now() - peer.members().leader_seen() >= context_.config->election_timeout();
}

// A replica that applied its own removal would destroy what may be the last copy.
uint64_t UnsafeRecovery::LastUsableIndex(const Peer& peer) const {
  const uint64_t applied = peer.apply_state().applied;
  if (peer.progress().merge_commit() == MergeCommit::kImpossible) return applied;
  uint64_t index = peer.raft().commit();
  CHECK_LE(applied, index);
  for (; index < peer.raft().last_index(); ++index) {
    const auto entry = ReadStoredEntry(context_.log(), peer.region().id(), index + 1);
    if (!entry.ok() || RemovesPeer(*entry, peer.id())) break;
  }
  return index;
}

void UnsafeRecovery::Report(pdpb::StoreReport* report) const {
  replicas_.ForEach([&](const Replica* replica) {
    const Peer& peer = *replica->peer;
    if (!peer.initialized()) return;
    pdpb::PeerReport& out = *report->add_peer_reports();
    raft_serverpb::RegionLocalState& state = *out.mutable_region_state();
    *state.mutable_region() = peer.region();
    if (peer.installing()) state.set_state(raft_serverpb::PeerState::Applying);
    if (peer.merge() != nullptr && peer.merge()->is_source()) {
      *state.mutable_merge_state()->mutable_target() = peer.merge()->target;
      out.set_has_commit_merge(peer.merge()->stage == MergeStage::kSourceCommitted);
    }
    out.set_applied_index(peer.apply_state().applied);
    out.set_is_force_leader(peer.IsEstablishedLeader() && !peer.raft().HasPendingConfChange());
    const uint64_t last = peer.installing() ? out.applied_index() : LastUsableIndex(peer);
    out.mutable_raft_state()->set_last_index(last);
    out.mutable_raft_state()->mutable_hard_state()->set_term(
        context_.log().Term(peer.region().id(), last).value_or(0));
  });
}

}  // namespace tikv::server
