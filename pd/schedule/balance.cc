// balance-leader and balance-region.
#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <set>

#include "lib/base/status.h"
#include "lib/env/random.h"
#include "pd/schedule/builder.h"
#include "pd/schedule/filter.h"
#include "pd/schedule/fit.h"
#include "pd/schedule/hot_forecast.h"
#include "pd/schedule/scheduler.h"

namespace tikv::pd {
namespace {

struct Scored {
  const StoreInfo* store;
  double score;
};

void SortByScore(std::vector<Scored>* stores, bool descending) {
  std::stable_sort(stores->begin(), stores->end(), [&](const Scored& a, const Scored& b) {
    return descending ? a.score > b.score : a.score < b.score;
  });
}

// Bounds the work of one run in a large cluster: keeps the first stores, enough for `batch` moves,
// and a random sample of the others, so that stores that are stuck cannot hold up the rest.
void Shortlist(const ClusterView& view, size_t batch, std::vector<Scored>* stores) {
  constexpr size_t kSample = 32;
  const size_t head = std::max(kSample, batch);
  if (stores->size() <= head + kSample) return;
  for (size_t i = head; i < head + kSample; ++i) {
    std::swap((*stores)[i], (*stores)[i + view.random->Uniform(stores->size() - i)]);
  }
  stores->resize(head + kSample);
}

// A region of the set drawn at random that `fits`, or nullptr after some attempts.
template <class F>
RegionPtr Draw(const ClusterView& view, const RegionIdSet& set, F fits) {
  constexpr int kAttempts = 16;
  for (int i = 0; i < kAttempts && set.size() > 0; ++i) {
    RegionPtr r = view.regions.ById(RegionId(set.ids()[view.random->Uniform(set.size())]));
    if (r != nullptr && !view.Pinned(*r) && fits(*r)) return r;
  }
  return nullptr;
}

// `planned`: the operators of this run, which the controller does not know yet.
bool Free(const ClusterView& view, const RegionInfo& r, const OperatorController& running,
          const std::vector<Operator>& planned) {
  const auto on_down_store = [&](const metapb::Peer& p) {
    return view.regions.FactsOf(StoreId(p.store_id())).down;
  };
  return r.reported && r.Healthy() && r.leader.id() != 0 && running.Running(r.id()) == nullptr &&
         !r.InJointState() && std::ranges::none_of(r.meta.peers(), on_down_store) &&
         std::ranges::find(planned, r.id(), &Operator::region) == planned.end();
}

// How far two stores must differ before a leader moves.  The original always waits for five on
// either side; a small cluster would never be even, so there it is one apart.
double LeaderTolerance(const ClusterView& view) {
  const auto& c = view.config.schedule();
  const double average = view.stores.up_count() == 0
                             ? 0
                             : static_cast<double>(view.regions.size()) / view.stores.up_count();
  const double leaders = std::clamp(0.05 * average, 0.5, 5.0);
  return c.leader_by_size ? leaders * std::max<uint64_t>(1, view.regions.average_size_mib())
                          : leaders;
}

// One run of balance-leader.  It draws a region first and then looks at that region's stores,
// because in a large cluster two given stores share hardly any region.
class LeaderMoves {
 public:
  LeaderMoves(const ClusterView& view, const OperatorController& running)
      : view_(view), running_(running), loads_(view, running), tolerance_(LeaderTolerance(view)) {}

  std::vector<Operator> Plan(const std::string& scheduler, size_t batch) {
    std::vector<Scored> sources, targets;
    for (const auto& [id, s] : view_.stores.all()) {
      const StoreRegions& held = view_.regions.OfStore(s.id());
      if (Passes(view_, scheduler, true, s, LeaderSourceObstacle(view_, s)) &&
          held.leaders.size() > 0) {
        sources.push_back({&s, Score(s)});
      }
      if (Passes(view_, scheduler, false, s, LeaderTargetObstacle(view_, s)) &&
          held.followers.size() > 0) {
        targets.push_back({&s, Score(s)});
      }
    }
    if (sources.empty() || targets.empty()) return {};
    SortByScore(&sources, true);
    SortByScore(&targets, false);
    const double highest = sources.front().score, lowest = targets.front().score;
    std::erase_if(sources, [&](const Scored& s) { return !Worth(s.score, lowest); });
    std::erase_if(targets, [&](const Scored& t) { return !Worth(highest, t.score); });
    Shortlist(view_, batch, &sources);
    Shortlist(view_, batch, &targets);
    for (size_t i = 0; i < std::max(sources.size(), targets.size()); ++i) {
      if (i < sources.size() && planned_.size() < batch) MoveOut(*sources[i].store);
      if (i < targets.size() && planned_.size() < batch) MoveIn(*targets[i].store);
    }
    return std::move(planned_);
  }

 private:
  // Leaders that are on their way count as if they had arrived.
  double Score(const StoreInfo& s) const {
    const auto it = gained_.find(s.id());
    const int64_t moving = running_.Of(s.id()).leaders + (it == gained_.end() ? 0 : it->second);
    const uint64_t each =
        view_.config.schedule().leader_by_size ? view_.regions.average_size_mib() : 1;
    return LeaderScore(view_, s, static_cast<double>(moving) * static_cast<double>(each));
  }

  // Two stores that differ by one leader swap roles when it moves: that is no gain.
  bool Worth(double source, double target) const {
    return source - target > 1 && source - tolerance_ > target + tolerance_;
  }

  bool Harmless(const RegionInfo& region, const StoreInfo& from, const StoreInfo& to) const {
    return loads_.Permits(region.id(), {.from = from.id(), .to = to.id(), .leader = true}) &&
           RulesAllowLeader(view_, region, to.id());
  }

  // Of the stores that should take the region's lead from `from`, the one with the lowest score.
  const StoreInfo* TargetFor(const RegionInfo& region, const StoreInfo& from) const {
    const StoreInfo* best = nullptr;
    for (const metapb::Peer& peer : region.meta.peers()) {
      const StoreInfo* s = view_.stores.Find(StoreId(peer.store_id()));
      if (!IsVoter(peer) || s == nullptr || s == &from) continue;
      if (LeaderTargetObstacle(view_, *s) != nullptr || !Harmless(region, from, *s)) continue;
      if (best == nullptr || Score(*s) < Score(*best)) best = s;
    }
    return best != nullptr && Worth(Score(from), Score(*best)) ? best : nullptr;
  }

  void MoveOut(const StoreInfo& from) {
    const StoreInfo* to = nullptr;
    const RegionPtr region =
        Draw(view_, view_.regions.OfStore(from.id()).leaders, [&](const RegionInfo& r) {
          to = TargetFor(r, from);
          return to != nullptr && Free(view_, r, running_, planned_);
        });
    if (region != nullptr) Move(region, to->id());
  }

  void MoveIn(const StoreInfo& to) {
    const RegionPtr region =
        Draw(view_, view_.regions.OfStore(to.id()).followers, [&](const RegionInfo& r) {
          const StoreInfo* from = view_.stores.Find(StoreId(r.leader.store_id()));
          return from != nullptr && LeaderSourceObstacle(view_, *from) == nullptr &&
                 Worth(Score(*from), Score(to)) && Harmless(r, *from, to) &&
                 Free(view_, r, running_, planned_);
        });
    if (region != nullptr) Move(region, to.id());
  }

  void Move(const RegionPtr& region, StoreId to) {
    absl::StatusOr<Operator> op = MoveLeader(view_, region, to, "balance-leader", 0);
    if (!op.ok()) return;
    --gained_[StoreId(region->leader.store_id())];
    ++gained_[to];
    planned_.push_back(*std::move(op));
  }

  const ClusterView& view_;
  const OperatorController& running_;
  const LoadForecast loads_;
  const double tolerance_;
  std::vector<Operator> planned_;
  std::map<StoreId, int64_t> gained_;  // Leaders, through `planned_`.
};

}  // namespace

std::vector<Operator> BalanceLeader::Schedule(const ClusterView& view,
                                              const OperatorController& running) {
  const size_t limit = view.config.schedule().leader_schedule_limit;
  const size_t active = running.Count(kOpLeader);
  if (AtLimit(view, name(), kOpLeader, active, limit)) return {};
  return LeaderMoves(view, running).Plan(name(), std::min<size_t>(batch_, limit - active));
}

Scheduler::Json BalanceLeader::ConfigJson() const {
  return {{"ranges", {{{"start-key", ""}, {"end-key", ""}}}}, {"batch", batch_}};
}

absl::Status BalanceLeader::Configure(const Json& items) {
  if (!items.is_object() || items.empty()) return InvalidArgument("Config item is not found.");
  for (const auto& [key, value] : items.items()) {
    if (key == "ranges") {
      return InvalidArgument("ranges are not supported: leaders are balanced over all keys");
    }
    if (key != "batch") return InvalidArgument("Config item is not found.");
    if (!value.is_number_integer() || value.get<double>() < 1 || value.get<double>() > 100) {
      return InvalidArgument("invalid batch size which should be an integer between 1 and 100");
    }
    batch_ = value.get<int>();
  }
  return absl::OkStatus();
}

namespace {

// Moves under way count five times, so that many at once do not overshoot.
constexpr double kMoving = 5;

// What comes in must not make an even store a source, nor what goes out a target: regions would
// go round for ever.
double SourceScore(const ClusterView& view, const OperatorController& running, const StoreInfo& s,
                   double tolerance) {
  const double leaving = std::min<double>(0, kMoving * running.Of(s.id()).region_size_mib);
  return RegionScore(view, s, leaving - tolerance, running.UnreportedMib(s));
}

double TargetScore(const ClusterView& view, const OperatorController& running, const StoreInfo& s,
                   double tolerance) {
  const double coming = std::max<double>(0, kMoving * running.Of(s.id()).region_size_mib);
  return RegionScore(view, s, coming + tolerance, running.UnreportedMib(s));
}

// By how many regions two stores must differ on either side before one moves.
double ToleratedRegions(const ClusterView& view) {
  if (const double ratio = view.config.schedule().tolerant_size_ratio; ratio > 0) return ratio;
  size_t most = 0;
  for (const auto& [id, s] : view.stores.all()) {
    most = std::max(most, view.regions.OfStore(s.id()).region_count());
  }
  return std::max(1.0, 0.005 * most);
}

// One run of balance-region.  No store takes part in two of its moves, so that scores and store
// limits need not account for the moves that are only planned.
class RegionMoves {
 public:
  RegionMoves(const ClusterView& view, const OperatorController& running, std::string scheduler)
      : view_(view),
        running_(running),
        loads_(view, running),
        scheduler_(std::move(scheduler)),
        tolerated_regions_(ToleratedRegions(view)) {}

  std::vector<Operator> Plan(size_t batch) {
    std::vector<Scored> sources;
    for (const auto& [id, s] : view_.stores.all()) {
      const char* away = s.disconnected(view_.now_ms) ? "disconnected" : nullptr;
      if (!Passes(view_, scheduler_, true, s, s.up() ? away : "removing")) continue;
      if (!WasJust(s, StoreWork::kAdd) &&
          Passes(view_, scheduler_, true, s, RegionSourceObstacle(view_, s))) {
        sources.push_back({&s, SourceScore(view_, running_, s, 0)});
      }
      if (!WasJust(s, StoreWork::kRemove) &&
          Passes(view_, scheduler_, false, s, RegionTargetObstacle(view_, s))) {
        targets_.push_back({&s, TargetScore(view_, running_, s, 0)});
      }
    }
    SortByScore(&sources, true);
    SortByScore(&targets_, false);
    const double tolerance = Tolerance(0);
    if (view_.observer != nullptr) view_.observer->OnTolerance(scheduler_, tolerance);
    if (targets_.empty()) return {};
    const double lowest = TargetScore(view_, running_, *targets_.front().store, tolerance);
    std::erase_if(sources, [&](const Scored& s) {
      return SourceScore(view_, running_, *s.store, tolerance) <= lowest;
    });
    Shortlist(view_, batch, &sources);
    for (const Scored& source : sources) {
      if (planned_.size() == batch) break;
      if (!taken_.contains(source.store->id())) MoveOut(*source.store);
    }
    return std::move(planned_);
  }

 private:
  // A store that is being filled gives nothing away, and one that is giving takes nothing.
  // Otherwise regions would take a detour whenever the right store is at its limit.
  bool WasJust(const StoreInfo& store, StoreWork work) const {
    constexpr int64_t kTurnAroundMs = 10'000;
    return running_.Balances(store.id(), work, view_.now_ms - kTurnAroundMs);
  }

  // In MiB.
  double Tolerance(uint64_t region_size_mib) const {
    return tolerated_regions_ *
           std::max<uint64_t>({1, view_.regions.average_size_mib(), region_size_mib});
  }

  RegionPtr PickRegion(const StoreInfo& from, const RegionIdSet& set) const {
    return Draw(view_, set, [&](const RegionInfo& r) {
      // Where there are many, empty ones will be merged sooner or later.
      constexpr size_t kFew = 100;
      return (r.approximate_size_mib > 1 || view_.regions.size() < kFew) &&
             running_.HasLimit(view_, from.id(), StoreWork::kRemove, r) &&
             running_.CanSend(view_, r) && Free(view_, r, running_, planned_) &&
             RegionFit(view_, r).HasExactVoters();
    });
  }

  // A follower is cheaper to move than a leader.
  void MoveOut(const StoreInfo& from) {
    const StoreRegions& held = view_.regions.OfStore(from.id());
    for (const RegionIdSet* set : {&held.followers, &held.leaders, &held.learners}) {
      const RegionPtr region = PickRegion(from, *set);
      if (region == nullptr) continue;
      Move(region, from);
      // Only placement rules can tie the peers of one role to a store and leave the others free.
      if (taken_.contains(from.id()) || !view_.rules.customized()) return;
    }
  }

  void Move(const RegionPtr& r, const StoreInfo& from) {
    const double tolerance = Tolerance(r->approximate_size_mib);
    const double source_score = SourceScore(view_, running_, from, tolerance);
    const RegionFit fit(view_, *r);
    for (const Scored& target : targets_) {
      const StoreInfo& to = *target.store;
      if (taken_.contains(to.id())) continue;
      // Every later target has a higher score.
      if (source_score <= TargetScore(view_, running_, to, tolerance)) return;
      if (r->PeerOn(to.id()) != nullptr ||
          !running_.HasLimit(view_, to.id(), StoreWork::kAdd, *r) ||
          !fit.AllowsMove(from.id(), to) ||
          !loads_.Permits(r->id(), {.from = from.id(), .to = to.id(), .peer = true})) {
        continue;
      }
      auto op = MovePeer(view_, r, from.id(), to.id(), kBalanceRegion, 0);
      if (!op.ok()) continue;
      planned_.push_back(*std::move(op));
      taken_.insert({from.id(), to.id()});
      return;
    }
  }

  const ClusterView& view_;
  const OperatorController& running_;
  const LoadForecast loads_;
  const std::string scheduler_;
  const double tolerated_regions_;
  std::vector<Scored> targets_;  // Lowest score first.
  std::vector<Operator> planned_;
  std::set<StoreId> taken_;  // By `planned_`.
};

}  // namespace

std::vector<Operator> BalanceRegion::Schedule(const ClusterView& view,
                                              const OperatorController& running) {
  const size_t limit = view.config.schedule().region_schedule_limit;
  const size_t active = running.Count(kOpRegion);
  if (AtLimit(view, name(), kOpRegion, active, limit)) return {};
  // More stores can move more data at once.
  constexpr size_t kStoresPerMove = 16, kMaxMoves = 64;
  const size_t batch = std::clamp<size_t>(view.stores.up_count() / kStoresPerMove, 1, kMaxMoves);
  return RegionMoves(view, running, name()).Plan(std::min(batch, limit - active));
}

}  // namespace tikv::pd
