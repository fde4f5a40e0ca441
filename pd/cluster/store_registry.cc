#include "pd/cluster/store_registry.h"

#include <fmt/format.h>

#include <algorithm>

#include "lib/base/check.h"
#include "pd/cluster/rollbacks.h"
#include "pd/meta/standby_position.h"
#include "pd/schedule/feasibility.h"
#include "pd/schedule/filter.h"
#include "proto/extension_fields.h"
#include "protocol/reason.h"

namespace tikv::pd {
namespace {

std::map<std::string, std::string> LabelsOf(const StoreInfo& store) {
  std::map<std::string, std::string> labels;
  for (const metapb::StoreLabel& label : store.meta.labels()) labels[label.key()] = label.value();
  return labels;
}

}  // namespace

void StoreRegistry::Put(const metapb::Store& store, Done done) {
  const bool is_standby = meta::ReadStandbyPosition(leader_->host().meta).value_or(0).has_value();
  absl::Status status;
  bool loses_commits = false;
  {
    const LockedState state = leader_->Lock();
    loses_commits = RollbackMayLoseCommits(*state, store);
    if (loses_commits) status = CheckMayLoseCommits(*state, is_standby);
    if (status.ok()) status = Register(state, store);
    if (status.ok()) {
      StoreInfo& known = *stores_.FindMutable(StoreId(store.id()));
      NoteLogPosition(ExtensionOf<replicapb::RollbackFields>(store), leader_->NowMs(), &known.meta);
      MetaOps ops = loses_commits ? NewEpochOps(leader_, state) : MetaOps();
      if (loses_commits) regions_->ForgetRolledBack(state, &ops);
      ops.push_back(StoreOp(known));
      leader_->Write(state, std::move(ops), std::exchange(done, nullptr));
      format_->Raise(state);
    }
  }
  if (status.ok()) {
    if (loses_commits) dispatcher_->EndStreams();  // So that all regions report again.
    return;
  }
  if (IsServerTooOld(status)) leader_->Warn({std::string(Message(status))});
  leader_->AnswerWhenDurable(std::move(status), std::move(done));
}

absl::Status StoreRegistry::Register(const LockedState& state, const metapb::Store& store) {
  RETURN_IF_ERROR(CheckStoreFormat(stores_, state->format, store));
  const std::optional<StoreInfo> before = Copy(StoreId(store.id()));
  ASSIGN_OR_RETURN(const StoreInfo* after,
                   stores_.Put(store, state->config.cluster_version(), leader_->NowMs(),
                               state->config.replication().label_rule()));
  OnChanged(state, before, *after);
  settings_->RaiseClusterVersion(state);
  return absl::OkStatus();
}

void StoreRegistry::Remove(StoreId id, bool destroyed, Done done) {
  const auto remove = [&](const LockedState& state) -> absl::Status {
    if (!state->rules.customized()) {
      return stores_.Remove(id, destroyed, state->config.replication().max_replicas);
    }
    if (!destroyed) RETURN_IF_ERROR(CheckRulesWithout(leader_->View(state), id));
    return stores_.Remove(id, destroyed, /*needed=*/1);
  };
  Change(id, remove, std::move(done));
}

void StoreRegistry::CancelRemoval(StoreId id, Done done) {
  const auto restore = [&](const LockedState&) { return stores_.Restore(id); };
  Change(id, restore, std::move(done));
}

void StoreRegistry::ForgetTombstones(Done done) {
  constexpr size_t kMaxPerCall = 60;  // They take one transaction.
  const auto forget = [&](const LockedState& state,
                          MetaOps* ops) -> absl::StatusOr<std::vector<uint64_t>> {
    if (state->loading)
      return protocol::WithReason(protocol::Reasons::TEMPORARY,
                                  Unavailable("regions are still being loaded"));
    std::vector<uint64_t> empty, occupied;
    for (const auto& [id, store] : stores_.all()) {
      if (!store.removed()) continue;
      (state->regions.OfStore(store.id()).region_count() > 0 ? occupied : empty).push_back(id);
    }
    empty.resize(std::min(empty.size(), kMaxPerCall));
    for (const uint64_t id : empty) {
      stores_.Erase(StoreId(id));
      settings_->RemoveStoreLimit(state, StoreId(id));
      min_resolved_ts_.Forget(StoreId(id));
      ops->push_back(meta::Op::Delete(leader_->keys().Store(id)));
    }
    ops->push_back(settings_->ConfigOp(state));
    return occupied;
  };
  leader_->Change<std::vector<uint64_t>>(
      forget, [done = std::move(done)](absl::StatusOr<std::vector<uint64_t>> occupied) mutable {
        if (!occupied.ok() || occupied->empty()) return std::move(done)(occupied.status());
        std::move(done)(FailedPrecondition("failed stores: {}: tombstone store still has regions",
                                           fmt::join(*occupied, ", ")));
      });
}

void StoreRegistry::SetLabels(StoreId id, const std::map<std::string, std::string>& labels,
                              bool replace, Done done) {
  const auto set = [&](const LockedState& state) {
    return stores_.SetLabels(id, labels, replace, state->config.replication().label_rule());
  };
  Change(id, set, std::move(done));
}

void StoreRegistry::DeleteLabel(StoreId id, const std::string& key, Done done) {
  const auto remove = [&](const LockedState& state) {
    return stores_.DeleteLabel(id, key, state->config.replication().label_rule());
  };
  Change(id, remove, std::move(done));
}

void StoreRegistry::SetWeight(StoreId id, double leader, double region, Done done) {
  const auto set = [&](const LockedState&) { return stores_.SetWeight(id, leader, region); };
  Change(id, set, std::move(done));
}

void StoreRegistry::SetLimit(StoreId id, std::string_view kind, double rate, Done done) {
  const auto set = [&](const LockedState& state) -> absl::Status {
    RETURN_IF_ERROR(stores_.Get(id).status());
    settings_->SetStoreLimit(state, id, kind, rate);
    return absl::OkStatus();
  };
  Change(id, set, std::move(done));
}

bool StoreRegistry::ReportMinResolvedTs(StoreId id, uint64_t ts) {
  const LockedState state = leader_->Lock();
  const StoreInfo* store = stores_.Find(id);
  if (store == nullptr || store->removed()) return false;
  min_resolved_ts_.Report(id, ts);
  return true;
}

uint64_t StoreRegistry::ClusterMinResolvedTs() {
  const LockedState state = leader_->Lock();
  return min_resolved_ts_.OfCluster(stores_, state->regions);
}

void StoreRegistry::Reset(const LockedState&) {
  stores_.Clear();
  progress_ = StoreProgress();
  min_resolved_ts_ = MinResolvedTs();
}

void StoreRegistry::Load(const LockedState&, StoreTable stores) {
  for (const auto& [id, old] : stores_.all()) {
    if (StoreInfo* store = stores.FindMutable(StoreId(id))) store->KeepVolatile(old);
  }
  stores_ = std::move(stores);
  stores_.ForgetFuture(leader_->NowMs());
}

absl::StatusOr<const StoreInfo*> StoreRegistry::OnHeartbeat(
    const LockedState& state, const pdpb::StoreHeartbeatRequest& request) {
  const pdpb::StoreStats& stats = request.stats();
  const int64_t now_ms = leader_->NowMs();
  RETURN_IF_ERROR(stores_.Heartbeat(stats, now_ms));
  StoreInfo* store = stores_.FindMutable(StoreId(stats.store_id()));
  CHECK(store != nullptr);
  store->stats.clear_peer_stats();  // Clients that ask for the store have no use for them.
  const auto reported = ExtensionOf<replicapb::RollbackFields>(request);
  const bool has_written =
      reported.log_position() > ExtensionOf<replicapb::RollbackFields>(store->meta).log_position();
  NoteLogPosition(reported, now_ms, &store->meta);
  // The next leader starts from the saved time, which must not make a living store look down.  It
  // needs the log's position to notice a rollback.
  const int64_t save_every_ms =
      std::min(kPersistHeartbeatMs, state->config.schedule().max_store_down_ms / 3);
  if (has_written || now_ms - store->persisted_heartbeat_ms > save_every_ms) {
    store->persisted_heartbeat_ms = now_ms;
    leader_->Write(state, {StoreOp(*store)});
  }
  return store;
}

void StoreRegistry::Destroy(const LockedState&, StoreId id, MetaOps* ops) {
  StoreInfo* store = stores_.FindMutable(id);
  if (store == nullptr || store->removed()) return;
  store->meta.set_state(metapb::Tombstone);
  store->meta.set_node_state(metapb::Removed);
  store->meta.set_physically_destroyed(true);
  ops->push_back(StoreOp(*store));
}

void StoreRegistry::AdvanceStates(const LockedState& state) {
  constexpr size_t kSmallCluster = 100;
  CHECK(!state->loading);
  const RegionTable& regions = state->regions;
  // Counts are only complete when every key's region has been reported to this leader: a store
  // that looks empty before that may hold the last replica of something.
  const bool complete = regions.reported() == regions.size() && regions.Covered();
  TrackProgress(state);
  for (const auto& [id, store] : stores_.all()) {
    const size_t held = regions.OfStore(store.id()).region_count();
    if (store.preparing() &&
        (regions.size() < kSmallCluster || held > 0 ||
         store.uptime_s() * 1000 > state->config.schedule().max_store_preparing_ms)) {
      stores_.Serve(store.id()).IgnoreError();
      leader_->Write(state, {StoreOp(store)});
    } else if (store.removing() && held == 0 && (store.meta.physically_destroyed() || complete) &&
               stores_.Bury(store.id(), held).ok()) {
      leader_->Write(state, {StoreOp(store)});
      settings_->RaiseClusterVersion(state);
    }
  }
}

void StoreRegistry::UpdateLeaderPauses(const LockedState& state) {
  for (const auto& [id, unused] : stores_.all()) {
    StoreInfo* store = stores_.FindMutable(StoreId(id));
    store->pause_leader_in = store->pause_leader_out = store->slow_evicted = false;
  }
  for (const StoreId id : dispatcher_->StoresWithBrokenStream(state)) {
    if (StoreInfo* store = stores_.FindMutable(id)) store->pause_leader_in = true;
  }
  for (const SchedulerEntry& entry : state->schedulers) {
    const std::string type = entry.scheduler->type();
    for (const StoreId id : entry.scheduler->Stores()) {
      StoreInfo* store = stores_.FindMutable(id);
      if (store == nullptr) continue;
      store->pause_leader_in |= type == "evict-leader";
      store->pause_leader_out |= type == "grant-leader";
      store->slow_evicted |= type == "evict-slow-store";
    }
  }
}

void StoreRegistry::Change(StoreId id, absl::FunctionRef<absl::Status(const LockedState&)> change,
                           Done done) {
  leader_->Change(
      [&](const LockedState& state, MetaOps* ops) -> absl::Status {
        const std::optional<StoreInfo> before = Copy(id);
        RETURN_IF_ERROR(change(state));
        ASSIGN_OR_RETURN(const StoreInfo* store, stores_.Get(id));
        OnChanged(state, before, *store);
        const Keys& keys = leader_->keys();
        *ops = {StoreOp(*store),
                meta::Op::Put(keys.LeaderWeight(id.value), fmt::format("{}", store->leader_weight)),
                meta::Op::Put(keys.RegionWeight(id.value), fmt::format("{}", store->region_weight)),
                settings_->ConfigOp(state)};
        return absl::OkStatus();
      },
      std::move(done));
}

std::optional<StoreInfo> StoreRegistry::Copy(StoreId id) const {
  const StoreInfo* store = stores_.Find(id);
  return store == nullptr ? std::nullopt : std::optional(*store);
}

void StoreRegistry::OnChanged(const LockedState& state, const std::optional<StoreInfo>& before,
                              const StoreInfo& after) {
  checkers_->Hurry(state);
  if (!before) return;
  if (LabelsOf(*before) != LabelsOf(after)) checkers_->RecheckAll(state);
  mode_->OnStoreChanged(state, *before, after);
}

void StoreRegistry::TrackProgress(const LockedState& state) {
  constexpr int64_t kLongestPauseMs = 120'000;  // Between two replicas of one filling.
  const ClusterView view = dispatcher_->View(state);
  std::vector<StoreId> gaining;
  for (const auto& [id, store] : stores_.all()) {
    const StoreRegions& held = state->regions.OfStore(store.id());
    if (store.removing() || (store.up() && IsLost(view, store) && held.region_count() > 0)) {
      // Until every region has been reported nobody knows what the store holds.
      if (state->regions.reported() < state->regions.size()) continue;
      progress_.Update(store.id(), store.removing() ? kRemoving : kRepairing,
                       static_cast<double>(held.region_size_mib), view.now_ms);
    } else if (store.up() && state->operators.Balances(store.id(), StoreWork::kAdd,
                                                       view.now_ms - kLongestPauseMs)) {
      gaining.push_back(store.id());
    } else {
      progress_.Forget(store.id());
    }
  }
  if (!gaining.empty()) TrackFilling(view, gaining);
}

// Balancing all the time moves a replica here and there, and stops a little short of even.
void StoreRegistry::TrackFilling(const ClusterView& view, const std::vector<StoreId>& stores) {
  std::map<StoreId, double> shares = FairSharesMib(view);
  for (const StoreId id : stores) {
    const double share = shares[id];
    const double slack = std::max(static_cast<double>(view.regions.average_size_mib()), share / 50);
    const double left =
        share - slack - static_cast<double>(view.regions.OfStore(id).region_size_mib);
    const std::optional<Progress> so_far = progress_.Of(id);
    const bool begun = so_far && so_far->action == kPreparing;
    if (left > (begun ? 0 : share / 5)) {
      progress_.Update(id, kPreparing, left, view.now_ms);
    } else {
      progress_.Forget(id);
    }
  }
}

meta::Op StoreRegistry::StoreOp(const StoreInfo& store) const {
  return meta::Op::Put(leader_->keys().Store(store.meta.id()), store.meta.SerializeAsString());
}

}  // namespace tikv::pd
