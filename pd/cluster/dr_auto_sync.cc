#include "pd/cluster/dr_auto_sync.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/cluster_format.h"
#include "lib/base/probe.h"
#include "lib/base/status.h"
#include "pd/core/json.h"
#include "proto/extension_fields.h"

namespace tikv::pd {

bool DrAutoSync::FollowConfig(const View& view) {
  const DrConfig& config = view.config;
  const std::string sites =
      config.active() ? fmt::format("{}={},{}", config.label_key, config.primary, config.dr) : "";
  const bool longer = config.active() && config.wait_store_ms > longest_timeout_ms_;
  if (longer) longest_timeout_ms_ = config.wait_store_ms;
  if (sites == sites_) return longer;
  sites_ = sites;
  stores_know_mode_ = false;
  return Enter(config.active() ? Phase::kPlacing : Phase::kOff, view);
}

bool DrAutoSync::OnStoreHeartbeat(const View& view, const pdpb::StoreHeartbeatRequest& heartbeat) {
  const bool changed = FollowConfig(view);
  if (phase_ == Phase::kOff) return changed;
  const StoreInfo* store = view.stores.Find(StoreId(heartbeat.stats().store_id()));
  CHECK(store != nullptr);
  acknowledged_[store->id()] = heartbeat.dr_autosync_status().state_id();
  const bool joins = heartbeat.stats().region_count() == 0 &&
                     view.stores.UsableFormat(view.cluster_format) >= kDrAutoSyncFormat;
  if (heartbeat.has_dr_autosync_status() || joins || !stores_know_mode_) return changed;
  // It commits by majority: it is of an older release, or an older PD member has led meanwhile.
  return Reannounce(view);
}

bool DrAutoSync::Reannounce(const View& view) {
  if (phase_ == Phase::kOff) return false;
  stores_know_mode_ = false;
  return Enter(std::min(phase_, Phase::kAnnouncing), view);
}

bool DrAutoSync::Advance(const View& view) {
  if (FollowConfig(view)) return true;
  if (phase_ == Phase::kOff) return false;
  if (phase_ != Phase::kAsync && HasLostSite(view)) {
    PROBE("dr: falls back to async");
    return Enter(Phase::kAsync, view);
  }
  if (phase_ > Phase::kPlacing && view.regions.counts().in_both_sites < view.regions.size()) {
    return Enter(Phase::kPlacing, view);
  }
  if (phase_ == Phase::kSync || !WaitingFor(view).empty()) return false;
  if (phase_ == Phase::kAnnouncing) {
    stores_know_mode_ = true;
    longest_timeout_ms_ = view.config.wait_store_ms;
  }
  return Enter(static_cast<Phase>(static_cast<int>(phase_) + 1), view);
}

bool DrAutoSync::Enter(Phase phase, const View& view) {
  CHECK(phase <= Phase::kSync && (phase == Phase::kOff) == sites_.empty());
  CHECK(phase <= Phase::kAnnouncing || stores_know_mode_);
  phase_ = phase;
  since_ms_ = view.now_ms;
  ++state_id_;
  acknowledged_.clear();
  return true;
}

bool DrAutoSync::HasLostSite(const View& view) const {
  const RegionCounts& counts = view.regions.counts();
  // To a new leader, every store looks silent until it has reported.
  const bool silence_counts = view.now_ms - view.leader_since_ms > view.config.wait_store_ms;
  return (silence_counts && counts.site_lost > 0) || counts.stalled.Equal(state_id_) > 0;
}

const StoreInfo* DrAutoSync::FindUninformedStore(const View& view) const {
  const int64_t expiry_ms = longest_timeout_ms_ + longest_timeout_ms_ / 10;  // Clocks drift.
  for (const auto& [id, store] : view.stores.all()) {
    const auto it = acknowledged_.find(store.id());
    if (store.removed() || (it != acknowledged_.end() && it->second == state_id_)) continue;
    const int64_t silent_ms = view.now_ms - std::max(store.heartbeat_ms(), view.leader_since_ms);
    if (!stores_know_mode_ || silent_ms <= expiry_ms) return &store;
  }
  return nullptr;
}

std::string DrAutoSync::WaitingFor(const View& view) const {
  const RegionCounts& counts = view.regions.counts();
  const auto regions = [](uint64_t n, std::string_view what) {
    return n == 0 ? "" : fmt::format("{} {} {}", n, n == 1 ? "region" : "regions", what);
  };
  switch (phase_) {
    case Phase::kOff:
      return view.config.enabled ? "label-key, primary and dr to name two sites" : "";
    case Phase::kAsync:
      if (counts.site_lost > 0)
        return regions(counts.site_lost, "without a running voter in one site");
      return view.now_ms - since_ms_ < view.config.wait_recover_ms ? "wait-recover-timeout" : "";
    case Phase::kPlacing:
      for (const std::string& site : {view.config.primary, view.config.dr}) {
        const auto in_site = [&](const auto& s) {
          return s.second.Label(view.config.label_key) == site;
        };
        if (std::ranges::any_of(view.stores.all(), in_site)) continue;
        return fmt::format("a store with the label {}={}", view.config.label_key, site);
      }
      return regions(view.regions.size() - counts.in_both_sites, "to get a voter in each site");
    case Phase::kAnnouncing: {
      const StoreInfo* store = FindUninformedStore(view);
      if (store == nullptr) return "";
      return fmt::format("store {} to acknowledge; it may be down, or too old", store->meta.id());
    }
    case Phase::kCatchingUp:
    case Phase::kVerifying:
      if (!view.regions.Covered()) return "all regions to report";
      return regions(counts.in_both_sites - counts.synced.Equal(state_id_), "to catch up");
    default:
      return "";
  }
}

replication_modepb::ReplicationStatus DrAutoSync::Status(const View& view) const {
  replication_modepb::ReplicationStatus status;
  if (phase_ == Phase::kOff) return status;
  status.set_mode(replication_modepb::DR_AUTO_SYNC);
  replication_modepb::DRAutoSync& dr = *status.mutable_dr_auto_sync();
  dr.set_label_key(view.config.label_key);
  dr.set_state(phase_ < Phase::kPlacing ? replication_modepb::ASYNC : replication_modepb::SYNC);
  if (phase_ == Phase::kPlacing) dr.set_state(replication_modepb::SYNC_RECOVER);
  dr.set_state_id(state_id_);
  dr.set_wait_sync_timeout_hint(
      static_cast<int32_t>(std::min<int64_t>(view.config.wait_store_ms / 1000, INT32_MAX)));
  replicapb::DrAutoSyncFields sites;
  for (const auto& [id, store] : view.stores.all()) {
    view.config.SiteOf(store) == Site::kDr ? sites.add_dr_stores(id) : dr.add_available_stores(id);
  }
  Extend(&dr, sites);
  return status;
}

uint64_t DrAutoSync::SyncedRegions(const RegionTable& regions) const {
  if (phase_ <= Phase::kAsync) return 0;
  return phase_ == Phase::kSync ? regions.size() : regions.counts().synced.Equal(state_id_);
}

double DrAutoSync::Progress(const RegionTable& regions) const {
  return static_cast<double>(SyncedRegions(regions)) /
         static_cast<double>(std::max<size_t>(1, regions.size()));
}

std::string_view DrAutoSync::state() const {
  if (phase_ == Phase::kOff) return "";
  if (phase_ == Phase::kAsync) return "async";
  return phase_ == Phase::kSync ? "sync" : "sync_recover";
}

std::string DrAutoSync::Record() const {
  const nlohmann::ordered_json record = {{"state", state()},
                                         {"state_id", state_id_},
                                         {"phase", static_cast<int>(phase_)},
                                         {"since_ms", since_ms_},
                                         {"sites", sites_},
                                         {"longest_timeout_ms", longest_timeout_ms_},
                                         {"stores_know_mode", stores_know_mode_}};
  return record.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace);
}

absl::Status DrAutoSync::Load(std::string_view record) {
  ASSIGN_OR_RETURN(const nlohmann::ordered_json json, ParseJson(record));
  if (!json.is_object()) return DataLoss("not a JSON object");
  const uint64_t phase = JsonMember(json, "phase", uint64_t{UINT64_MAX});
  if (phase > static_cast<uint64_t>(Phase::kSync)) return DataLoss("no valid phase");
  phase_ = static_cast<Phase>(phase);
  state_id_ = JsonMember(json, "state_id", uint64_t{0});
  since_ms_ = std::max<int64_t>(0, JsonMember(json, "since_ms", int64_t{0}));
  longest_timeout_ms_ = std::min(JsonMember(json, "longest_timeout_ms", int64_t{0}), INT64_MAX / 2);
  sites_ = JsonMember(json, "sites", std::string());
  stores_know_mode_ = JsonMember(json, "stores_know_mode", false);
  const bool consistent = state_id_ > 0 && (phase_ == Phase::kOff) == sites_.empty() &&
                          (phase_ <= Phase::kAnnouncing || stores_know_mode_);
  return consistent ? absl::OkStatus() : DataLoss("its fields contradict each other");
}

}  // namespace tikv::pd
