// Placement rules of a Cluster: loading and changing them, and removing stores under them.
#include <algorithm>
#include <set>

#include "lib/base/status.h"
#include "pd/cluster/cluster.h"
#include "pd/core/json.h"
#include "pd/schedule/feasibility.h"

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

// The sweep takes minutes to reach a given key of a large cluster.
void RequestRuleRanges(const std::vector<RulePtr>& rules, ClusterState* state) {
  std::set<KeyRange> ranges;
  for (const RulePtr& rule : rules) {
    if (!rule->start.empty() || !rule->end.empty()) ranges.emplace(rule->start, rule->end);
  }
  for (const auto& [start, end] : ranges) state->patrol.Request(state->regions, start, end);
}

}  // namespace

void Cluster::ChangeRules(const std::function<void(RulePatch&)>& edit, bool sets_max_replicas,
                          Done done) {
  const absl::Status upgraded = CheckMembersApplyRules(host_.meta->Members());
  Change(
      [&](ClusterState& state) -> absl::StatusOr<std::vector<meta::Op>> {
        RulePatch patch(&state.rules.groups());
        edit(patch);
        const std::vector<RulePtr> added = patch.Added();
        if (!added.empty()) {
          RETURN_IF_ERROR(upgraded);
          RETURN_IF_ERROR(CheckNewRules(state, added));
        }
        ASSIGN_OR_RETURN(const RuleTable::GroupIds groups, state.rules.Apply(std::move(patch)));
        if (!groups.empty()) state.patrol.Recheck();
        RequestRuleRanges(added, &state);
        std::vector<meta::Op> ops;
        const RulePtr rule = state.rules.Find(kDefaultGroup, kDefaultRule);
        // The setting places all regions if rules are turned off, so it must not become a mere
        // share.
        const auto adds_voters = [&](const RuleRange& range) {
          return range.Voters() > rule->count;
        };
        if (sets_max_replicas && std::ranges::count(added, rule) > 0 &&
            !std::ranges::all_of(state.rules.index().ranges(), adds_voters)) {
          // Refused if the rule covers only some keys; the setting then says nothing about it.
          const auto set = [&](Config& c) { return c.Update({{"max-replicas", rule->count}}); };
          ops = UpdateConfig(set).value_or(std::vector<meta::Op>());
        }
        // The writer fails everything behind a failed write, so the last outcome stands for all.
        for (const std::string& group : groups) {
          if (ops.size() + 2 > MetaWriter::kMaxOpsPerWrite) {
            writer_.Write(term_, std::exchange(ops, {}), nullptr);
          }
          AppendGroupOps(group, &ops);
        }
        return ops;
      },
      std::move(done));
}

// All rules of a group share one record: half of them could ask for too few replicas.
void Cluster::AppendGroupOps(const std::string& id, std::vector<meta::Op>* ops) const {
  const auto group = state_.rules.groups().find(id);
  const std::string settings_key = keys_->RuleGroups() + id, key = keys_->PlacementRules() + id;
  ops->push_back(
      group != state_.rules.groups().end() && group->second.configured
          ? meta::Op::Put(settings_key,
                          GroupSettingsJson(id, group->second)
                              .dump(-1, ' ', false, Config::Json::error_handler_t::replace))
          : meta::Op::Delete(settings_key));
  const std::optional<std::string> record = state_.rules.Record(id);
  ops->push_back(record ? meta::Op::Put(key, *record) : meta::Op::Delete(key));
}

// A damaged record is not skipped: without its rules, PD would remove replicas.
absl::Status Cluster::LoadRules(const std::vector<meta::KeyValue>& records,
                                ClusterState* state) const {
  const auto below = [&](const std::string& prefix) {
    std::map<std::string, std::string> values;
    for (const meta::KeyValue& record : records) {
      if (record.key.starts_with(prefix)) values[record.key.substr(prefix.size())] = record.value;
    }
    return values;
  };
  auto rules = RuleTable::Load(state->config.replication(), below(keys_->RuleGroups()),
                               below(keys_->PlacementRules()));
  if (!rules.ok()) {
    return DataLoss("cannot decode a record below {} ({}): repair it with etcdctl",
                    keys_->PlacementRules(), Message(rules.status()));
  }
  state->rules = *std::move(rules);
  if (const absl::Status& s = state->rules.index().status(); !s.ok() && host_.report) {
    host_.report("max-replicas applies where the stored placement rules are invalid", Message(s));
  }
  return absl::OkStatus();
}

void Cluster::RemoveStore(StoreId id, bool destroyed, Done done) {
  ChangeStore(
      id,
      [this, id, destroyed](ClusterState& state) -> absl::Status {
        if (!state.rules.customized()) {
          return state.stores.Remove(id, destroyed, state.config.replication().max_replicas);
        }
        if (!destroyed) RETURN_IF_ERROR(CheckRulesWithout(View(), id));
        return state.stores.Remove(id, destroyed, /*needed=*/1);
      },
      std::move(done));
}

}  // namespace tikv::pd
