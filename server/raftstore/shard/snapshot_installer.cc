#include "server/raftstore/shard/snapshot_installer.h"

#include <utility>

#include "lib/base/check.h"
#include "lib/base/probe.h"
#include "server/raftstore/apply/snapshot_header.h"
#include "server/raftstore/pipeline/records.h"

namespace tikv::server {

bool SnapshotInstaller::MayAccept(const raft_serverpb::RaftMessage& message) const {
  const absl::StatusOr<Applier> state = DecodeSnapshotHeader(message.message().snapshot());
  if (!state.ok()) return false;
  const RegionPtr& region = state->shared_region();
  if (const Replica* replica = replicas_.Find(RegionId(region->id()))) {
    const Peer& peer = *replica->peer;
    if (peer.progress().applying() || peer.id().value > message.to_peer().id()) return false;
  }
  return context_.regions->MayClaim(*region);
}

bool SnapshotInstaller::Accept(const Peer& peer, const raft_serverpb::RaftMessage& message,
                               std::shared_ptr<SnapshotFiles> files) {
  const absl::StatusOr<Applier> state = DecodeSnapshotHeader(message.message().snapshot());
  if (files == nullptr || !state.ok()) return false;
  const RegionPtr& region = state->shared_region();
  if (region->id() != peer.region_id().value || FindPeerById(*region, peer.id().value) == nullptr) {
    return false;
  }
  if (peer.progress().applying()) return false;  // Its worker would write over the snapshot.
  if (!context_.regions->Claim(region)) {
    PROBE("store: a snapshot waits for a neighbour to shrink");
    return false;
  }
  CHECK(!peer.installing() && !HasAccepted(peer.region_id())) << "claimed twice";
  accepted_.emplace(peer.region_id(), Accepted{*state, std::move(files)});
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
  const Applier& snapshot = accepted.mapped().state;
  const RegionPtr& region = snapshot.shared_region();
  const ApplyState& state = snapshot.state();
  CHECK_EQ(state.applied, ready.snapshot->metadata().index());
  InstallTask task{.region = *region,
                   .state = state,
                   .merge = snapshot.merge(),
                   .had_data = peer.initialized(),
                   .old_start = peer.region().start_key(),
                   .old_end = peer.region().end_key(),
                   .files = std::move(accepted.mapped().files)};
  const eraftpb::HardState hard = peer.raft().hard_state();
  auto install = std::make_unique<Install>(
      Install{replica, snapshot, {hard.term(), hard.vote(), hard.commit()}, std::move(ready)});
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
  CHECK(install->replica->peer->installing());
  CHECK_GE(install->hard.commit, install->snapshot.state().applied);
  const Peer& peer = *install->replica->peer;
  raftlog::LogBatch batch;
  ResetLog(peer.region_id(), peer.id(), install->hard, install->snapshot.state(), &batch);
  // Entries that followed the snapshot within one round are acknowledged along with it.
  PeerStorage::AddTo(peer.region_id().value, install->ready, &batch);
  context_.log_writer->Append(
      std::move(batch), /*sync=*/true, context_.strand,
      [this, install = std::move(install)](const LogWritten&) { Finish(install.get()); });
}

void SnapshotInstaller::Finish(Install* install) {
  Replica* replica = install->replica;
  Peer& peer = *replica->peer;
  context_.regions->Replace(peer.applier().shared_region(), {install->snapshot.shared_region()});
  context_.regions->EndTransition(peer.region_id());
  context_.regions->Unclaim(peer.region_id());
  loop_.Send(&peer, peer.FinishInstall(install->snapshot, std::move(install->ready.after_persist)));
  replica->doubt.announced = nullptr;
  replica->size.measured_at = MonotonicTime();
  replicas_.MarkDirty(replica);
}

}  // namespace tikv::server
