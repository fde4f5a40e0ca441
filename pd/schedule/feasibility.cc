#include "pd/schedule/feasibility.h"

#include <algorithm>
#include <map>
#include <set>

#include "lib/base/status.h"
#include "pd/schedule/filter.h"
#include "pd/schedule/fit.h"
#include "pd/schedule/matching.h"

namespace tikv::pd {
namespace {

using UsableStores = std::vector<const StoreInfo*>;

// What the stores offer one rule. Counting stops where more would make no difference.
struct RuleSupply {
  size_t matching = 0;  // Stores.
  size_t isolated = 0;  // Of those, how many differ at the isolation level.
  size_t placed = 0;    // Replicas, when the rules of the range share the stores.
};

// In the order of the range's rules.
std::vector<RuleSupply> SupplyOf(const ClusterView& view, const RuleRange& range,
                                 const UsableStores& stores) {
  const size_t rules = range.rules.size(), enough = range.Replicas();
  std::vector<RuleSupply> supply(rules);
  std::map<StoreId, size_t> rows;  // Of `weights`.
  std::vector<std::optional<int64_t>> weights;
  std::vector<size_t> capacities;
  for (size_t i = 0; i < rules; ++i) {
    const PlacementRule& rule = *range.rules[i];
    UsableStores apart;
    for (const StoreInfo* store : stores) {
      if (supply[i].matching == enough && apart.size() == rule.count) break;
      if (!RuleAccepts(view, rule, *store)) continue;
      const auto isolated = [&](const StoreInfo* other) { return rule.Isolates(*store, *other); };
      if (apart.size() < rule.count && std::ranges::all_of(apart, isolated)) apart.push_back(store);
      if (supply[i].matching == enough) continue;
      ++supply[i].matching;
      const size_t row = rows.emplace(store->id(), rows.size()).first->second;
      weights.resize(rows.size() * rules);
      weights[row * rules + i] = rule.votes() ? 2 : 1;
    }
    supply[i].isolated = apart.size();
    capacities.push_back(apart.size());
  }
  for (const size_t rule : MatchToBins(weights, std::move(capacities))) {
    if (rule < rules) ++supply[rule].placed;
  }
  return supply;
}

std::string ExplainShortage(const PlacementRule& rule, const RuleSupply& supply) {
  if (supply.matching == 0) return "no available store matches the rule";
  if (supply.matching < rule.count) {
    return fmt::format("the rule needs {} matching stores and has {}", rule.count, supply.matching);
  }
  if (supply.isolated < rule.count) {
    return fmt::format("the rule needs {} stores that differ in {} and has {}", rule.count,
                       rule.isolation_level, supply.isolated);
  }
  return fmt::format("other rules for the same keys leave stores for {} of its {} replicas",
                     supply.placed, rule.count);
}

size_t PlacedInAll(const std::vector<RuleSupply>& supply) {
  size_t sum = 0;
  for (const RuleSupply& rule : supply) sum += rule.placed;
  return sum;
}

}  // namespace

std::vector<UnsatisfiableRule> FindUnsatisfiableRules(const ClusterView& view, size_t limit) {
  UsableStores stores;
  for (const auto& [id, store] : view.stores.all()) {
    const bool silent = store.SilentFor(kDisconnectedMs, view.now_ms, view.leader_since_ms);
    if (store.up() && !silent) stores.push_back(&store);
  }
  const RuleIndex& index = view.rules.index();
  std::vector<UnsatisfiableRule> found;
  std::set<std::pair<std::string_view, std::string_view>> seen;
  for (const std::vector<size_t>& layout : index.layouts()) {
    const std::vector<RuleSupply> supply = SupplyOf(view, index.ranges()[layout.front()], stores);
    for (size_t i = 0; i < supply.size(); ++i) {
      for (const size_t range : layout) {
        const RulePtr& rule = index.ranges()[range].rules[i];
        if (supply[i].placed == rule->count) break;
        if (found.size() == limit) return found;
        if (!seen.emplace(rule->group, rule->id).second) continue;
        found.push_back({rule, ExplainShortage(*rule, supply[i])});
      }
    }
  }
  return found;
}

absl::Status CheckRulesWithout(const ClusterView& view, StoreId store) {
  UsableStores all, others;
  for (const auto& [id, s] : view.stores.all()) {
    if (s.up()) all.push_back(&s);
    if (s.up() && s.id() != store) others.push_back(&s);
  }
  for (const std::vector<size_t>& layout : view.rules.index().layouts()) {
    const RuleRange& range = view.rules.index().ranges()[layout.front()];
    const auto before = SupplyOf(view, range, all), after = SupplyOf(view, range, others);
    if (PlacedInAll(after) == PlacedInAll(before)) continue;
    for (size_t i = 0; i < after.size(); ++i) {
      if (after[i].placed >= before[i].placed) continue;
      const PlacementRule& rule = *range.rules[i];
      return FailedPrecondition(
          "[PD:core:ErrStoresNotEnough]can not remove store {} since placement rule {}/{} could "
          "not be met without it: {}",
          store.value, rule.group, rule.id, ExplainShortage(rule, after[i]));
    }
  }
  return absl::OkStatus();
}

}  // namespace tikv::pd
