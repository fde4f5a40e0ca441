#include "operator/reconcile/rules.h"

#include <absl/strings/str_join.h>
#include <fmt/core.h>

#include <algorithm>
#include <tuple>

#include "operator/reconcile/steps.h"
#include "operator/spec/rules.h"

namespace tikv_operator::reconcile {
namespace {

constexpr char kRulesTask[] = "placement rules";

// Rules that apply to the same regions.
using Layout = std::vector<pdapi::Rule>;
using StoresByZone = std::map<std::string, int64_t>;

std::vector<Layout> LayoutsOf(const pdapi::RuleBundle& bundle) {
  std::vector<Layout> layouts;
  for (const pdapi::Rule& rule : bundle.rules) {
    if (rule.overrides || layouts.empty()) layouts.emplace_back();
    layouts.back().push_back(rule);
  }
  return layouts;
}

std::set<std::string> ZonesOf(const pdapi::RuleBundle& bundle) {
  std::set<std::string> zones;
  for (const pdapi::Rule& rule : bundle.rules) {
    if (rule.constraints.empty()) continue;
    zones.insert(rule.constraints.front().values.begin(), rule.constraints.front().values.end());
  }
  return zones;
}

bool SeesRules(const Pass& pass) { return pass.seen.pd && pass.seen.pd->rules; }

// Empty if PD has no rules of the operator, or has not been asked.
pdapi::RuleBundle BundleInPd(const Pass& pass) {
  if (!SeesRules(pass)) return {};
  const std::vector<pdapi::RuleBundle>& all = *pass.seen.pd->rules;
  const auto own = std::ranges::find(all, spec::kRuleGroup, &pdapi::RuleBundle::group);
  return own == all.end() ? pdapi::RuleBundle() : *own;
}

// Stores that are down count too: they are expected back.
template <class Predicate>
StoresByZone CountStoresByZone(const Pass& pass, Predicate counts) {
  const std::string label = spec::ZoneLabel(pass.cluster.spec);
  StoresByZone zones;
  for (const Store& store : pass.stores) {
    if (store.pd == nullptr || store.removed || !counts(store)) continue;
    const auto zone = store.pd->labels.find(label);
    if (zone != store.pd->labels.end()) ++zones[zone->second];
  }
  return zones;
}

// By the zones of a rule, joined with "or": how many replicas of a region find no store there.
std::map<std::string, int64_t> MissingStores(const Layout& layout, StoresByZone free) {
  std::map<std::string, int64_t> missing;
  // Rules for one zone choose first.  The only other rule takes at most one store in each zone.
  for (const bool one_zone : {true, false}) {
    for (const pdapi::Rule& rule : layout) {
      if (rule.constraints.empty()) continue;
      const std::vector<std::string>& zones = rule.constraints.front().values;
      if ((zones.size() == 1) != one_zone) continue;
      int64_t needed = rule.count;
      for (const std::string& zone : zones) {
        const int64_t taken = std::min({needed, free[zone], one_zone ? needed : 1});
        free[zone] -= taken;
        needed -= taken;
      }
      if (needed > 0) missing[absl::StrJoin(zones, " or ")] += needed;
    }
  }
  return missing;
}

// The zones of a rule that lacks a store without this one, even with a new one in `added`; or "".
std::string ZonesInWant(const Pass& pass, const Instance& store, const std::string& added = "") {
  if (!ManagesRules(pass.cluster)) return "";
  const StoresByZone with =
      CountStoresByZone(pass, [&](const Store& s) { return &s == &store || !s.leaving(); });
  StoresByZone without =
      CountStoresByZone(pass, [&](const Store& s) { return &s != &store && !s.leaving(); });
  ++without[added];
  for (const pdapi::RuleBundle& bundle :
       {spec::RuleBundleOf(pass.cluster.spec), BundleInPd(pass)}) {
    for (const Layout& layout : LayoutsOf(bundle)) {
      auto missing_anyway = MissingStores(layout, with);
      for (const auto& [zones, count] : MissingStores(layout, without)) {
        if (count > missing_anyway[zones]) return zones;
      }
    }
  }
  return "";
}

// The zones where a new store would fill a gap in the spec's rules, if they have no use for
// `store`.
std::vector<std::string> ZonesThatSucceed(const Pass& pass, const Instance& store) {
  const pdapi::RuleBundle wanted = spec::RuleBundleOf(pass.cluster.spec);
  const auto gaps = [&](const Instance* kept, const std::string& added) {
    StoresByZone stores =
        CountStoresByZone(pass, [&](const Store& s) { return &s == kept || !s.leaving(); });
    ++stores[added];
    int64_t sum = 0;
    for (const Layout& layout : LayoutsOf(wanted)) {
      for (const auto& [zones, count] : MissingStores(layout, stores)) sum += count;
    }
    return sum;
  };
  const int64_t now = gaps(nullptr, "");
  if (gaps(&store, "") < now) return {};
  std::set<std::string> zones = ZonesOf(wanted);
  std::erase_if(zones, [&](const std::string& zone) { return gaps(nullptr, zone) == now; });
  return {zones.begin(), zones.end()};
}

// Our group must hide PD's default rule, and must not hide anybody else's.
std::string FindRuleConflict(const pdapi::RuleBundle& own,
                             const std::vector<pdapi::RuleBundle>& all) {
  for (const pdapi::RuleBundle& other : all) {
    const bool hidden = std::tie(other.index, other.group) < std::tie(own.index, own.group);
    for (const pdapi::Rule& rule : other.rules) {
      const bool is_default = other.group == "pd" && rule.id == "default";
      if (other.group == own.group || hidden == is_default) continue;
      if (is_default) return "rule pd/default would apply too: set the index of its group to 0";
      return fmt::format(
          "spec.placement would override rule {}/{}: delete it, or put it in a group with an index "
          "above {}",
          other.group, rule.id, own.index);
    }
  }
  return "";
}

// Why the rules must not be written.  REQUIRES: SeesRules.
std::optional<Finding> FindRuleObstacle(const Pass& pass, const pdapi::RuleBundle& wanted) {
  if (std::string why = FindRuleConflict(wanted, *pass.seen.pd->rules); !why.empty()) {
    return Finding{false, "ConflictingRules", std::move(why)};
  }
  const StoresByZone stores =
      CountStoresByZone(pass, [](const Store& store) { return store.pd->state != "Offline"; });
  for (const Layout& layout : LayoutsOf(wanted)) {
    if (const auto missing = MissingStores(layout, stores); !missing.empty()) {
      const auto& [zones, count] = *missing.begin();
      return Finding{
          false, "NotEnoughStores",
          fmt::format("spec.placement needs {} more {} in {} {}", count,
                      count == 1 ? "store" : "stores", spec::ZoneLabel(pass.cluster.spec), zones)};
    }
  }
  return std::nullopt;
}

Finding FindingOf(const pdapi::PlacementStatus& status) {
  if (status.satisfied) return {true, "Satisfied", ""};
  if (!status.unsatisfiable.empty()) {
    const auto& rule = status.unsatisfiable.front();
    return {false, "Unsatisfiable",
            fmt::format("rule {}/{}: {}", rule.group, rule.id, rule.reason)};
  }
  if (status.violating_regions == 0) return {false, "Pending", "PD is checking the regions"};
  std::string message = fmt::format("{} regions break a rule", status.violating_regions);
  if (!status.examples.empty()) {
    message += fmt::format("; region {}: {}", status.examples[0].region, status.examples[0].reason);
  }
  return {false, "RegionsMisplaced", std::move(message)};
}

}  // namespace

bool ManagesRules(const api::TikvCluster& cluster) {
  return cluster.spec.placement ||
         api::FindCondition(cluster.status.conditions, kPlacementMet) != nullptr;
}

bool NeedsToSeeRules(const api::TikvCluster& cluster) {
  const api::Condition* ready = api::FindCondition(cluster.status.conditions, "Ready");
  return ManagesRules(cluster) || ready == nullptr || ready->status != "True";
}

void WriteRules(Pass& pass) {
  if (!SeesRules(pass) || pass.spec_refused) return;
  const pdapi::RuleBundle wanted = spec::RuleBundleOf(pass.cluster.spec), actual = BundleInPd(pass);
  const bool remove = wanted.rules.empty();
  if (remove ? actual.rules.empty() : actual == wanted || FindRuleObstacle(pass, wanted)) return;
  pass.BeginTask(kRulesTask);
  pass.Do(remove ? PdCall{pdapi::DeleteRules{wanted.group}} : PdCall{pdapi::SetRules{wanted}});
  pass.Wait(absl::Seconds(2));
}

std::optional<Finding> IsPlacementMet(const Pass& pass) {
  if (!ManagesRules(pass.cluster)) return std::nullopt;
  const bool in_spec = pass.cluster.spec.placement.has_value();
  if (!pass.seen.pd) return Finding{false, "PdUnreachable", pass.seen.pd_error};
  const pdapi::Picture& pd = *pass.seen.pd;
  if (pd.stores.empty()) return Finding{false, "Pending", "no store has joined yet"};
  if (!pd.placement || pd.rules_disabled) {
    if (!in_spec && !pd.placement) return std::nullopt;
    return Finding{false, "Unsupported",
                   pd.placement
                       ? "placement rules are not written or removed while PD's "
                         "replication.enable-placement-rules is false"
                       : "spec.placement has no effect until PD is upgraded to a version with "
                         "placement rules"};
  }
  const Finding pending{false, "Pending", "PD's rules do not match the spec yet"};
  if (!SeesRules(pass)) return pending;
  const pdapi::RuleBundle wanted = spec::RuleBundleOf(pass.cluster.spec), actual = BundleInPd(pass);
  if (in_spec) {
    if (std::optional<Finding> obstacle = FindRuleObstacle(pass, wanted)) return obstacle;
    // The condition carries the generation of the user's spec, which may not be accepted yet.
    const bool accepted = pass.cluster.spec.placement == pass.seen.cluster.spec.placement;
    if (accepted && actual == wanted) return FindingOf(*pd.placement);
  } else if (actual.rules.empty()) {
    return std::nullopt;
  }
  const auto failure = std::ranges::find(pass.failures, kRulesTask, &Failure::subject);
  return failure == pass.failures.end() ? pending : Finding{false, "Refused", failure->message};
}

VoterCounts WantedVoters(const Pass& pass) {
  std::set<int64_t> counts;
  bool covers_all_keys = false;
  for (const Layout& layout : LayoutsOf(BundleInPd(pass))) {
    int64_t voters = 0;
    for (const pdapi::Rule& rule : layout) voters += rule.role == "learner" ? 0 : rule.count;
    counts.insert(voters);
    covers_all_keys |= layout.front().start_key.empty() && layout.front().end_key.empty();
  }
  if (!covers_all_keys) counts.insert(pass.cluster.spec.max_replicas);
  return {*counts.begin(), *counts.rbegin()};
}

std::string WhyRulesNeed(const Pass& pass, const Instance& store) {
  const std::string zones = ZonesInWant(pass, store);
  if (zones.empty()) return "";
  return fmt::format("the placement rules would lack a store in {} {}",
                     spec::ZoneLabel(pass.cluster.spec), zones);
}

std::vector<std::string> ZonesThatReplace(const Pass& pass, const Instance& store) {
  if (ZonesInWant(pass, store).empty()) return {};
  // PD keeps the old rules until the new ones have their stores.
  if (auto successors = ZonesThatSucceed(pass, store); !successors.empty()) return successors;
  std::set<std::string> zones = ZonesOf(spec::RuleBundleOf(pass.cluster.spec));
  zones.merge(ZonesOf(BundleInPd(pass)));
  std::erase_if(zones,
                [&](const std::string& zone) { return !ZonesInWant(pass, store, zone).empty(); });
  return {zones.begin(), zones.end()};
}

}  // namespace tikv_operator::reconcile
