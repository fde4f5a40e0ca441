#include "pd/cluster/heartbeats.h"

#include <algorithm>

#include "lib/env/clock.h"
#include "pd/cluster/rollbacks.h"
#include "proto/extension_fields.h"

namespace tikv::pd {
namespace {

absl::Status CheckRegionMeta(const metapb::Region& region) {
  if (RegionRegistry::IsWellFormed(region)) return absl::OkStatus();
  return InvalidArgument("invalid request region, {}", region.ShortDebugString().substr(0, 256));
}

bool LeaderIsPeer(const RegionInfo& region) {
  return std::ranges::any_of(region.meta.peers(), [&](const metapb::Peer& peer) {
    return peer.id() == region.leader.id() && peer.store_id() == region.leader.store_id();
  });
}

}  // namespace

absl::Status Heartbeats::FromStore(const pdpb::StoreHeartbeatRequest& request,
                                   pdpb::StoreHeartbeatResponse* reply) {
  Clock* clock = parts_.leader.host().clock;
  const MonotonicTime begin = clock->Now();
  bool has_recovered = false;
  {
    const LockedState state = parts_.leader.Lock();
    const bool was_recovering = state->recovery.halts_scheduling();
    RETURN_IF_ERROR(ApplyStoreReport(state, request, reply));
    if (ClusterMetrics* metrics = parts_.leader.metrics()) {
      const StoreInfo* store = state->stores.Find(StoreId(request.stats().store_id()));
      metrics->Of(*store).store_heartbeat->Observe(clock->Now() - begin);
    }
    has_recovered = was_recovering && !state->recovery.halts_scheduling();
  }
  ExchangeEpochs(&parts_.leader, request, reply);
  // A forced split may have displaced regions from the table.
  if (has_recovered) parts_.dispatcher.EndStreams();
  return absl::OkStatus();
}

absl::Status Heartbeats::ApplyStoreReport(const LockedState& state,
                                          const pdpb::StoreHeartbeatRequest& request,
                                          pdpb::StoreHeartbeatResponse* reply) {
  const pdpb::StoreStats& stats = request.stats();
  const StoreId id(stats.store_id());
  const StoreInfo* known = state->stores.Find(id);
  if (known == nullptr) RETURN_IF_ERROR(AskToRegisterAgain(*state, id));
  // In dr-auto-sync, most heartbeats only repeat the last statistics.
  const bool repeats = known != nullptr && request.has_dr_autosync_status() &&
                       known->stats.interval().end_timestamp() == stats.interval().end_timestamp();
  ASSIGN_OR_RETURN(const StoreInfo* store, parts_.stores.OnHeartbeat(state, request));
  if (!repeats) parts_.regions.NoteLoad(state, stats);
  parts_.dispatcher.OnStoreHeartbeat(state, id);
  parts_.mode.OnStoreHeartbeat(state, request, reply);
  parts_.format.LearnFromStore(state, *store, ClusterFormatIn(request));
  parts_.key_kinds.OnStoreHeartbeat(state, KeyKindsIn(request));
  AddKeyKinds(reply, state->key_kinds());
  reply->set_cluster_version(state->config.cluster_version().Text());
  AddClusterFormat(reply, state->usable_format());
  reply->set_state(store->meta.node_state());
  parts_.recovery.OnStoreHeartbeat(state, request, reply);
  return absl::OkStatus();
}

Heartbeats::Outcome Heartbeats::FromRegion(pdpb::RegionHeartbeatRequest* request,
                                           const std::shared_ptr<CommandStream>& stream,
                                           bool wait) {
  Leadership& leader = parts_.leader;
  ClusterMetrics* metrics = leader.metrics();
  const bool timed = metrics != nullptr && region_heartbeats_++ % ClusterMetrics::kTimedOneIn == 0;
  StageTimer timer(timed ? &metrics->stages : nullptr, ClusterMetrics::kTimedOneIn,
                   leader.host().clock);
  const StoreId store(request->leader().store_id());
  absl::Status valid = CheckRegionMeta(request->region());
  std::shared_ptr<RegionInfo> region = TakeRegion(request);
  timer.End(HeartbeatStages::kDecode);

  const std::optional<LockedState> locked = wait ? leader.Lock() : leader.TryLock();
  if (!locked) return {.busy = true};
  const LockedState& state = *locked;
  timer.End(HeartbeatStages::kLock);
  const StoreInfo* info = state->stores.Find(store);
  if (info == nullptr) return {.end = Unknown("invalid store ID {}, not found", store.value)};
  ClusterMetrics::OfStore* counted = metrics == nullptr ? nullptr : &metrics->Of(*info);
  if (valid.ok() && !LeaderIsPeer(*region)) {
    return {.rejection = fmt::format("invalid request leader, {} is not a peer of region {}",
                                     region->leader.ShortDebugString(), region->id().value)};
  }
  if (valid.ok()) valid = parts_.regions.CheckFresh(state, *region);
  if (!valid.ok()) {
    if (counted != nullptr) counted->refused->Add();
    return {.rejection = std::string(Message(valid))};
  }
  timer.End(HeartbeatStages::kValidate);

  // Only now: a bad report must not take a store's commands away from it.
  const bool bound = stream != nullptr && parts_.dispatcher.BindStream(state, store, stream);
  Outcome out{.command = ApplyRegionReport(state, std::move(region), stream != nullptr, &timer)};
  if (counted == nullptr) return out;
  counted->reports->Add();
  if (bound) counted->bound->Add();
  if (out.command) {
    counted->commands->Add();
    counted->messages->Add();
  }
  if (timed && stream != nullptr) {
    timer.End(HeartbeatStages::kCommands);
    counted->region_heartbeat->Observe(timer.total(), ClusterMetrics::kTimedOneIn);
  }
  return out;
}

std::optional<pdpb::RegionHeartbeatResponse> Heartbeats::ApplyRegionReport(
    const LockedState& state, std::shared_ptr<RegionInfo> region, bool has_stream,
    StageTimer* timer) {
  const ClusterView view = parts_.dispatcher.View(state);
  region->split_at_ms = view.now_ms;
  const RegionPtr kept = region;
  const RegionTable::Change change = parts_.regions.Put(state, std::move(region), view.now_ms);
  timer->End(HeartbeatStages::kPut);
  parts_.checkers.OnRegionHeartbeat(state, view, *kept, change);
  if (!has_stream) return std::nullopt;
  auto command = parts_.dispatcher.OnRegionHeartbeat(state, view, *kept);
  // A region that just changed is the likeliest to need something; the patrol sees the rest.
  if (command || !change.meta_changed || !parts_.checkers.Check(state, view, kept)) return command;
  return parts_.dispatcher.OnRegionHeartbeat(state, view, *kept);
}

void Heartbeats::KeepRefused(pdpb::RegionHeartbeatRequest* request) {
  if (parts_.leader.term() != 0 && parts_.leader.bootstrapped()) FromRegion(request, nullptr);
}

}  // namespace tikv::pd
