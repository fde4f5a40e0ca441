#include "pd/cluster/rollbacks.h"

#include <algorithm>
#include <set>

#include "lib/base/status.h"
#include "proto/extension_fields.h"
#include "protocol/backup.h"
#include "protocol/fence.h"
#include "protocol/history_epoch.h"
#include "protocol/pd_recovery.h"
#include "protocol/timestamp.h"

namespace tikv::pd {
namespace {

bool HoldsForMostVoters(const metapb::Region& region,
                        absl::FunctionRef<bool(const metapb::Peer&)> holds) {
  int surplus = 0;
  for (const metapb::Peer& peer : region.peers()) {
    if (peer.role() != metapb::Learner) surplus += holds(peer) ? 1 : -1;
  }
  return surplus > 0;
}

uint64_t RollbackIdOf(const metapb::Store& store) {
  return ExtensionOf<replicapb::RollbackFields>(store).rollback_id();
}

}  // namespace

MetaOps NewEpochOps(Leadership* leader, const LockedState& state, int64_t not_before_ms) {
  MetaOps ops;
  const int64_t begin_ms = std::max(leader->NowMs(), not_before_ms);
  for (const auto& [key, value] :
       protocol::NewHistoryRecords(begin_ms, leader->random(state)->Next()))
    ops.push_back(meta::Op::Put(key, value));
  return ops;
}

void NoteLogPosition(const replicapb::RollbackFields& reported, int64_t now_ms,
                     metapb::Store* store) {
  auto known = ExtensionOf<replicapb::RollbackFields>(*store);
  if (reported.rollback_id() < known.rollback_id()) return;  // From an earlier process.
  if (reported.rollback_id() > known.rollback_id()) {
    known = reported;
    known.set_rollback_ms(now_ms);
  }
  known.set_log_position(std::max(known.log_position(), reported.log_position()));
  ReplaceExtension(store, known);
}

bool RollbackMayLoseCommits(const ClusterState& state, const metapb::Store& store) {
  // What another store may have needed to catch up, while this one still had its data.
  constexpr int64_t kCatchUpMs = 3'600'000;
  const StoreInfo* known = state.stores.Find(StoreId(store.id()));
  if (known == nullptr || RollbackIdOf(store) <= RollbackIdOf(known->meta)) return false;
  std::set<uint64_t> together = {store.id()};
  size_t stores = 0;
  for (const auto& [id, other] : state.stores.all()) {
    const int64_t at_ms = ExtensionOf<replicapb::RollbackFields>(other.meta).rollback_ms();
    if (at_ms != 0 && at_ms > known->heartbeat_ms() - kCatchUpMs) together.insert(id);
    stores += other.removed() ? 0 : 1;
  }
  if (state.loading || state.regions.reported() < state.regions.size() || !state.regions.Covered())
    return 2 * together.size() > std::min<size_t>(stores, state.config.replication().max_replicas);
  return std::ranges::any_of(state.regions.Scan("", "", 0), [&](const RegionPtr& region) {
    return HoldsForMostVoters(
        region->meta, [&](const metapb::Peer& peer) { return together.contains(peer.store_id()); });
  });
}

absl::Status CheckMayLoseCommits(const ClusterState& state, bool is_standby) {
  const RegionPtr first = state.regions.ByKey("");
  if (!is_standby &&
      (first == nullptr || protocol::FenceOf(first->meta) != protocol::FenceKind::kReadOnly))
    return absl::OkStatus();
  return FailedPrecondition(
      "this store starts from an older copy of its data, so its cluster may have lost commits, "
      "which a standby or a replaced primary cannot recover from: put the current data back, or "
      "set up a new standby");
}

PastRollbacks::PastRollbacks(const StoreTable& stores) {
  for (const auto& [store, info] : stores.all()) {
    if (const uint64_t id = RollbackIdOf(info.meta); id != 0) id_by_store_[store] = id;
  }
}

bool PastRollbacks::MayHaveUndone(const metapb::Region& region) const {
  return HoldsForMostVoters(region, [this](const metapb::Peer& peer) {
    const auto rollback = id_by_store_.find(peer.store_id());
    return rollback != id_by_store_.end() && peer.id() < rollback->second;
  });
}

void ExchangeEpochs(Leadership* leader, const pdpb::StoreHeartbeatRequest& request,
                    pdpb::StoreHeartbeatResponse* reply) {
  const auto key = std::string(protocol::kBackupConfigPath).append(protocol::kHistoryItem);
  const auto found = leader->host().meta->RangeLocal(meta::KeySelector::Single(key));
  if (!found.ok()) return;  // The next heartbeat tries again.
  replicapb::EpochFields own;
  for (const meta::KeyValue& item : found->kvs) {
    own.set_epoch(item.value);
    own.set_revision(item.mod_revision);
  }
  const auto begin_ms = [](const replicapb::EpochFields& fields) {
    return static_cast<int64_t>(protocol::HistoryEpoch::Decode(fields.epoch(), 0).begin_ts >>
                                protocol::kLogicalBits);
  };
  // A rebuilt PD has low revisions too, and a restore may begin an epoch in the past.
  const auto saved = ExtensionOf<replicapb::EpochFields>(request);
  if (saved.revision() <= own.revision() || begin_ms(saved) <= begin_ms(own))
    return Extend(reply, own);
  leader->Warn(
      {"a store knows a later history epoch, so PD's data is an older copy: watches and chains of "
       "backups begin anew"});
  const LockedState state = leader->Lock();
  leader->Write(state, NewEpochOps(leader, state, begin_ms(saved)));
}

}  // namespace tikv::pd
