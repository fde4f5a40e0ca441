#include "pd/core/rule_table.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "pd/core/json.h"

namespace tikv::pd {
namespace {

RulePtr DeriveRule(const ReplicationConfig& config) {
  PlacementRule rule;
  rule.group = kDefaultGroup;
  rule.id = kDefaultRule;
  rule.count = config.max_replicas;
  rule.location_labels = config.location_labels;
  rule.isolation_level = config.isolation_level;
  return SealRule(std::move(rule));
}

RuleGroups OnlyRule(const RulePtr& rule) {
  RuleGroups groups;
  groups[rule->group].rules[rule->id] = rule;
  return groups;
}

const RuleGroup& GroupOrEmpty(const RuleGroups& groups, const std::string& id) {
  static const RuleGroup* const kEmpty = new RuleGroup();
  const auto it = groups.find(id);
  return it == groups.end() ? *kEmpty : it->second;
}

bool HoldsRule(const RuleGroup& group, const RulePtr& rule) {
  const auto it = group.rules.find(rule->id);
  return it != group.rules.end() && (it->second == rule || *it->second == *rule);
}

bool SameRules(const RuleGroup& a, const RuleGroup& b) {
  return a.rules.size() == b.rules.size() &&
         std::ranges::all_of(a.rules, [&](const auto& rule) { return HoldsRule(b, rule.second); });
}

// Calling it again undoes it.
void ExchangeGroups(RuleGroups* all, RuleGroups* some) {
  for (auto& [id, group] : *some) {
    std::swap((*all)[id], group);
    if (all->at(id).empty()) all->erase(id);
  }
}

// `rule` with what differs between the derived rules `from` and `to`.
absl::StatusOr<RulePtr> CarryOver(const RulePtr& rule, const PlacementRule& from,
                                  const PlacementRule& to) {
  PlacementRule next = rule != nullptr ? *rule : PlacementRule();
  const auto carry = [&](auto field) {
    if (next.*field == from.*field) next.*field = to.*field;
    return from.*field == to.*field || next.*field == to.*field;
  };
  if (rule == nullptr || !rule->start.empty() || !rule->end.empty() ||
      !carry(&PlacementRule::count) || !carry(&PlacementRule::location_labels) ||
      !carry(&PlacementRule::isolation_level)) {
    return FailedPrecondition(
        "cannot change max-replicas, location-labels or isolation-level: the placement rule "
        "pd/default has been changed or deleted, please update rule instead");
  }
  return ParseRule(RuleJson(next), kDefaultGroup);  // What is stored must load again.
}

}  // namespace

RuleGroup& RulePatch::Edit(const std::string& group) {
  return edited_.try_emplace(group, GroupOrEmpty(*base_, group)).first->second;
}

std::vector<RulePtr> RulePatch::Added() const {
  std::vector<RulePtr> added;
  for (const auto& [id, group] : edited_) {
    const RuleGroup& old = GroupOrEmpty(*base_, id);
    for (const auto& [rule_id, rule] : group.rules) {
      if (!HoldsRule(old, rule)) added.push_back(rule);
    }
  }
  return added;
}

RuleTable::RuleTable(const ReplicationConfig& config)
    : derived_(DeriveRule(config)),
      groups_(OnlyRule(derived_)),
      derived_index_(groups_, derived_),
      index_(derived_index_),
      enabled_(config.placement_rules) {}

absl::StatusOr<RuleTable> RuleTable::Load(const ReplicationConfig& config,
                                          const std::map<std::string, std::string>& settings,
                                          const std::map<std::string, std::string>& records) {
  RuleTable table(config);
  for (const auto& [id, text] : settings) {
    const auto json = ParseJson(text).value_or(nullptr);
    RuleGroup& group = table.groups_[id];
    group.index = JsonMember(json, "index", int64_t{0});
    group.overrides = JsonMember(json, "override", false);
    group.configured = true;
  }
  for (const auto& [id, text] : records) {
    if (text == "null") continue;
    auto rules = ParseGroupRules(ParseJson(text).value_or(false), id);
    const absl::Status valid = rules.ok() ? CheckGroupId(id) : rules.status();
    if (!valid.ok()) return DataLoss("group {}: {}", id, Message(valid));
    table.groups_[id].rules = *std::move(rules);
  }
  std::erase_if(table.groups_, [](const auto& group) { return group.second.empty(); });
  table.stored_ = !records.empty();
  table.rule_count_ = OrderRules(table.groups_).size();
  table.index_ = RuleIndex(table.groups_, table.derived_);
  return table;
}

absl::StatusOr<RuleTable::GroupIds> RuleTable::Apply(RulePatch patch) {
  CHECK(patch.base_ == &groups_);
  GroupIds changed;
  bool rules_changed = false;
  for (const auto& [id, group] : patch.edited_) {
    const RuleGroup& old = GroupOrEmpty(groups_, id);
    const bool same_rules = SameRules(old, group);
    rules_changed |= !same_rules;
    if (!same_rules || old.index != group.index || old.overrides != group.overrides ||
        old.configured != group.configured) {
      changed.push_back(id);
    }
    // The settings allow more labels than a rule does, and the derived rule may now be stored.
    if (!same_rules && id == kDefaultGroup && group.rules.contains(kDefaultRule)) {
      RETURN_IF_ERROR(ParseRule(RuleJson(*group.rules.at(kDefaultRule)), id).status());
    }
  }
  if (changed.empty()) return changed;
  ExchangeGroups(&groups_, &patch.edited_);
  if (absl::Status s = Reindex(); !s.ok()) {
    ExchangeGroups(&groups_, &patch.edited_);
    return s;
  }
  // The default group's record stays for good, and tells later leaders that rules have been used.
  if (rules_changed && !std::exchange(stored_, true) &&
      std::count(changed.begin(), changed.end(), kDefaultGroup) == 0) {
    changed.emplace_back(kDefaultGroup);
  }
  std::stable_partition(changed.begin(), changed.end(), [&](const std::string& id) {
    return !GroupOrEmpty(groups_, id).rules.empty();
  });
  return changed;
}

absl::Status RuleTable::Reindex() {
  size_t rules = 0, bytes = 0;
  for (const auto& [id, group] : groups_) {
    rules += group.rules.size();
    for (const auto& [rule_id, rule] : group.rules) bytes += rule->text.size();
  }
  if (groups_.size() > kMaxGroups || rules > kMaxRules || bytes > kMaxTotalBytes) {
    return InvalidArgument("placement rules are limited to {} groups, {} rules and {} bytes",
                           kMaxGroups, kMaxRules, kMaxTotalBytes);
  }
  RuleIndex index(groups_, derived_, decodable_);
  RETURN_IF_ERROR(index.status());
  index_ = std::move(index);
  rule_count_ = rules;
  return absl::OkStatus();
}

absl::StatusOr<RuleTable::GroupIds> RuleTable::Follow(const ReplicationConfig& config) {
  GroupIds changed;
  if (const RulePtr next = DeriveRule(config); *next != *derived_) {
    if (stored_) {
      const auto rule = CarryOver(Find(kDefaultGroup, kDefaultRule), *derived_, *next);
      // While rules are off, the settings apply whatever has become of the rule.
      if (!rule.ok() && config.placement_rules) return rule.status();
      RulePatch patch(&groups_);
      if (rule.ok()) patch.Set(*rule);
      RETURN_IF_ERROR(Apply(std::move(patch)).status());
      changed = {kDefaultGroup};
    } else {
      groups_.at(kDefaultGroup).rules[kDefaultRule] = next;
      index_ = RuleIndex(groups_, next, decodable_);
    }
    derived_ = next;
    derived_index_ = RuleIndex(OnlyRule(next), next);
  }
  enabled_ = config.placement_rules;
  return changed;
}

void RuleTable::SetDecodable(bool decodable) {
  if (std::exchange(decodable_, decodable) == decodable) return;
  index_ = RuleIndex(groups_, derived_, decodable_);
}

std::optional<std::string> RuleTable::Record(const std::string& id) const {
  const RuleGroup& group = GroupOrEmpty(groups_, id);
  if (!stored_ || (group.rules.empty() && id != kDefaultGroup)) return std::nullopt;
  if (group.rules.size() == 1 && HoldsRule(group, derived_)) return "null";
  std::string list;
  for (const auto& [rule_id, rule] : group.rules) list += (list.empty() ? "" : ",") + rule->text;
  return "[" + list + "]";
}

RulePtr RuleTable::Find(const std::string& group, const std::string& id) const {
  const auto& rules = GroupOrEmpty(groups_, group).rules;
  const auto it = rules.find(id);
  return it == rules.end() ? nullptr : it->second;
}

}  // namespace tikv::pd
