#include "server/raftstore/shard/snapshot_installer.h"

#include <utility>

#include "lib/base/check.h"
#include "lib/base/probe.h"
#include "server/raftstore/pipeline/records.h"

namespace tikv::server {
namespace {

// Null if the message does not describe a region that fits it.
RegionPtr RegionOfSnapshot(const raft_serverpb::RaftMessage& message) {
  raft_serverpb::RaftSnapshotData data;
  if (!data.ParseFromString(message.message().snapshot().data())) return nullptr;
  const metapb::Region& region = data.region();
  const bool backwards = !region.end_key().empty() && region.start_key() >= region.end_key();
  return backwards ? nullptr : std::make_shared<const metapb::Region>(region);
}

}  // namespace

bool SnapshotInstaller::MayAccept(const raft_serverpb::RaftMessage& message) const {
  const RegionPtr region = RegionOfSnapshot(message);
  if (region == nullptr) return false;
  if (const Replica* replica = replicas_.Find(RegionId(region->id()))) {
    const Peer& peer = *replica->peer;
    if (peer.applying() || peer.id().value > message.to_peer().id()) return false;
  }
  return context_.regions->MayClaim(*region);
}

bool SnapshotInstaller::Accept(const Peer& peer, const raft_serverpb::RaftMessage& message,
                               std::shared_ptr<SnapshotFiles> files) {
  RegionPtr region = RegionOfSnapshot(message);
  if (files == nullptr || region == nullptr || region->id() != peer.region_id().value ||
      FindPeerById(*region, peer.id().value) == nullptr) {
    return false;
  }
  if (peer.applying()) return false;  // Its worker would write over the snapshot.
  if (!context_.regions->Claim(region)) {
    PROBE("store: a snapshot waits for a neighbour to shrink");
    return false;
  }
  CHECK(!peer.installing() && !HasAccepted(peer.region_id())) << "claimed twice";
  accepted_[peer.region_id()] = {std::move(region), std::move(files)};
  return true;
}

void SnapshotInstaller::DropUnused() {
  for (const auto& [region, snapshot] : accepted_) context_.regions->Unclaim(region);
  accepted_.clear();
}

void SnapshotInstaller::Begin(Replica* replica, raft::Ready ready) {
  Peer& peer = *replica->peer;
  auto accepted = accepted_.extract(peer.region_id());
  CHECK(!accepted.empty()) << "snapshot without files";
  const RegionPtr region = accepted.mapped().region;
  const eraftpb::SnapshotMetadata& metadata = ready.snapshot->metadata();
  const ApplyState state{metadata.index(), metadata.index(), metadata.term()};
  InstallTask task{.region = *region,
                   .state = state,
                   .had_data = peer.initialized(),
                   .old_start = peer.region().start_key(),
                   .old_end = peer.region().end_key(),
                   .files = std::move(accepted.mapped().files)};
  const eraftpb::HardState hard = peer.node().hard_state();
  auto install = std::make_unique<Install>(
      Install{replica, region, state, {hard.term(), hard.vote(), hard.commit()}, std::move(ready)});
  peer.BeginInstall();
  context_.observer->OnRegion(peer.id(), *region);

  engine::WriteBatch mark;
  Applier::SaveRegion(*region, raft_serverpb::PeerState::Applying, &mark);
  Applier::SaveApplyState(region->id(), state, &mark);  // Recovery takes its vote floor from it.
  context_.NextWorker().WriteDurably(
      std::move(mark), context_.strand,
      [this, task = std::move(task), install = std::move(install)]() mutable {
        context_.output->Install(std::move(task), [this, install = std::move(install)]() mutable {
          ResetLogFor(std::move(install));
        });
      });
}

void SnapshotInstaller::ResetLogFor(std::unique_ptr<Install> install) {
  const Peer& peer = *install->replica->peer;
  raftlog::LogBatch batch;
  ResetLog(peer.region_id(), peer.id(), install->hard, install->state, &batch);
  // Entries that followed the snapshot within one round are acknowledged along with it.
  PeerStorage::AddTo(peer.region_id().value, install->ready, &batch);
  context_.log_writer->Append(
      std::move(batch), /*sync=*/true, context_.strand,
      [this, install = std::move(install)](const LogWritten&) { Finish(install.get()); });
}

void SnapshotInstaller::Finish(Install* install) {
  Replica* replica = install->replica;
  Peer& peer = *replica->peer;
  context_.regions->Replace(peer.applier().shared_region(), {install->region});
  context_.regions->EndTransition(peer.region_id());
  context_.regions->Unclaim(peer.region_id());
  loop_.Send(&peer, peer.FinishInstall(install->region, install->state,
                                       std::move(install->ready.after_persist)));
  replica->size.measured_at = MonotonicTime();
  replicas_.MarkDirty(replica);
}

}  // namespace tikv::server
