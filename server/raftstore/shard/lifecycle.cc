#include "server/raftstore/shard/lifecycle.h"

#include "lib/base/check.h"
#include "server/raftstore/pipeline/records.h"

namespace tikv::server {

Replica* Lifecycle::AddPeer(RegionPtr region, PeerId id, ApplyState state, bool restarted) {
  CHECK_EQ(ShardOf(RegionId(region->id()), context_.shards), context_.index);
  auto peer = Peer::Create(&context_.peer, id, Applier(std::move(region), state), restarted,
                           context_.Now());
  if (!peer.ok()) {
    context_.pipeline->fatal(peer.status());
    return nullptr;
  }
  context_.observer->OnRegion(id, (*peer)->region());
  return replicas_.Add(*std::move(peer));
}

Replica* Lifecycle::CreateUninitialized(RegionId region, PeerId peer) {
  CHECK(replicas_.Find(region) == nullptr) << "region " << region;
  if (!context_.regions->AddUninitialized(region, peer)) return nullptr;
  if (const PeerId stored = StoredPeer(context_.log(), region); stored != peer) {
    raftlog::LogBatch batch;
    batch.RemoveGroup(region.value);
    PutPeer(region, peer, &batch);
    if (stored != PeerId()) {
      // An earlier replica's votes bind that one only, and must be gone before this one starts.
      context_.log_writer->Append(
          std::move(batch), /*sync=*/false, context_.strand,
          [this, region](const LogWritten&) { context_.regions->RemoveUninitialized(region); });
      return nullptr;
    }
    context_.log_writer->Append(std::move(batch), /*sync=*/false, nullptr, nullptr);
  }
  auto name_only = std::make_shared<metapb::Region>();
  name_only->set_id(region.value);
  // One that has been in a term may have promised its silence to that term's leader.
  const bool restarted = context_.log().GetHardState(region.value).term != 0;
  return AddPeer(std::move(name_only), peer, ApplyState(), restarted);
}

void Lifecycle::FinishSplit(Replica* parent, const RegionPtr& before, const RegionSplit& split,
                            const std::vector<RegionPtr>& children) {
  CHECK_EQ(split.regions.back().id(), before->id());
  CHECK(split.regions.back().end_key() == before->end_key()) << "StaleReplicaCheck relies on it";
  Peer& peer = *parent->peer;
  context_.observer->OnSplit(peer.id(), split.regions);
  peer.snapshot_offer().Drop();
  // The keys of a child whose place is taken belong to nobody.
  auto child = children.begin();
  for (size_t i = 0; i + 1 < split.regions.size(); ++i) {
    if (child != children.end() && (*child)->id() == split.regions[i].id()) {
      ++child;
    } else {
      DeleteData(std::make_shared<const metapb::Region>(split.regions[i]));
    }
  }
  CHECK(child == children.end());
  std::vector<RegionPtr> parts = children;
  parts.push_back(peer.applier().shared_region());
  context_.regions->Replace(before, parts);
  // Followers report too: whichever replica leads next must not send a heartbeat of one part before
  // PD knows them all.
  context_.output->ReportSplit(split.regions);
  if (peer.IsLeader()) peer.RequestHeartbeat();
  for (const RegionPtr& region : children) {
    context_.output->HandOver({region, peer.IsLeader(), parent->size.bytes, parent->size.keys});
  }
}

void Lifecycle::AdoptChild(SplitChild child) {
  const RegionId region(child.region->id());
  CHECK(context_.regions->IsSplitting(region)) << "region " << region;
  const PeerId id(FindPeerOnStore(*child.region, context_.store.value)->id());
  raftlog::HardState promised = context_.log().GetHardState(region.value);
  // A replica that a message created gives way to the real one, which keeps its promises.
  if (Replica* old = replicas_.Find(region)) {
    CHECK(!old->peer->initialized() && !old->peer->installing() && old->peer->id() == id);
    const eraftpb::HardState hard = old->peer->raft().hard_state();
    promised = {hard.term(), hard.vote(), hard.commit()};
    replicas_.Remove(old);
  }
  raftlog::LogBatch batch;
  // A store that lost power under an earlier version may apply the split once more, when the
  // child's log is already under way.
  if (context_.log().LastIndex(region.value) < kInitialIndex) {
    ResetLog(region, id, promised, kInitialApplyState, &batch);
  }
  // What the old replica promised in memory becomes a promise on disk before it can be repeated.
  const bool sync = promised.term != 0;
  ++starting_;
  context_.log_writer->Append(
      std::move(batch), sync, context_.strand,
      [this, id, child = std::move(child)](const LogWritten&) { StartChild(child, id); });
}

void Lifecycle::StartChild(const SplitChild& child, PeerId id) {
  CHECK_GT(starting_, 0U);
  --starting_;
  const RegionId region(child.region->id());
  // Whoever was here before, in memory or before a crash, may have acknowledged a heartbeat on
  // which the child's leader holds a lease.
  const bool restarted = context_.log().GetHardState(region.value).term > kInitialTerm;
  Replica* replica = AddPeer(child.region, id, kInitialApplyState, restarted);
  if (replica == nullptr) return;
  context_.regions->EndTransition(region);
  replica->size.bytes = child.approximate_bytes;
  replica->size.keys = child.approximate_keys;
  replica->size.inherited = true;
  // The others wait for their time-out: the parent's leader is the natural first leader.
  if (child.parent_leads && !restarted) replica->peer->Campaign();
  on_child_(replica);
}

// A durable tombstone comes first, so that nobody takes the data for alive; then the log; the data
// last.
bool Lifecycle::Destroy(Replica* replica) {
  const Peer& peer = *replica->peer;
  if (peer.installing() || peer.progress().in_flight() ||
      !context_.regions->BeginDestroy(peer.region_id())) {
    return false;
  }
  const RegionPtr region = peer.applier().shared_region();
  const PeerId id = peer.id();
  context_.events.Write(log::Level::kInfo, peer.region_id(), id, "destroying the replica");
  engine::WriteBatch tombstone;
  AddTombstone(*region, peer.Self(), &tombstone);
  context_.Announce(peer, ReplicaChange::kDataGone);
  replicas_.Remove(replica);
  context_.NextWorker().WriteDurably(std::move(tombstone), context_.strand, [this, id, region] {
    context_.observer->OnDestroyed(id, *region);
    RemoveLog(RegionId(region->id()), region->peers_size() > 0 ? region : nullptr);
  });
  return true;
}

void Lifecycle::DropMerged(Replica* source) {
  CHECK(source->peer->stopped());
  const RegionId region = source->peer->region_id();
  const bool begun = context_.regions->BeginDestroy(region);
  CHECK(begun) << "region " << region;
  context_.events.Write(log::Level::kInfo, region, source->peer->id(), "merged into its neighbour");
  context_.Announce(*source->peer, ReplicaChange::kDataGone);
  replicas_.Remove(source);
  RemoveLog(region, nullptr);
}

// One durable batch, as for a split, so that the keys have exactly one owner after a crash.
void Lifecycle::Replace(Replica* replica, std::vector<RegionPtr> successors) {
  const Peer& peer = *replica->peer;
  CHECK(peer.initialized() && !successors.empty());
  engine::WriteBatch batch;
  if (peer.installing() || peer.progress().in_flight() || !Reserve(successors, &batch)) return;
  const bool begun = context_.regions->BeginDestroy(peer.region_id());
  CHECK(begun) << "region " << peer.region_id();
  const RegionPtr old = peer.applier().shared_region();
  const PeerId id = peer.id();
  AddTombstone(*old, peer.Self(), &batch);
  context_.Announce(peer, ReplicaChange::kDataGone);
  replicas_.Remove(replica);
  context_.NextWorker().WriteDurably(std::move(batch), context_.strand,
                                     [this, id, old, successors = std::move(successors)] {
                                       context_.observer->OnDestroyed(id, *old);
                                       DeleteGaps(*old, successors);
                                       context_.regions->Replace(old, successors);
                                       RemoveLog(RegionId(old->id()), nullptr);
                                       for (const RegionPtr& region : successors)
                                         context_.output->HandOver({region, /*parent_leads=*/true});
                                     });
}

void Lifecycle::CreateEmpty(const RegionPtr& region) {
  const RegionId id(region->id());
  if (ReadRegionState(context_.engine(), id).has_value() || !context_.regions->Claim(region))
    return;
  context_.regions->Replace(nullptr, {region});
  context_.regions->Unclaim(id);
  engine::WriteBatch batch;
  if (!Reserve({region}, &batch)) return context_.regions->Replace(region, {});
  context_.NextWorker().WriteDurably(std::move(batch), context_.strand, [this, region] {
    context_.output->HandOver({region, /*parent_leads=*/true});
  });
}

// Reserves the ids of all or of none, and adds their first records.
bool Lifecycle::Reserve(const std::vector<RegionPtr>& regions, engine::WriteBatch* records) {
  for (size_t i = 0; i < regions.size(); ++i) {
    const metapb::Region& region = *regions[i];
    CHECK_EQ(region.peers_size(), 1);
    const RegionId id(region.id());
    if (ReadRegionState(context_.engine(), id).has_value() ||
        !context_.regions->BeginSplit(id, PeerId(region.peers(0).id()))) {
      while (i > 0) context_.regions->EndTransition(RegionId(regions[--i]->id()));
      return false;
    }
    Applier::SaveRegion(region, raft_serverpb::PeerState::Normal, records);
    Applier::SaveApplyState(id.value, kInitialApplyState, records);
  }
  return true;
}

void Lifecycle::DeleteGaps(const metapb::Region& whole, const std::vector<RegionPtr>& kept) {
  metapb::Region gap;
  gap.set_start_key(whole.start_key());
  const auto delete_until = [&](const std::string& end) {
    gap.set_end_key(end);
    if (gap.start_key() != end) DeleteData(std::make_shared<const metapb::Region>(gap));
  };
  for (const RegionPtr& region : kept) {
    CHECK_LE(gap.start_key(), region->start_key());
    delete_until(region->start_key());
    gap.set_start_key(region->end_key());
  }
  delete_until(whole.end_key());
}

// `range`: the keys that go with it; may be null.
void Lifecycle::RemoveLog(RegionId region, RegionPtr range) {
  raftlog::LogBatch batch;
  batch.RemoveGroup(region.value);
  context_.log_writer->Append(std::move(batch), /*sync=*/true, context_.strand,
                              [this, region, range = std::move(range)](const LogWritten&) {
                                if (range != nullptr) DeleteData(range);
                                context_.regions->Replace(range, {});
                                context_.regions->EndTransition(region);
                              });
}

// Called while the RegionMap still lists the range, so that no snapshot slips in between.
void Lifecycle::DeleteData(const RegionPtr& range) {
  context_.regions->BeginCleanup(range);
  context_.output->DeleteData(range->start_key(), range->end_key(),
                              [this, range] { context_.regions->EndCleanup(range); });
}

}  // namespace tikv::server
