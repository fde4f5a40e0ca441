#include "pd/schedule/hot_search.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "pd/schedule/builder.h"
#include "pd/schedule/filter.h"
#include "pd/schedule/fit.h"
#include "pd/schedule/hot_forecast.h"

namespace tikv::pd {
namespace {

// Evens out one measure.
class HotSearch {
 public:
  HotSearch(const ClusterView& view, const OperatorController& running, const HotSettings& settings,
            const LoadForecast& forecast, LoadMeasure measure)
      : view_(view),
        running_(running),
        settings_(settings),
        forecast_(forecast),
        measure_(measure) {}

  // `peers`: move replicas, else only leaders.
  std::optional<Operator> Run(bool peers, uint64_t round);

 private:
  static constexpr size_t kMaxSources = 4;
  static constexpr size_t kMaxPeerTargets = 8;

  struct Candidate {
    RegionPtr region;
    LoadMove move;
    double gain = 0;  // Half of what it takes off the sum of the stores' squared loads.
  };

  int64_t LoadOn(StoreId store) const { return forecast_.stores().at(store)[measure_]; }
  std::vector<StoreId> Sources(uint64_t round) const;
  std::vector<StoreId> PeerTargets(StoreId source) const;
  std::optional<Candidate> BestFrom(StoreId source, const std::vector<StoreId>* peer_targets) const;
  bool WorthMoving(const HotRegion& hot, StoreId source) const;
  bool Relieves(const HotRegion& hot, const LoadMove& move) const;
  bool Possible(const RegionInfo& region, const LoadMove& move) const;
  std::optional<Operator> Build(const Candidate& candidate) const;

  const ClusterView& view_;
  const OperatorController& running_;
  const HotSettings& settings_;
  const LoadForecast& forecast_;
  const LoadMeasure measure_;
};

std::optional<Operator> HotSearch::Run(bool peers, uint64_t round) {
  CHECK(peers || measure_.kind != LoadKind::kWritePeer);
  const std::vector<StoreId> sources = Sources(round);
  for (const StoreId source : sources) {
    const std::vector<StoreId> targets = peers ? PeerTargets(source) : std::vector<StoreId>();
    const std::optional<Candidate> best = BestFrom(source, peers ? &targets : nullptr);
    std::optional<Operator> op = best ? Build(*best) : std::nullopt;
    if (view_.observer != nullptr) {
      view_.observer->OnHotSource(source, measure_.kind, op.has_value());
      if (op) view_.observer->OnHotMove(source, best->move.to, measure_, peers);
    }
    if (op) return op;
  }
  return std::nullopt;
}

// The busiest first.
std::vector<StoreId> HotSearch::Sources(uint64_t round) const {
  const double limit = forecast_.Mean(measure_) * settings_.source_tolerance;
  std::vector<std::pair<int64_t, StoreId>> above;
  for (const auto& [id, load] : forecast_.stores()) {
    if (static_cast<double>(load[measure_]) > limit) above.emplace_back(-load[measure_], id);
  }
  std::sort(above.begin(), above.end());
  // The busiest may be beyond help, with one hot key each, and must not keep the others waiting.
  const size_t groups = (above.size() + kMaxSources - 1) / kMaxSources;
  std::vector<StoreId> sources;
  for (size_t i = groups == 0 ? 0 : round % groups * kMaxSources;
       i < above.size() && sources.size() < kMaxSources; ++i) {
    sources.push_back(above[i].second);
  }
  return sources;
}

// The least busy stores that may take a peer, overall and in the source's zone.  With as many
// zones as replicas, a peer cannot leave its zone.
std::vector<StoreId> HotSearch::PeerTargets(StoreId source) const {
  std::vector<std::pair<int64_t, StoreId>> all;
  for (const auto& [id, load] : forecast_.stores()) all.emplace_back(load[measure_], id);
  std::sort(all.begin(), all.end());
  const std::vector<std::string>& labels = view_.config.replication().location_labels;
  const auto zone_of = [&](const StoreInfo& store) {
    return labels.empty() ? std::string_view() : store.Label(labels.front());
  };
  const std::string_view zone = zone_of(*view_.stores.Find(source));
  std::vector<StoreId> targets;
  size_t in_zone = 0;
  for (size_t i = 0; i < all.size() && in_zone < kMaxPeerTargets; ++i) {
    const StoreInfo* store = view_.stores.Find(all[i].second);
    CHECK(store != nullptr);
    const bool same_zone = zone_of(*store) == zone;
    if (!same_zone && targets.size() >= kMaxPeerTargets) continue;
    if (RegionTargetObstacle(view_, *store) != nullptr) continue;
    targets.push_back(store->id());
    in_zone += same_zone;
  }
  return targets;
}

std::optional<HotSearch::Candidate> HotSearch::BestFrom(
    StoreId source, const std::vector<StoreId>* peer_targets) const {
  const StoreLoad& carried = view_.hot->Of(source);
  std::optional<Candidate> best;
  uint64_t considered = 0;
  for (const RegionId id :
       measure_.kind == LoadKind::kWritePeer ? carried.peers : carried.leaders) {
    const HotRegion* hot = view_.hot->Find(id);
    CHECK(hot != nullptr) << "store " << source << " lists region " << id << ", which is not hot";
    if (!WorthMoving(*hot, source)) continue;
    if (++considered > settings_.max_regions) break;
    const RegionPtr region = view_.regions.ById(id);
    if (region == nullptr || region->meta.region_epoch().version() != hot->version ||
        region->leader.store_id() != hot->leader.value) {
      continue;
    }
    for (const StoreId target : peer_targets != nullptr ? *peer_targets : hot->peers) {
      if (target == source || !forecast_.stores().contains(target)) continue;
      const LoadMove move{source, target, hot->leader == source, peer_targets != nullptr};
      const auto rate = static_cast<double>(hot->load[measure_]);
      const double gain = rate * (static_cast<double>(LoadOn(source) - LoadOn(target)) - rate);
      if (best && best->gain >= gain) continue;
      if (Relieves(*hot, move) && Possible(*region, move)) best = Candidate{region, move, gain};
    }
  }
  return best;
}

bool HotSearch::WorthMoving(const HotRegion& hot, StoreId source) const {
  const auto rate = static_cast<double>(hot.load[measure_]);
  return rate > 0 && IsHot(hot.load, measure_.kind) &&
         hot.degree >= view_.config.schedule().hot_region_cache_hits_threshold &&
         hot.rounds_in_place >= settings_.rest_rounds &&
         rate >= settings_.min_rate[static_cast<size_t>(measure_.dimension)] &&
         rate >= settings_.min_share * static_cast<double>(LoadOn(source));
}

bool HotSearch::Relieves(const HotRegion& hot, const LoadMove& move) const {
  CHECK(move.Shifts(measure_.kind));
  // The target must stay below what the source is now, or the two only swap roles.
  const auto after = static_cast<double>(LoadOn(move.to) + hot.load[measure_]);
  if (after * settings_.target_tolerance >= static_cast<double>(LoadOn(move.from))) return false;
  return std::all_of(settings_.measures.begin(), settings_.measures.end(), [&](LoadMeasure other) {
    return forecast_.Harmless(hot, move, other, settings_.source_tolerance);
  });
}

bool HotSearch::Possible(const RegionInfo& region, const LoadMove& move) const {
  if (!region.reported || !region.Healthy() || region.InJointState() || view_.Pinned(region) ||
      running_.Running(region.id()) != nullptr) {
    return false;
  }
  const StoreInfo& from = *view_.stores.Find(move.from);
  const StoreInfo& to = *view_.stores.Find(move.to);
  if (move.leader && (view_.config.schedule().leader_schedule_limit == 0 ||
                      LeaderSourceObstacle(view_, from) != nullptr ||
                      LeaderTargetObstacle(view_, to) != nullptr)) {
    return false;
  }
  const metapb::Peer* there = region.PeerOn(move.to);
  if (!move.peer) {
    return there != nullptr && IsVoter(*there) && !there->is_witness() &&
           RulesAllowLeader(view_, region, move.to);
  }

  const metapb::Peer* here = region.PeerOn(move.from);
  const uint64_t size_mib = region.approximate_size_mib;
  const RegionFit fit(view_, region);
  return there == nullptr && here != nullptr && IsVoter(*here) && fit.HasExactVoters() &&
         size_mib <= view_.config.schedule().max_movable_hot_peer_size_mib &&
         RegionSourceObstacle(view_, from) == nullptr &&
         running_.HasLimit(view_, move.from, StoreWork::kRemove, region) &&
         running_.HasLimit(view_, move.to, StoreWork::kAdd, region) &&
         running_.CanSend(view_, region) && fit.AllowsMove(move.from, to);
}

std::optional<Operator> HotSearch::Build(const Candidate& candidate) const {
  const LoadMove& move = candidate.move;
  std::string desc =
      fmt::format("{}-hot-{}", move.peer ? "move" : "transfer", LoadName(measure_.kind));
  absl::StatusOr<Operator> op;
  if (move.peer) {
    OperatorBuilder builder(view_, candidate.region, std::move(desc));
    builder.AddPeer(move.to).RemovePeerOn(move.from);
    if (move.leader) builder.SetLeader(move.to);
    op = builder.Build(kOpHotRegion | kOpRegion,
                       fmt::format("mv peer: store [{}] to [{}]", move.from.value, move.to.value));
  } else {
    op = MoveLeader(view_, candidate.region, move.to, std::move(desc), kOpHotRegion);
  }
  if (!op.ok()) return std::nullopt;
  return *std::move(op);
}

}  // namespace

std::optional<Operator> FindHotMove(const ClusterView& view, const OperatorController& running,
                                    const HotSettings& settings, uint64_t round) {
  CHECK_GE(settings.source_tolerance, 1);
  CHECK_GE(settings.target_tolerance, 1);
  const LoadForecast forecast(view, running);
  if (forecast.stores().size() < 2) return std::nullopt;
  for (const bool peers : {false, true}) {
    // A limit of 0 asks for replicas to stay where they are. Possible() does the same for leaders.
    if (peers && view.config.schedule().region_schedule_limit == 0) break;
    for (const LoadMeasure measure : settings.measures) {
      if (!peers && measure.kind == LoadKind::kWritePeer) continue;
      if (auto op = HotSearch(view, running, settings, forecast, measure).Run(peers, round)) {
        return op;
      }
    }
  }
  return std::nullopt;
}

}  // namespace tikv::pd
