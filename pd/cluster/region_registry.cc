#include "pd/cluster/region_registry.h"

#include <algorithm>

#include "lib/base/check.h"
#include "pd/cluster/rollbacks.h"
#include "proto/extension_fields.h"

namespace tikv::pd {

bool RegionRegistry::IsWellFormed(const metapb::Region& region) {
  return region.id() != 0 && region.peers_size() > 0 && region.peers_size() <= kMaxPeers &&
         (region.end_key().empty() || region.start_key() < region.end_key());
}

std::vector<RegionPtr> RegionRegistry::Scan(std::string_view start, std::string_view end,
                                            int64_t limit) const {
  constexpr int64_t kPage = 1'024;
  std::vector<RegionPtr> out;
  std::string from(start);
  while (true) {
    const int64_t wanted = limit > 0 ? std::min(kPage, limit - std::ssize(out)) : kPage;
    CHECK_GT(wanted, 0);
    std::vector<RegionPtr> page =
        Lookup([&](const RegionTable& regions) { return regions.Scan(from, end, wanted); });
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

absl::Status RegionRegistry::CheckSplit(const metapb::Region& region, uint32_t count) const {
  const LockedState state = leader_->Lock();
  if (!state->config.schedule().allow_split) {
    return FailedPrecondition(
        "[PD:schedule:ErrSchedulingIsHalted]tikv split region is not enabled");
  }
  if (state->recovery.halts_scheduling()) return FailedPrecondition("unsafe recovery is running");
  if (state->config.dr().active() && state->config.dr().pause_region_split &&
      state->dr.phase() != DrAutoSync::Phase::kSync) {
    return FailedPrecondition("region split is paused by replication mode");
  }
  const RegionPtr known = regions_.ById(RegionId(region.id()));
  if (known == nullptr) return NotFound("region {} not found", region.id());
  const metapb::RegionEpoch &asked = region.region_epoch(), &current = known->meta.region_epoch();
  if (asked.version() < current.version() || asked.conf_ver() < current.conf_ver()) {
    return InvalidArgument("invalid region epoch, request: {}, current: {}",
                           asked.ShortDebugString(), current.ShortDebugString());
  }
  if (count > kMaxSplits || region.peers_size() > kMaxPeers) {
    return InvalidArgument("split count {} is too large", count);
  }
  return absl::OkStatus();
}

void RegionRegistry::AllocateSplitIds(const metapb::Region& region, uint32_t count,
                                      Callback<absl::StatusOr<std::vector<pdpb::SplitID>>> done) {
  if (absl::Status s = CheckSplit(region, count); !s.ok()) return std::move(done)(std::move(s));
  if (count == 0) return std::move(done)(std::vector<pdpb::SplitID>());
  const uint64_t peers = region.peers_size();
  const uint32_t kinds = leader_->Lock()->key_kinds();
  auto assign = [this, count, peers, kinds,
                 done = std::move(done)](absl::StatusOr<uint64_t> last) mutable {
    if (!last.ok()) return std::move(done)(last.status());
    uint64_t next = *last - count * (1 + peers) + 1;
    std::vector<pdpb::SplitID> ids(count);
    for (pdpb::SplitID& id : ids) {
      // Only if PD's data was put back from an older copy.
      if (Lookup([next](const RegionTable& t) { return t.ById(RegionId(next)); })) {
        return std::move(done)(FailedPrecondition(
            "region id {} is in use: PD's data is older than the stores'", next));
      }
      id.set_new_region_id(next++);
      for (uint64_t i = 0; i < peers; ++i) id.add_new_peer_ids(next++);
      AddKeyKinds(&id, kinds);
    }
    std::move(done)(std::move(ids));
  };
  ids_->Allocate(count * (1 + peers), std::move(assign));
}

void RegionRegistry::ReportSplit(const std::vector<metapb::Region>& parts) {
  if (parts.size() > kMaxSplits + 1 || !std::ranges::all_of(parts, IsWellFormed)) return;
  const LockedState state = leader_->Lock();
  // A recovery may force a split that was never committed, over the keys of regions that serve.
  if (state->recovery.halts_scheduling()) return;
  std::unique_lock routing(routing_mu_);
  const RegionTable::Split split = regions_.PutSplit(parts);
  routing.unlock();
  if (cache_ == nullptr) return;
  for (const RegionPtr& part : split.added) cache_->Save(part);
  for (const RegionPtr& gone : split.removed) cache_->Remove(gone->id());
}

void RegionRegistry::DropAll() {
  const RegionTable dropped = TakeAll(leader_->Lock());
  if (cache_ != nullptr) cache_->Clear().IgnoreError();
}

absl::Status RegionRegistry::CheckFresh(const LockedState&, const RegionInfo& region) const {
  RETURN_IF_ERROR(regions_.Check(region));
  if (!merges_.Outdates(region)) return absl::OkStatus();
  return FailedPrecondition("region is stale: region {} has been merged", Describe(region));
}

RegionTable::Change RegionRegistry::Put(const LockedState& state,
                                        std::shared_ptr<RegionInfo> region, int64_t now_ms) {
  const RegionPtr kept = region;
  std::unique_lock routing(routing_mu_);
  RegionTable::Change change = regions_.Put(std::move(region));
  routing.unlock();
  const bool changed = change.meta_changed || change.leader_changed;
  if (changed) hot_.OnRegionChanged(*kept);
  if (change.first_report) last_first_report_ms_ = now_ms;
  if (leader_->metrics() != nullptr) leader_->metrics()->CountRegion(changed && cache_ != nullptr);
  if (cache_ != nullptr) {
    if (changed) cache_->Save(kept);
    for (const RegionPtr& gone : change.removed) cache_->Remove(gone->id());
  }
  RecordMerges(state, *kept, change.removed);
  return change;
}

void RegionRegistry::RecordMerges(const LockedState& state, const RegionInfo& target,
                                  const std::vector<RegionPtr>& replaced) {
  for (const RegionPtr& source : replaced) {
    // The old merges that an outdated region cache reveals would push the recent ones out.
    if (!source->reported || !target.Covers(*source)) continue;
    const MergeHistory::Record record = merges_.Add(*source, target);
    const std::string key = leader_->keys().Merges() + std::to_string(record.slot);
    leader_->Write(state, {meta::Op::Put(key, record.value)});
  }
}

void RegionRegistry::PutFirst(const LockedState&, const metapb::Region& region) {
  auto info = std::make_shared<RegionInfo>();
  info->meta = region;
  if (cache_ != nullptr) cache_->Save(info);
  const std::lock_guard routing(routing_mu_);
  regions_.Put(std::move(info));
}

void RegionRegistry::Drop(const LockedState&, RegionId id) {
  const std::lock_guard routing(routing_mu_);
  if (regions_.Remove(id) != nullptr && cache_ != nullptr) cache_->Remove(id);
}

void RegionRegistry::ForgetRolledBack(const LockedState& state, MetaOps* ops) {
  const PastRollbacks rollbacks(state->stores);
  for (const RegionPtr& region : regions_.Scan("", "", 0)) {
    if (rollbacks.MayHaveUndone(region->meta)) Drop(state, region->id());
  }
  merges_ = MergeHistory();
  ops->push_back(meta::Op::DeleteRange(meta::KeySelector::Prefix(leader_->keys().Merges())));
}

void RegionRegistry::RefreshCounts(const LockedState& state) {
  pd::RefreshCounts(state->stores, state->config, leader_->NowMs(), state->leader_since_ms,
                    &regions_);
}

void RegionRegistry::UpdatePrepared(const LockedState& state) {
  constexpr double kEnough = 0.9;
  constexpr int64_t kQuietMs = 3'000, kMaxWaitMs = 5 * 60'000;
  if (prepared_ || loading_) return;
  const int64_t now_ms = leader_->NowMs();
  // Without saved regions, all that are known have reported from the first heartbeat on.  Stores
  // whose reports are yet to come would look empty.
  const bool arriving = !regions_.Covered() && now_ms - last_first_report_ms_ < kQuietMs;
  const bool reported = regions_.reported() > 0 && regions_.reported() >= kEnough * regions_.size();
  prepared_ = (reported && !arriving) || now_ms - state->leader_since_ms > kMaxWaitMs;
}

void RegionRegistry::BeginLoad(const LockedState& state, MergeHistory merges) {
  constexpr int64_t kMaxDeferMs = 15'000;  // A slow disk must not keep heartbeats out for good.
  TakeAll(state);
  merges_ = std::move(merges);
  hot_ = HotStatistics();
  loading_ = true;
  defer_until_ms_ = leader_->NowMs() + kMaxDeferMs;
  prepared_ = false;
  last_first_report_ms_ = 0;
  RefreshCounts(state);  // Before there are regions to count again.
}

// Such a record is from before its stores were emptied.  Clients ask again if they get no region,
// but give up on one whose stores are all gone.
static bool HasOutlivedItsStores(const StoreTable& stores, const RegionInfo& region) {
  return std::ranges::none_of(region.meta.peers(), [&](const metapb::Peer& peer) {
    const StoreInfo* store = stores.Find(StoreId(peer.store_id()));
    return store != nullptr && !store->removed();
  });
}

void RegionRegistry::AddSaved(const LockedState& state,
                              std::vector<std::shared_ptr<RegionInfo>> saved, size_t total) {
  constexpr size_t kPerLock = 32;
  CHECK(loading_);
  const PastRollbacks rollbacks(state->stores);
  std::erase_if(saved, [&](const std::shared_ptr<RegionInfo>& region) {
    const bool outdated = merges_.Outdates(*region) ||
                          HasOutlivedItsStores(state->stores, *region) ||
                          rollbacks.MayHaveUndone(region->meta);
    if (outdated) cache_->Remove(region->id());
    return outdated;
  });
  for (size_t i = 0; i < saved.size(); i += kPerLock) {
    const std::lock_guard routing(routing_mu_);
    regions_.Reserve(total);
    const std::span some(&saved[i], std::min(kPerLock, saved.size() - i));
    for (const RegionPtr& outdated : regions_.PutSaved(some)) cache_->Remove(outdated->id());
  }
}

void RegionRegistry::FinishLoad(const LockedState& state, const std::string& first_region) {
  CHECK(loading_);
  loading_ = false;
  defer_until_ms_ = 0;
  auto region = std::make_shared<RegionInfo>();
  if (region->meta.ParseFromString(first_region) && region->id() && region->HasValidRange() &&
      !HasOutlivedItsStores(state->stores, *region) && !merges_.Outdates(*region) &&
      regions_.Scan(region->start(), region->end(), 1).empty()) {
    const std::lock_guard routing(routing_mu_);
    regions_.PutSaved({&region, 1});
  }
}

RegionTable RegionRegistry::TakeAll(const LockedState&) {
  loading_ = false;
  defer_until_ms_ = 0;
  const std::lock_guard routing(routing_mu_);
  return std::exchange(regions_, RegionTable());
}

}  // namespace tikv::pd
