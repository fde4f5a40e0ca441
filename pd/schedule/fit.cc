#include "pd/schedule/fit.h"

#include <fmt/core.h>

#include <algorithm>

#include "lib/base/check.h"
#include "pd/schedule/filter.h"
#include "pd/schedule/matching.h"

namespace tikv::pd {

bool RuleAccepts(const ClusterView& view, const PlacementRule& rule, const StoreInfo& store) {
  if (!view.rules.customized()) return true;
  return rule.Matches(store) &&
         !(rule.role == RuleRole::kLeader && view.config.RejectsLeader(store));
}

RegionFit::RegionFit(const ClusterView& view, const RegionInfo& region)
    : view_(&view),
      range_(&view.rules.index().At(region.start())),
      crosses_boundary_(!range_->end.empty() && region.Contains(range_->end)),
      leader_(region.leader.store_id()) {
  for (const metapb::Peer& peer : region.meta.peers()) {
    const StoreId id(peer.store_id());
    const StoreInfo* store = view.stores.Find(id);
    const bool failed =
        store == nullptr || !store->up() || IsLost(view, *store) || ReportsDamage(*store, region);
    if (IsLearner(peer) && !failed && !view.rules.customized() && !store->Label("engine").empty()) {
      continue;
    }
    replicas_.push_back({id, store, IsVoter(peer), IsSound(view, region, peer), failed});
  }
  Assign();
}

RegionFit RegionFit::Moved(StoreId from, const StoreInfo& to) const {
  RegionFit fit = *this;
  for (Replica& replica : fit.replicas_) {
    if (replica.store_id == from) replica = {to.id(), &to, replica.votes, true, false};
  }
  if (leader_ == from) fit.leader_ = to.id();
  fit.Assign();
  return fit;
}

RegionFit RegionFit::LedBy(StoreId store) const {
  RegionFit fit = *this;
  fit.leader_ = store;
  if (range_->PlacesLeader()) fit.Assign();
  return fit;
}

const RegionFit::Replica* RegionFit::On(StoreId store) const {
  const auto it = std::ranges::find(replicas_, store, &Replica::store_id);
  return it == replicas_.end() ? nullptr : &*it;
}

size_t RegionFit::Assigned(const PlacementRule* rule) const {
  return std::ranges::count(replicas_, rule, &Replica::rule);
}

bool RegionFit::Filled(bool voters) const {
  const size_t filled = std::ranges::count_if(replicas_, [&](const Replica& r) {
    return r.rule != nullptr && r.rule->votes() == voters && r.votes == voters;
  });
  return filled == (voters ? range_->Voters() : range_->Replicas(RuleRole::kLearner));
}

bool RegionFit::HasExactVoters() const {
  const size_t voters = std::ranges::count_if(replicas_, &Replica::votes);
  return voters == range_->Voters() && Filled(true);
}

bool RegionFit::CanFill(const Replica& replica, const PlacementRule& rule) const {
  // A learner that cannot be promoted now must not keep a missing voter from being added.
  if (rule.votes() && !replica.votes && (!replica.sound || replica.failed)) return false;
  return replica.store != nullptr && RuleAccepts(*view_, rule, *replica.store);
}

Isolation RegionFit::IsolationAt(const PlacementRule& rule, const StoreInfo& store,
                                 StoreId leaving) const {
  Isolation sum;
  for (const Replica& other : replicas_) {
    if (other.rule == nullptr || other.store_id == leaving) continue;
    if (other.rule == &rule) {
      sum.level -= !rule.Isolates(store, *other.store);
      sum.within += IsolationScore(rule.location_labels, store, *other.store);
    } else if (rule.votes() && other.rule->votes()) {
      // By the labels of both, so that a move which is better for one is better in total.
      sum.across += IsolationScore(rule.location_labels, store, *other.store) +
                    IsolationScore(other.rule->location_labels, store, *other.store);
    }
  }
  return sum;
}

Isolation RegionFit::IdealIsolation(const PlacementRule& rule, StoreId leaving) const {
  const double best = BestIsolationScore(rule.location_labels);
  Isolation sum;
  for (const Replica& other : replicas_) {
    if (other.rule == nullptr || other.store_id == leaving) continue;
    if (other.rule == &rule) {
      sum.within += best;
    } else if (rule.votes() && other.rule->votes()) {
      sum.across += best + BestIsolationScore(other.rule->location_labels);
    }
  }
  return sum;
}

Isolation RegionFit::TotalIsolation() const {
  Isolation sum;
  for (const Replica& replica : replicas_) {
    if (replica.rule == nullptr) continue;
    const Isolation own = IsolationAt(*replica.rule, *replica.store, replica.store_id);
    sum = {sum.level + own.level, sum.within + own.within, sum.across + own.across};
  }
  return sum;
}

LeaderRank RegionFit::leader_rank() const {
  if (!range_->PlacesLeader()) return LeaderRank::kPreferred;
  const Replica* leader = On(leader_);
  if (leader == nullptr || leader->rule == nullptr) return LeaderRank::kUnwanted;
  if (leader->rule->role == RuleRole::kLeader) return LeaderRank::kPreferred;
  if (leader->rule->role != RuleRole::kVoter) return LeaderRank::kUnwanted;
  return range_->Replicas(RuleRole::kLeader) > 0 ? LeaderRank::kFallback : LeaderRank::kPreferred;
}

bool RegionFit::AllowsMove(StoreId from, const StoreInfo& to) const {
  const Replica* replica = On(from);
  if (crosses_boundary_ || replica == nullptr || replica->rule == nullptr) return false;
  const PlacementRule& rule = *replica->rule;
  if (On(to.id()) != nullptr || !RuleAccepts(*view_, rule, to)) return false;
  if (from == leader_ && range_->PlacesLeader() && LeaderTargetObstacle(*view_, to) != nullptr) {
    return false;
  }
  return IsolationAt(rule, to, from) >= IsolationAt(rule, *replica->store, from);
}

bool RegionFit::AllowsLeader(StoreId store) const {
  if (!range_->PlacesLeader()) return true;
  const RegionFit after = LedBy(store);
  if (after.leader_rank() != leader_rank()) return after.leader_rank() > leader_rank();
  return after.TotalIsolation() >= TotalIsolation();
}

std::optional<RuleViolation> RegionFit::Violation() const {
  using Kind = RuleViolation::Kind;
  std::optional<RuleViolation> worst;
  const auto note = [&](Kind kind, const PlacementRule* rule, StoreId store) {
    if (worst && worst->kind <= kind) return;
    worst = RuleViolation{kind, rule != nullptr ? rule : range_->rules.front().get(), store};
  };
  if (crosses_boundary_) note(Kind::kBoundary, nullptr, StoreId());
  const bool misled = leader_rank() != LeaderRank::kPreferred;
  for (const RulePtr& rule : range_->rules) {
    if (Assigned(rule.get()) < rule->count) note(Kind::kMissing, rule.get(), StoreId());
    if (misled && rule->role == RuleRole::kLeader) note(Kind::kLeader, rule.get(), leader_);
  }
  for (const Replica& r : replicas_) {
    if (r.rule == nullptr) {
      note(Kind::kExtra, nullptr, r.store_id);
    } else if (r.failed) {
      note(Kind::kFailed, r.rule, r.store_id);
    } else if (r.votes != r.rule->votes()) {
      note(Kind::kRole, r.rule, r.store_id);
    } else if (!r.rule->isolation_level.empty() &&
               IsolationAt(*r.rule, *r.store, r.store_id).level < 0) {
      note(Kind::kIsolation, r.rule, r.store_id);
    } else if (misled && r.store_id == leader_) {
      note(Kind::kLeader, r.rule, leader_);
    }
  }
  return worst;
}

std::string RegionFit::Explain(const RuleViolation& violation) const {
  using Kind = RuleViolation::Kind;
  const PlacementRule& rule = *violation.rule;
  const uint64_t id = violation.store.value;
  switch (violation.kind) {
    case Kind::kBoundary:
      return "the region crosses the boundary of a rule and has to be split";
    case Kind::kMissing:
      return fmt::format("{} of {} replicas are in place", Assigned(&rule), rule.count);
    case Kind::kFailed: {
      const StoreInfo* store = view_->stores.Find(violation.store);
      CHECK(store != nullptr);
      if (!store->up()) return fmt::format("a replica is on store {}, which is being removed", id);
      if (IsLost(*view_, *store)) return fmt::format("a replica is on store {}, which is down", id);
      return fmt::format("the replica on store {} is damaged", id);
    }
    case Kind::kRole:
      return fmt::format("the replica on store {} has to become a {}", id,
                         rule.votes() ? "voter" : "learner");
    case Kind::kIsolation:
      return fmt::format("the replica on store {} shares its {} with another", id,
                         rule.isolation_level);
    case Kind::kExtra:
      return fmt::format("no rule needs the replica on store {}", id);
    case Kind::kLeader:
      break;
  }
  return fmt::format("the leader is on store {}, which should not lead", id);
}

void RegionFit::Assign() {
  // The order of the peers must not break ties, or a move could turn out other than predicted.
  std::ranges::sort(replicas_, {}, [](const Replica& r) { return r.store_id.value; });
  const PlacementRule& first = *range_->rules.front();
  if (range_->rules.size() == 1 && replicas_.size() <= first.count) {
    for (Replica& replica : replicas_) replica.rule = CanFill(replica, first) ? &first : nullptr;
    return;
  }
  MatchByWeight();
  ImproveBySwaps();
}

std::optional<int64_t> RegionFit::Weight(const Replica& replica, const PlacementRule* rule) const {
  if (rule == nullptr) return 0;
  if (!CanFill(replica, *rule)) return std::nullopt;
  // One digit for each goal, in a base so large that sums over all replicas do not carry.
  constexpr int64_t kBase = 2 * PlacementRule::kMaxCount;
  int64_t weight = 1;
  for (const bool goal :
       {!replica.failed, replica.votes == rule->votes(), rule->votes(), replica.sound}) {
    weight = weight * kBase + goal;
  }
  weight *= kBase;
  if (replica.store_id != leader_ || !range_->PlacesLeader()) return weight;
  return weight + 2 * (rule->role == RuleRole::kLeader) + (rule->role == RuleRole::kVoter);
}

void RegionFit::MatchByWeight() {
  const std::vector<RulePtr>& rules = range_->rules;
  std::vector<std::optional<int64_t>> weights;
  weights.reserve(replicas_.size() * rules.size());
  for (const Replica& replica : replicas_) {
    for (const RulePtr& rule : rules) weights.push_back(Weight(replica, rule.get()));
  }
  std::vector<size_t> counts(rules.size());
  for (size_t i = 0; i < rules.size(); ++i) counts[i] = rules[i]->count;
  const std::vector<size_t> bins = MatchToBins(weights, std::move(counts));
  for (size_t i = 0; i < bins.size(); ++i) {
    replicas_[i].rule = bins[i] < rules.size() ? rules[bins[i]].get() : nullptr;
  }
}

void RegionFit::ImproveBySwaps() {
  constexpr int64_t kMaxPairs = 4'096;  // Judging one swap compares all pairs of replicas.
  const auto quality = [this] { return std::pair(TotalIsolation(), OrphanScore()); };
  const int64_t size = std::ssize(replicas_);
  int64_t budget = kMaxPairs;
  for (bool improved = true; std::exchange(improved, false);) {
    for (int64_t pair = 0; pair < size * size && budget > 0; ++pair) {
      Replica &a = replicas_[pair / size], &b = replicas_[pair % size];
      if (&a >= &b || a.rule == b.rule) continue;
      --budget;
      const std::optional<int64_t> a_there = Weight(a, b.rule), b_here = Weight(b, a.rule);
      if (!a_there || !b_here || *a_there + *b_here < *Weight(a, a.rule) + *Weight(b, b.rule)) {
        continue;
      }
      budget -= size * size;
      const auto before = quality();
      std::swap(a.rule, b.rule);
      if (quality() > before) {
        improved = true;
      } else {
        std::swap(a.rule, b.rule);
      }
    }
  }
}

double RegionFit::OrphanScore() const {
  double sum = 0;
  for (const Replica& replica : replicas_) {
    if (replica.rule != nullptr || replica.store == nullptr) continue;
    // At equal scores the leader stays: removing it costs a transfer.
    sum += RegionScore(*view_, *replica.store, 0) - (replica.store_id == leader_ ? 0.5 : 0);
  }
  return sum;
}

bool RulesAllowLeader(const ClusterView& view, const RegionInfo& region, StoreId store) {
  return !view.rules.index().At(region.start()).PlacesLeader() ||
         RegionFit(view, region).AllowsLeader(store);
}

}  // namespace tikv::pd
