#include "pd/cluster/rollbacks.h"

#include <algorithm>
#include <set>

#include "proto/extension_fields.h"
#include "protocol/backup.h"
#include "protocol/history_epoch.h"
#include "protocol/pd_recovery.h"
#include "protocol/timestamp.h"

namespace tikv::pd {

MetaOps NewEpochOps(Leadership* leader, const LockedState& state, int64_t not_before_ms) {
  MetaOps ops;
  const int64_t begin_ms = std::max(leader->NowMs(), not_before_ms);
  for (const auto& [key, value] :
       protocol::NewHistoryRecords(begin_ms, leader->random(state)->Next()))
    ops.push_back(meta::Op::Put(key, value));
  return ops;
}

bool NoteLogPosition(const replicapb::RollbackFields& reported, int64_t now_ms,
                     metapb::Store* store) {
  auto known = ExtensionOf<replicapb::RollbackFields>(*store);
  if (reported.rollback_id() < known.rollback_id()) return false;  // From an earlier process.
  const bool is_new = reported.rollback_id() > known.rollback_id();
  if (is_new) {
    known = reported;
    known.set_rollback_ms(now_ms);
  }
  known.set_log_position(std::max(known.log_position(), reported.log_position()));
  ReplaceExtension(store, known);
  return is_new;
}

bool RollbackMayLoseCommits(const ClusterState& state, const StoreInfo& store) {
  constexpr int64_t kCatchUpMs =
      3'600'000;  // For another store, while this one still had its data.
  std::set<uint64_t> together;
  size_t stores = 0;
  for (const auto& [id, other] : state.stores.all()) {
    const int64_t at_ms = ExtensionOf<replicapb::RollbackFields>(other.meta).rollback_ms();
    if (at_ms != 0 && at_ms > store.heartbeat_ms() - kCatchUpMs) together.insert(id);
    stores += other.removed() ? 0 : 1;
  }
  if (state.loading || !state.regions.Covered())
    return 2 * together.size() > std::min<size_t>(stores, state.config.replication().max_replicas);
  return std::ranges::any_of(state.regions.Scan("", "", 0), [&](const RegionPtr& region) {
    int surplus = 0;
    for (const metapb::Peer& peer : region->meta.peers()) {
      if (peer.role() != metapb::Learner) surplus += together.contains(peer.store_id()) ? 1 : -1;
    }
    return surplus > 0;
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
