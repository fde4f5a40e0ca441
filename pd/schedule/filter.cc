#include "pd/schedule/filter.h"

#include <algorithm>
#include <cmath>

#include "pd/schedule/fit.h"

namespace tikv::pd {
namespace {

bool Down(const ClusterView& v, const StoreInfo& s) {
  return s.silent_ms(v.now_ms) > v.config.schedule().max_store_down_ms;
}

bool TooManySnapshots(const ClusterView& v, const StoreInfo& s) {
  const uint64_t limit = v.config.schedule().max_snapshot_count;
  return s.stats.sending_snap_count() > limit || s.stats.receiving_snap_count() > limit;
}

// Stores that ask for a purpose of their own (TiFlash, dedicated ones) take no ordinary peers.
// Once there are placement rules, those decide.
bool Special(const StoreInfo& s) {
  return !s.Label("engine").empty() || !s.Label("exclusive").empty() ||
         !s.Label("specialUse").empty();
}

}  // namespace

bool IsLost(const ClusterView& view, const StoreInfo& store) {
  return store.SilentFor(view.config.schedule().max_store_down_ms, view.now_ms,
                         view.leader_since_ms);
}

const char* LeaderSourceObstacle(const ClusterView& view, const StoreInfo& s) {
  if (s.removed()) return "removed";
  if (Down(view, s)) return "down";
  if (s.pause_leader_out) return "pause-leader";
  if (s.disconnected(view.now_ms)) return "disconnected";
  return nullptr;
}

// Such a store refuses leaders.  If most are that slow, they have to lead all the same.
static bool IsAmongTheSlowFew(const ClusterView& view, const StoreInfo& store) {
  constexpr uint64_t kSlowScore = 80;
  if (store.stats.slow_score() < kSlowScore) return false;
  int surplus = 0;
  for (const auto& [id, other] : view.stores.all()) {
    if (other.up()) surplus += other.stats.slow_score() < kSlowScore ? 1 : -1;
  }
  return surplus > 0;
}

const char* LeaderTargetObstacle(const ClusterView& view, const StoreInfo& s) {
  if (!s.up()) return "removing";
  if (Down(view, s)) return "down";
  if (s.pause_leader_in) return "pause-leader";
  if (s.slow_evicted || IsAmongTheSlowFew(view, s)) return "slow-store";
  if (s.stats.is_stopping()) return "stopping";  // It hands its leaders over at this moment.
  if (s.disconnected(view.now_ms)) return "disconnected";
  if (s.stats.is_busy()) return "busy";
  if (view.config.RejectsLeader(s)) return "reject-leader";
  return nullptr;
}

const char* RegionSourceObstacle(const ClusterView& view, const StoreInfo& s) {
  if (s.stats.is_busy()) return "busy";
  if (TooManySnapshots(view, s)) return "too-many-snapshot";
  return nullptr;
}

static const char* WhyTakesNoPeers(const ClusterView& view, const StoreInfo& s) {
  if (!s.up()) return "removing";
  return !view.rules.customized() && Special(s) ? "special-use" : nullptr;
}

const char* LastingTargetObstacle(const ClusterView& view, const StoreInfo& s) {
  if (const char* why = WhyTakesNoPeers(view, s)) return why;
  if (IsLost(view, s)) return "down";
  if (s.LowSpace(view.config.schedule().low_space_ratio, view.regions.size())) return "low-space";
  return nullptr;
}

const char* RegionTargetObstacle(const ClusterView& view, const StoreInfo& s) {
  if (const char* why = WhyTakesNoPeers(view, s)) return why;
  if (Down(view, s)) return "down";
  if (s.disconnected(view.now_ms)) return "disconnected";
  if (s.stats.is_busy()) return "busy";
  if (TooManySnapshots(view, s)) return "too-many-snapshot";
  const auto& config = view.config.schedule();
  const uint64_t pending = view.regions.OfStore(s.id()).pending.size();
  if (config.max_pending_peer_count > 0 && pending > config.max_pending_peer_count) {
    return "too-many-pending-peer";
  }
  return LastingTargetObstacle(view, s);
}

bool Passes(const ClusterView& view, std::string_view scheduler, bool source,
            const StoreInfo& store, const char* obstacle) {
  if (obstacle == nullptr) return true;
  if (view.observer != nullptr && !store.removed()) {
    view.observer->OnObstacle(scheduler, source, store.id(), obstacle);
  }
  return false;
}

bool AtLimit(const ClusterView& view, std::string_view scheduler, uint32_t kind, size_t running,
             size_t limit) {
  if (running < limit) return false;
  if (view.observer != nullptr) view.observer->OnLimit(scheduler, kind);
  return true;
}

double IsolationScore(const std::vector<std::string>& labels, const StoreInfo& a,
                      const StoreInfo& b) {
  for (size_t i = 0; i < labels.size(); ++i) {
    const std::string_view of_a = a.Label(labels[i]), of_b = b.Label(labels[i]);
    if (of_a == of_b) continue;
    // Two stores on one host are not apart just because one of them lacks its zone.
    const std::string_view finest = a.Label(labels.back());
    if ((of_a.empty() || of_b.empty()) && !finest.empty() && finest == b.Label(labels.back())) {
      continue;
    }
    return std::pow(100.0, labels.size() - 1 - i);
  }
  return 0;
}

double BestIsolationScore(const std::vector<std::string>& labels) {
  return labels.empty() ? 0 : std::pow(100.0, labels.size() - 1);
}

bool ReportsDamage(const StoreInfo& store, const RegionInfo& region) {
  const auto& ids = store.stats.damaged_regions_id();  // Sorted by StoreTable::Heartbeat.
  return std::binary_search(ids.begin(), ids.end(), region.meta.id());
}

bool IsDamaged(const ClusterView& view, const RegionInfo& region, const metapb::Peer& peer) {
  const StoreInfo* store = view.stores.Find(StoreId(peer.store_id()));
  return store != nullptr && ReportsDamage(*store, region);
}

bool IsSound(const ClusterView& view, const RegionInfo& region, const metapb::Peer& peer) {
  const StoreInfo* s = view.stores.Find(StoreId(peer.store_id()));
  return s != nullptr && !s->removed() && !s->disconnected(view.now_ms) &&
         !ReportsDamage(*s, region) && !region.IsDown(PeerId(peer.id())) &&
         !region.IsPending(PeerId(peer.id()));
}

const metapb::Peer* BestLeader(const ClusterView& view, const RegionInfo& region,
                               const std::function<bool(const metapb::Peer&)>& allowed) {
  const metapb::Peer* best = nullptr;
  const RegionFit fit(view, region);
  std::pair<LeaderRank, double> best_score;
  for (const auto& p : region.meta.peers()) {
    const bool sound = IsVoter(p) && p.id() != region.leader.id() && !p.is_witness() &&
                       !region.IsPending(PeerId(p.id())) && !region.IsDown(PeerId(p.id()));
    if (!sound || IsDamaged(view, region, p) || (allowed && !allowed(p))) continue;
    const StoreInfo* s = view.stores.Find(StoreId(p.store_id()));
    if (s == nullptr || LeaderTargetObstacle(view, *s) != nullptr) continue;
    const std::pair score(fit.LedBy(s->id()).leader_rank(), -LeaderScore(view, *s, 0));
    if (best == nullptr || score > best_score) {
      best = &p;
      best_score = score;
    }
  }
  return best;
}

double LeaderScore(const ClusterView& view, const StoreInfo& store, double delta) {
  const StoreRegions& held = view.regions.OfStore(store.id());
  const double amount = view.config.schedule().leader_by_size
                            ? static_cast<double>(held.leader_size_mib)
                            : static_cast<double>(held.leaders.size());
  return (amount + delta) / std::max(store.leader_weight, 1e-6);
}

// The original's formula, version 2, except that the reserve is relative also on small disks.
// While a store has plenty of space its score is the size of its regions, made steeper as space
// gets short, and prohibitive beyond the low-space mark.  Free space is levelled because near that
// mark regions would follow its noise to and fro.  `delta` counts as if it did not compress.
double RegionScore(const ClusterView& view, const StoreInfo& store, double delta,
                   int64_t unreported_mib) {
  constexpr double kGib = 1024.0 * 1024 * 1024, kSteepness = 256, kProhibitive = 1e10;
  const double size =
      std::max(0.0, static_cast<double>(view.regions.OfStore(store.id()).region_size_mib) + delta);
  const double weight = std::max(store.region_weight, 1e-6);
  if (store.stats.capacity() == 0) return size / weight;
  const double low_space_ratio = view.config.schedule().low_space_ratio;
  const double capacity = static_cast<double>(store.stats.capacity()) / kGib;
  const double reserve = capacity * (1 - low_space_ratio);
  const double reported = view.stores.LevelAvailable(store) / kGib;
  const double room = reported - reserve - (delta + static_cast<double>(unreported_mib)) / 1024;
  const double free =
      std::min(0.999, (std::max(0.0, room) + std::min(1.0, capacity / 256)) / capacity);
  const double score = (1 - kSteepness / capacity * std::log(free) / (1 - free)) * size;
  const bool spared = reported < reserve && !store.LowSpace(low_space_ratio, view.regions.size());
  if (room >= 0 || reserve <= 0 || spared) return score / weight;
  return (score - kProhibitive * room / reserve) / weight;
}

std::map<StoreId, double> FairSharesMib(const ClusterView& view) {
  const ReplicationConfig& config = view.config.replication();
  // With no more zones than replicas, no replica leaves its zone.
  std::map<std::string_view, std::vector<const StoreInfo*>> zones;
  std::vector<const StoreInfo*> all;
  for (const auto& [id, store] : view.stores.all()) {
    if (!store.up() || IsLost(view, store)) continue;
    zones[config.location_labels.empty() ? "" : store.Label(config.location_labels[0])].push_back(
        &store);
    all.push_back(&store);
  }
  if (zones.size() > config.max_replicas) zones = {{"", all}};
  const auto held = [&](const StoreInfo* store) {
    return static_cast<double>(view.regions.OfStore(store->id()).region_size_mib);
  };
  const auto everything =
      static_cast<double>(view.regions.average_size_mib() * view.regions.size());
  std::map<StoreId, double> shares;
  for (const auto& [zone, stores] : zones) {
    double total = 0, room = 0;
    for (const StoreInfo* store : stores) total += held(store);
    const double mean = std::max(1.0, total / static_cast<double>(stores.size()));
    for (const StoreInfo* store : stores) {
      room += shares[store->id()] = mean / RegionScore(view, *store, mean - held(store));
    }
    for (const StoreInfo* store : stores) {
      shares[store->id()] = std::min(everything, total * shares[store->id()] / room);
    }
  }
  return shares;
}

}  // namespace tikv::pd
