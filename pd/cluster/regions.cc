// Region heartbeats, splits and operators of a Cluster.
#include <algorithm>

#include "lib/base/bytes.h"
#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/env/clock.h"
#include "pd/cluster/cluster.h"
#include "pd/schedule/builder.h"

namespace tikv::pd {
namespace {

bool HasPeer(const RegionInfo& r, const metapb::Peer& leader) {
  return std::any_of(r.meta.peers().begin(), r.meta.peers().end(), [&](const metapb::Peer& p) {
    return p.id() == leader.id() && p.store_id() == leader.store_id();
  });
}

absl::Status CheckFresh(const ClusterState& state, const RegionInfo& region) {
  RETURN_IF_ERROR(state.regions.Check(region));
  if (!state.merges.Outdates(region)) return absl::OkStatus();
  return FailedPrecondition("region is stale: region {} has been merged", Describe(region));
}

// What a region of sane size never exceeds; bounds what one message can make us keep.
constexpr int kMaxPeers = 256;
constexpr uint32_t kMaxSplits = 10'000;  // Of one region at a time.

}  // namespace

Cluster::HeartbeatOutcome Cluster::RegionHeartbeat(pdpb::RegionHeartbeatRequest* request,
                                                   const std::shared_ptr<OrderSink>& stream,
                                                   bool wait) {
  HeartbeatOutcome out;
  const bool timed = metrics_ != nullptr && heartbeats_++ % ClusterMetrics::kTimedOneIn == 0;
  StageTimer timer(timed ? &metrics_->stages : nullptr, ClusterMetrics::kTimedOneIn, host_.clock);
  const uint64_t store = request->leader().store_id();
  const bool valid = request->region().id() != 0 && request->region().peers_size() > 0 &&
                     request->region().peers_size() <= kMaxPeers;
  std::string shown = valid ? "" : request->region().ShortDebugString().substr(0, 256);
  std::shared_ptr<RegionInfo> region = TakeRegion(request);
  const bool sound = valid && region->HasValidRange();
  timer.End(HeartbeatStages::kDecode);

  const auto lock = wait ? std::unique_lock(mu_) : std::unique_lock(mu_, std::try_to_lock);
  out.busy = !lock.owns_lock();
  if (out.busy) return out;
  timer.End(HeartbeatStages::kLock);
  const StoreInfo* info = state_.stores.Find(StoreId(store));
  if (info == nullptr) {
    out.end = Unknown("invalid store ID {}, not found", store);
    return out;
  }
  ClusterMetrics::OfStore* counted = metrics_ == nullptr ? nullptr : &metrics_->Of(*info);
  if (!sound) {
    if (counted != nullptr) counted->refused->Add();
    out.rejection = fmt::format("invalid request region, {}", shown);
    return out;
  }
  if (!HasPeer(*region, region->leader)) {
    out.rejection = fmt::format("invalid request leader, {} is not a peer of region {}",
                                region->leader.ShortDebugString(), region->id().value);
    return out;
  }
  if (absl::Status s = CheckFresh(state_, *region); !s.ok()) {
    out.rejection = std::string(Message(s));
    if (counted != nullptr) counted->refused->Add();
    return out;
  }
  timer.End(HeartbeatStages::kValidate);
  // Only from here on: what is wrong must not take a store's orders away from it.
  if (stream != nullptr && streams_[store] != stream) {
    streams_[store] = stream;
    if (counted != nullptr) counted->bound->Add();
  }
  if (counted != nullptr) counted->reports->Add();
  const ClusterView view = View();
  region->split_at_ms = view.now_ms;
  RegionPtr kept = region;
  std::unique_lock routing(routing_mu_);
  RegionTable::Change change = state_.regions.Put(std::move(region));
  routing.unlock();
  if (change.meta_changed || change.leader_changed) state_.hot.OnRegionChanged(*kept);
  timer.End(HeartbeatStages::kPut);
  const bool save = cache_ != nullptr && (change.meta_changed || change.leader_changed);
  if (metrics_ != nullptr) metrics_->CountRegion(save);
  if (cache_ != nullptr) {
    if (save) cache_->Save(kept);
    for (const RegionPtr& gone : change.removed) cache_->Remove(gone->id());
  }
  PersistMerges(*kept, change.removed);
  for (const RegionPtr& gone : change.removed) state_.patrol.Forget(gone->id());
  // A region may go to sleep right after an election, so this can be its last report for long.
  const bool new_leader = change.leader_changed && state_.rules.customized();
  if (change.first_report || change.meta_changed || new_leader || !kept->down_peers.empty()) {
    state_.patrol.Notice(view, *kept);
  }
  if (change.first_report) state_.last_first_report_ms = view.now_ms;
  if (stream == nullptr) return out;
  pdpb::RegionHeartbeatResponse order;
  bool has_order = state_.operators.OnHeartbeat(view, *kept, &order);
  if (!has_order && state_.prepared && change.meta_changed) {
    // A region that just changed is the likeliest to need something; the patrol sees the rest.
    TryCheck(view, kept);
    has_order = state_.operators.OnHeartbeat(view, *kept, &order);
  }
  if (has_order) out.order = std::move(order);
  if (counted == nullptr) return out;
  if (has_order) {
    counted->orders->Add();
    counted->messages->Add();
  }
  if (timed) {
    timer.End(HeartbeatStages::kOrders);
    counted->region_heartbeat->Observe(std::chrono::duration<double>(timer.total()).count(),
                                       ClusterMetrics::kTimedOneIn);
  }
  return out;
}

void Cluster::PersistMerges(const RegionInfo& target, const std::vector<RegionPtr>& replaced) {
  for (const RegionPtr& source : replaced) {
    // The old merges that an outdated region cache reveals would push the recent ones out.
    if (!source->reported || !target.Covers(*source)) continue;
    const MergeHistory::Record record = state_.merges.Add(*source, target);
    writer_.Write(term_,
                  {meta::Op::Put(keys_->Merges() + std::to_string(record.slot), record.value)},
                  nullptr);
  }
}

void Cluster::KeepRefusedHeartbeat(pdpb::RegionHeartbeatRequest* request) {
  if (loaded() && bootstrapped_) RegionHeartbeat(request, nullptr);
}

bool Cluster::TryCheck(const ClusterView& view, const RegionPtr& region) {
  if (state_.halted()) return false;
  if (metrics_ != nullptr) metrics_->CountCheck("check");
  std::optional<Operator> op = state_.checker.Check(view, region);
  if (!op) return false;
  if (metrics_ != nullptr) {
    op->merge_partner ? metrics_->OnMergeCheck("new-operator")
                      : metrics_->CountCheck("new_operator");
  }
  // Refused when a limit is used up: the patrol tries again.
  state_.operators.Add(view, *std::move(op)).IgnoreError();
  return true;
}

std::vector<RegionPtr> Cluster::ScanRegions(std::string_view start, std::string_view end,
                                            int64_t limit) const {
  constexpr int64_t kPage = 1'024;
  std::vector<RegionPtr> out;
  std::string from(start);
  while (true) {
    const int64_t wanted = limit > 0 ? std::min(kPage, limit - std::ssize(out)) : kPage;
    CHECK_GT(wanted, 0);
    std::vector<RegionPtr> page =
        WithRegions([&](const RegionTable& regions) { return regions.Scan(from, end, wanted); });
    if (page.empty()) return out;
    // Since the last page, a region may have grown over those before it.
    while (!out.empty() && out.back()->end() > page.front()->start()) out.pop_back();
    out.insert(out.end(), std::make_move_iterator(page.begin()),
               std::make_move_iterator(page.end()));
    from = out.back()->end();
    const bool at_end = from.empty() || (!end.empty() && from >= end);
    if (at_end || std::ssize(page) < wanted || std::ssize(out) == limit) return out;
  }
}

void Cluster::EndStreams() {
  decltype(streams_) streams;
  {
    std::lock_guard lock(mu_);
    streams.swap(streams_);
  }
  for (const auto& [store, stream] : streams) {
    if (stream != nullptr) stream->End();
  }
}

void Cluster::CloseStream(const OrderSink* stream) {
  std::vector<std::shared_ptr<OrderSink>> closed;  // Freed outside the lock.
  std::lock_guard lock(mu_);
  // The entry stays, empty: the store has probably died, long before its silence would show it.
  for (auto& [store, bound] : streams_) {
    if (bound.get() == stream) closed.push_back(std::move(bound));
  }
}

void Cluster::DropRegion(RegionId id) {
  std::lock_guard lock(mu_);
  std::lock_guard routing(routing_mu_);
  if (state_.regions.Remove(id) != nullptr && cache_ != nullptr) cache_->Remove(id);
}

void Cluster::DropAllRegions() {
  RegionTable dropped;  // Freed outside the locks.
  {
    std::lock_guard lock(mu_);
    std::lock_guard routing(routing_mu_);
    std::swap(dropped, state_.regions);
  }
  if (cache_ != nullptr) cache_->Clear().IgnoreError();
}

void Cluster::AskBatchSplit(const metapb::Region& region, uint32_t count,
                            Callback<absl::StatusOr<std::vector<pdpb::SplitID>>> done) {
  absl::Status refused;
  {
    std::lock_guard lock(mu_);
    RegionPtr known = state_.regions.ById(RegionId(region.id()));
    const auto& asked = region.region_epoch();
    if (!state_.config.schedule().allow_split) {
      refused =
          FailedPrecondition("[PD:schedule:ErrSchedulingIsHalted]tikv split region is not enabled");
    } else if (state_.recovery.halts_scheduling()) {
      refused = FailedPrecondition("unsafe recovery is running");
    } else if (state_.config.dr().active() && state_.config.dr().pause_region_split &&
               state_.dr.phase() != DrAutoSync::Phase::kSync) {
      refused = FailedPrecondition("region split is paused by replication mode");
    } else if (known == nullptr) {
      refused = NotFound("region {} not found", region.id());
    } else if (const auto& e = known->meta.region_epoch();
               asked.version() < e.version() || asked.conf_ver() < e.conf_ver()) {
      refused = InvalidArgument("invalid region epoch, request: {}, current: {}",
                                asked.ShortDebugString(), e.ShortDebugString());
    } else if (count > kMaxSplits || region.peers_size() > kMaxPeers) {
      refused = InvalidArgument("split count {} is too large", count);
    }
  }
  if (!refused.ok()) return std::move(done)(refused);
  if (count == 0) return std::move(done)(std::vector<pdpb::SplitID>());
  const uint64_t peers = region.peers_size();
  AllocIds(count * (1 + peers),
           [this, count, peers, done = std::move(done)](absl::StatusOr<uint64_t> last) mutable {
             if (!last.ok()) return std::move(done)(last.status());
             uint64_t next = *last - count * (1 + peers) + 1;
             std::vector<pdpb::SplitID> ids(count);
             for (pdpb::SplitID& id : ids) {
               // Only if PD's data was put back from an older copy.
               if (WithRegions([next](const RegionTable& t) { return t.ById(RegionId(next)); })) {
                 return std::move(done)(FailedPrecondition(
                     "region id {} is in use: PD's data is older than the stores'", next));
               }
               id.set_new_region_id(next++);
               for (uint64_t i = 0; i < peers; ++i) id.add_new_peer_ids(next++);
             }
             std::move(done)(std::move(ids));
           });
}

void Cluster::ReportSplit(const std::vector<metapb::Region>& parts) {
  const bool usable = std::ranges::all_of(parts, [](const metapb::Region& part) {
    return part.id() != 0 && part.peers_size() > 0 && part.peers_size() <= kMaxPeers &&
           (part.end_key().empty() || part.start_key() < part.end_key());
  });
  if (!usable || parts.size() > kMaxSplits + 1) return;
  std::lock_guard lock(mu_);
  // A recovery may force a split that was never committed, over the keys of regions that serve.
  if (state_.recovery.halts_scheduling()) return;
  std::unique_lock routing(routing_mu_);
  const RegionTable::Split split = state_.regions.PutSplit(parts);
  routing.unlock();
  if (cache_ == nullptr) return;
  for (const RegionPtr& part : split.added) cache_->Save(part);
  for (const RegionPtr& gone : split.removed) cache_->Remove(gone->id());
}

absl::Status Cluster::AddOperator(
    const std::function<absl::StatusOr<Operator>(const ClusterView&, ClusterState&)>& build) {
  {
    std::lock_guard lock(mu_);
    const ClusterView view = View();
    ASSIGN_OR_RETURN(Operator op, build(view, state_));
    RETURN_IF_ERROR(state_.operators.Add(view, std::move(op)));
  }
  SendDueOrders();
  return absl::OkStatus();
}

absl::Status Cluster::Scatter(RegionId id, const ScatterOptions& options) {
  std::lock_guard lock(mu_);
  const RegionPtr region = state_.regions.ById(id);
  if (region == nullptr) {
    if (metrics_ != nullptr) metrics_->CountScatter("skip", "no-region");
    return NotFound("[PD:region:ErrRegionNotFound]region {} not found", id.value);
  }
  const auto added = state_.scatterer.Scatter(View(), region, options, &state_.operators);
  if (metrics_ != nullptr && !added.value_or(false)) {
    metrics_->CountScatter(added.ok() ? "unnecessary" : "fail", "");
  }
  if (added.ok()) return absl::OkStatus();
  // TiDB and BR retry on this wording.
  return FailedPrecondition("failed to create scatter region operator: {}",
                            Message(added.status()));
}

void Cluster::SendDueOrders() {
  constexpr int64_t kResendMs = 2'000;
  std::vector<std::pair<std::shared_ptr<OrderSink>, pdpb::RegionHeartbeatResponse>> out;
  {
    std::lock_guard lock(mu_);
    const ClusterView view = View();
    for (auto& order : state_.operators.Resend(view, view.now_ms - kResendMs)) {
      auto stream = streams_.find(order.target_peer().store_id());
      if (stream == streams_.end() || stream->second == nullptr) continue;
      out.emplace_back(stream->second, std::move(order));
    }
  }
  for (auto& [stream, order] : out) {
    order.mutable_header()->set_cluster_id(cluster_id());
    stream->Send(order);
  }
}

}  // namespace tikv::pd
