#include "pd/cluster/rule_registry.h"

#include <algorithm>
#include <set>

#include "pd/core/json.h"
#include "pd/meta/meta_store.h"

namespace tikv::pd {
namespace {

// An older leader would place all regions by max-replicas again, and remove the other replicas.
absl::Status CheckMembersApplyRules(const std::vector<meta::Member>& members) {
  for (const meta::Member& member : members) {
    if (member.binary_version.empty() || !member.git_hash.empty()) continue;
    return FailedPrecondition(
        "PD member {} is too old to apply placement rules: upgrade or remove it", member.name);
  }
  return absl::OkStatus();
}

absl::Status CheckNewRules(const ClusterState& state, const std::vector<RulePtr>& rules) {
  constexpr size_t kMaxShapes = 1'024;  // Each may be compared with every store.
  // Not upstream PD's HTTP 412, which TiDB takes for success: a policy would place nothing.
  if (!state.config.replication().placement_rules) {
    return FailedPrecondition("placement rules feature is disabled: set enable-placement-rules");
  }
  const std::string key_type = state.config.Section("pd-server").at("key-type");
  std::set<std::string_view> shapes;
  for (const RulePtr& rule : rules) {
    RETURN_IF_ERROR(CheckRuleKeys(*rule, key_type));
    if (!shapes.insert(rule->shape).second) continue;
    if (shapes.size() > kMaxShapes) {
      return InvalidArgument("a request may set at most {} different kinds of rule", kMaxShapes);
    }
    const auto matches = [&](const auto& s) {
      return !s.second.removed() && rule->Matches(s.second);
    };
    if (std::ranges::none_of(state.stores.all(), matches)) {
      return InvalidRule(fmt::format("rule '{}' from rule group '{}' can not match any store",
                                     rule->id, rule->group));
    }
  }
  return absl::OkStatus();
}

std::set<KeyRange> BoundedRanges(const std::vector<RulePtr>& rules) {
  std::set<KeyRange> ranges;
  for (const RulePtr& rule : rules) {
    if (!rule->start.empty() || !rule->end.empty()) ranges.insert({rule->start, rule->end});
  }
  return ranges;
}

}  // namespace

void RuleRegistry::Change(RuleEdit edit, Callback<absl::Status> done) {
  leader_->Change(
      [&](const LockedState& state, MetaOps* ops) -> absl::Status {
        ASSIGN_OR_RETURN(const Applied applied, Apply(state, edit));
        Persist(state, applied.groups, ops);
        return absl::OkStatus();
      },
      std::move(done));
}

absl::StatusOr<RuleRegistry::Applied> RuleRegistry::Apply(const LockedState& state, RuleEdit edit) {
  RulePatch patch(&rules_.groups());
  edit(patch);
  const std::vector<RulePtr> added = patch.Added();
  if (!added.empty()) {
    RETURN_IF_ERROR(CheckMembersApplyRules(leader_->host().meta->Members()));
    RETURN_IF_ERROR(CheckNewRules(*state, added));
  }
  Applied applied;
  ASSIGN_OR_RETURN(applied.groups, rules_.Apply(std::move(patch)));
  if (!applied.groups.empty()) checkers_->RecheckAll(state);
  // The sweep takes minutes to reach a given key of a large cluster.
  for (const KeyRange& range : BoundedRanges(added)) checkers_->CheckSoon(state, range);
  const RulePtr rule = rules_.Find(kDefaultGroup, kDefaultRule);
  // max-replicas places all regions if rules are turned off, so it must not become a mere share.
  const auto adds_voters = [&](const RuleRange& range) { return range.Voters() > rule->count; };
  if (std::ranges::count(added, rule) > 0 &&
      !std::ranges::all_of(rules_.index().ranges(), adds_voters)) {
    applied.default_replicas = rule->count;
  }
  return applied;
}

// The writer fails everything behind a failed write, so the last outcome stands for all.
void RuleRegistry::Persist(const LockedState& state, const RuleTable::GroupIds& groups,
                           MetaOps* ops) {
  for (const std::string& group : groups) {
    if (ops->size() + 2 > MetaWriter::kMaxOpsPerWrite) {
      leader_->Write(state, std::exchange(*ops, {}));
    }
    AppendGroupOps(group, ops);
  }
}

void RuleRegistry::AppendGroupOps(const std::string& id, MetaOps* ops) const {
  const auto group = rules_.groups().find(id);
  const std::string settings_key = leader_->keys().RuleGroups() + id;
  if (group != rules_.groups().end() && group->second.configured) {
    const Config::Json json = GroupSettingsJson(id, group->second);
    ops->push_back(meta::Op::Put(
        settings_key, json.dump(-1, ' ', false, Config::Json::error_handler_t::replace)));
  } else {
    ops->push_back(meta::Op::Delete(settings_key));
  }
  const std::string key = leader_->keys().PlacementRules() + id;
  const std::optional<std::string> record = rules_.Record(id);
  ops->push_back(record ? meta::Op::Put(key, *record) : meta::Op::Delete(key));
}

}  // namespace tikv::pd
