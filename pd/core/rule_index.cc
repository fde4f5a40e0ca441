#include "pd/core/rule_index.h"

#include <algorithm>
#include <map>
#include <set>

#include "lib/base/boundaries.h"
#include "lib/base/bytes.h"
#include "lib/base/check.h"
#include "lib/base/status.h"

namespace tikv::pd {
namespace {

// `covering` has positions in `ordered`.
std::vector<RulePtr> ApplyOverrides(const RuleGroups& groups, const std::vector<RulePtr>& ordered,
                                    const std::set<size_t>& covering) {
  std::vector<RulePtr> rules;
  size_t group_start = 0;
  for (const size_t position : covering) {
    const RulePtr& rule = ordered[position];
    if (!rules.empty() && rules.back()->group != rule->group) {
      if (groups.at(rule->group).overrides) rules.clear();
      group_start = rules.size();
    }
    if (rule->overrides) rules.resize(group_start);
    rules.push_back(rule);
  }
  return rules;
}

absl::Status CheckRuleRange(const RuleRange& range, size_t overlap) {
  const auto text = [&](std::string_view why) {
    return fmt::format(
        "[PD:placement:ErrBuildRuleList]build rule list failed, {} for range {{{}, {}}}", why,
        Hex(range.start.substr(0, 128)), Hex(range.end.substr(0, 128)));
  };
  const auto too_many = [&](size_t limit, std::string_view what) {
    return absl::InvalidArgumentError(text(fmt::format("more than {} {}", limit, what)));
  };
  if (overlap > RuleIndex::kMaxOverlap) return too_many(RuleIndex::kMaxOverlap, "rules");
  if (range.rules.size() > RuleIndex::kMaxInForce) {
    return too_many(RuleIndex::kMaxInForce, "rules in force");
  }
  if (range.rules.size() > 1 && range.Replicas() > RuleIndex::kMaxReplicas) {
    return too_many(RuleIndex::kMaxReplicas, "replicas");
  }
  if (range.rules.empty()) return absl::FailedPreconditionError(text("no rule"));
  const size_t leaders = range.Replicas(RuleRole::kLeader);
  if (leaders > 1) return absl::FailedPreconditionError(text("multiple leader replicas"));
  if (leaders + range.Replicas(RuleRole::kVoter) == 0) {
    return absl::FailedPreconditionError(text("needs at least one leader or voter"));
  }
  return absl::OkStatus();
}

}  // namespace

size_t RuleRange::Replicas(RuleRole role) const {
  size_t sum = 0;
  for (const RulePtr& rule : rules) sum += rule->role == role ? rule->count : 0;
  return sum;
}

size_t RuleRange::Replicas() const {
  size_t sum = 0;
  for (const RulePtr& rule : rules) sum += rule->count;
  return sum;
}

std::vector<RulePtr> OrderRules(const RuleGroups& groups) {
  std::vector<const RuleGroup*> by_index;
  for (const auto& [id, group] : groups) by_index.push_back(&group);
  std::ranges::stable_sort(by_index, {}, &RuleGroup::index);
  std::vector<RulePtr> rules;
  for (const RuleGroup* group : by_index) {
    for (RulePtr& rule : group->OrderedRules()) rules.push_back(std::move(rule));
  }
  return rules;
}

RuleIndex::RuleIndex(const RuleGroups& groups, const RulePtr& fallback, bool decodable) {
  const std::vector<RulePtr> ordered = OrderRules(groups);
  std::map<std::string, std::vector<size_t>> edges;  // The rules that start or end at a key.
  edges.try_emplace("");
  for (size_t i = 0; i < ordered.size(); ++i) {
    const std::string start = decodable ? RoundBoundary(ordered[i]->start) : ordered[i]->start;
    const std::string end = decodable ? RoundBoundary(ordered[i]->end) : ordered[i]->end;
    if (!end.empty() && start >= end) continue;
    edges[start].push_back(i);
    if (!end.empty()) edges[end].push_back(i);
  }
  std::set<size_t> covering;
  for (auto edge = edges.begin(); edge != edges.end(); ++edge) {
    for (const size_t rule : edge->second) {
      if (covering.erase(rule) == 0) covering.insert(rule);
    }
    RuleRange& range = ranges_.emplace_back();
    range.start = edge->first;
    if (std::next(edge) != edges.end()) range.end = std::next(edge)->first;
    if (covering.size() <= kMaxOverlap) range.rules = ApplyOverrides(groups, ordered, covering);
    const absl::Status valid = CheckRuleRange(range, covering.size());
    if (!valid.ok()) range.rules = {fallback};
    status_.Update(valid);
  }
  GroupByLayout();
}

void RuleIndex::GroupByLayout() {
  // A wide rule is part of many ranges, so its shape, which may be long, is compared only once.
  std::map<std::string_view, size_t> shape_numbers;
  absl::flat_hash_map<const PlacementRule*, size_t> shape_of;
  std::map<std::vector<size_t>, size_t> layout_numbers;
  for (size_t i = 0; i < ranges_.size(); ++i) {
    std::vector<size_t> shapes;
    for (const RulePtr& rule : ranges_[i].rules) {
      const auto [it, fresh] = shape_of.try_emplace(rule.get());
      if (fresh)
        it->second = shape_numbers.emplace(rule->shape, shape_numbers.size()).first->second;
      shapes.push_back(it->second);
    }
    const auto [layout, fresh] = layout_numbers.try_emplace(std::move(shapes), layouts_.size());
    if (fresh) layouts_.emplace_back();
    layouts_[layout->second].push_back(i);
  }
  if (layouts_.size() > kMaxLayouts) {
    status_.Update(
        InvalidArgument("key ranges would be placed in more than {} different ways", kMaxLayouts));
  }
}

const RuleRange& RuleIndex::At(std::string_view key) const {
  CHECK(!ranges_.empty());
  const auto after = std::partition_point(ranges_.begin() + 1, ranges_.end(),
                                          [&](const RuleRange& r) { return r.start <= key; });
  return *std::prev(after);
}

std::vector<std::string> RuleIndex::BoundsInside(const RegionInfo& region, size_t limit) const {
  std::vector<std::string> keys;
  for (const RuleRange* range = &At(region.start());
       !range->end.empty() && region.Contains(range->end) && keys.size() < limit; ++range) {
    keys.push_back(range->end);
  }
  return keys;
}

}  // namespace tikv::pd
