// Changing placement rules, groups and bundles. Requests are parsed outside the cluster's lock.
#include <re2/re2.h>

#include "lib/base/status.h"
#include "pd/cluster/handover.h"
#include "pd/core/json.h"
#include "pd/service/http/api.h"

namespace tikv::pd {
namespace {

void EditRules(Api& api, const CallPtr& call, const char* success, RuleEdit edit) {
  if (const absl::Status s = CheckNotHandingOver(&api.meta()); !s.ok())
    return call->Then(success)(s);
  api.cluster().rules().Change(edit, call->Then(success));
}

// " pd" would silently be another group than "pd".  One that exists can still be deleted.
absl::Status CheckUnpadded(std::string_view id) {
  for (const std::string_view space : {" ", "\t", "\n", "\r", "\u00A0"}) {
    if (id.starts_with(space) || id.ends_with(space))
      return InvalidRule(fmt::format("ID \"{}\" should not begin or end with white space", id));
  }
  return absl::OkStatus();
}

absl::StatusOr<RulePtr> ParseNewRule(const Json& json) {
  ASSIGN_OR_RETURN(RulePtr rule, ParseRule(json, ""));
  RETURN_IF_ERROR(CheckUnpadded(rule->group));
  RETURN_IF_ERROR(CheckUnpadded(rule->id));
  return rule;
}

// nullopt after a 400. Go clients send null for an empty list.
std::optional<Json> RuleListBody(const CallPtr& call, std::string_view of) {
  constexpr size_t kMaxItems = 2 * RuleTable::kMaxRules;  // Enough to replace every rule.
  std::optional<Json> body = call->Body();
  if (!body || body->is_null() || (body->is_array() && body->size() <= kMaxItems)) return body;
  call->InputError(fmt::format("expected a list of at most {} {}", kMaxItems, of));
  return std::nullopt;
}

// As in upstream PD, max-replicas follows the default rule on these routes only.
void SetRuleList(Api& api, const CallPtr& call, const Json& list, const char* success) {
  std::vector<RulePtr> rules;
  for (const Json& item : list) {
    absl::StatusOr<RulePtr> rule = ParseNewRule(item);
    if (!rule.ok()) return call->Error(rule.status());
    rules.push_back(*std::move(rule));
  }
  const auto edit = [&](RulePatch& patch) {
    for (const RulePtr& rule : rules) patch.Set(rule);
  };
  api.cluster().settings().ChangeRulesAndReplicas(edit, call->Then(success));
}

void SetRule(Api& api, const CallPtr& call, Json& body) {
  SetRuleList(api, call, Json::array({body}), "Update rule successfully.");
}

void SetRules(Api& api, const CallPtr& call) {
  const auto body = RuleListBody(call, "rules");
  if (body) SetRuleList(api, call, *body, "Update rules successfully.");
}

void DeleteRule(Api& api, const CallPtr& call) {
  EditRules(api, call, "Delete rule successfully.", [&](RulePatch& patch) {
    patch.Edit(call->Param("group")).rules.erase(call->Param("id"));
  });
}

// One item of a batch.
struct RuleOperation {
  RulePtr add;  // Null for a deletion.
  std::string group, id;
  bool by_prefix = false;

  void ApplyTo(RulePatch* patch) const {
    if (add != nullptr) return patch->Set(add);
    auto& rules = patch->Edit(group).rules;
    auto it = rules.lower_bound(id);
    while (it != rules.end() && (by_prefix ? it->first.starts_with(id) : it->first == id)) {
      it = rules.erase(it);
    }
  }
};

absl::StatusOr<RuleOperation> ParseRuleOperation(const Json& json) {
  RuleOperation op{nullptr, JsonMember(json, "group_id", std::string()),
                   JsonMember(json, "id", std::string()),
                   JsonMember(json, "delete_by_id_prefix", false)};
  const std::string action = JsonMember(json, "action", std::string());
  if (action != "add" && action != "del") return InvalidRule("action should be add or del");
  RETURN_IF_ERROR(CheckGroupId(op.group));
  // Taken for an empty prefix, it would delete the whole group.
  if (json.contains("id") && !json["id"].is_string()) return InvalidRule("id should be a string");
  if (action == "add") {
    ASSIGN_OR_RETURN(op.add, ParseNewRule(json));
  }
  return op;
}

void BatchRules(Api& api, const CallPtr& call) {
  const auto body = RuleListBody(call, "rule operations");
  if (!body) return;
  std::vector<RuleOperation> ops;
  for (const Json& item : *body) {
    absl::StatusOr<RuleOperation> op = ParseRuleOperation(item);
    if (!op.ok()) return call->Error(op.status());
    ops.push_back(*std::move(op));
  }
  EditRules(api, call, "Batch operations successfully.", [&](RulePatch& patch) {
    for (const RuleOperation& op : ops) op.ApplyTo(&patch);
  });
}

void ReplaceGroupSettings(RuleGroup settings, RuleGroup* group) {
  settings.rules = std::move(group->rules);
  *group = std::move(settings);
}

void SetGroup(Api& api, const CallPtr& call, Json& body) {
  const std::string id = JsonMember(body, "id", std::string());
  RuleGroup settings;
  settings.configured = true;
  absl::Status valid = CheckGroupId(id);
  valid.Update(CheckUnpadded(id));
  valid.Update(ParseGroupSettings(body, "", &settings));
  if (!valid.ok()) return call->Error(valid);
  EditRules(api, call, "Update rule group successfully.",
            [&](RulePatch& patch) { ReplaceGroupSettings(settings, &patch.Edit(id)); });
}

void DeleteGroup(Api& api, const CallPtr& call) {
  EditRules(api, call, "Delete rule group successfully.",
            [&](RulePatch& patch) { ReplaceGroupSettings({}, &patch.Edit(call->Param("id"))); });
}

absl::StatusOr<RuleGroup> ParseBundle(const Json& json, const std::string& id) {
  if (!json.is_object()) return InvalidRule("a bundle should be a JSON object");
  // Something else than a bundle would pass for an empty one, and delete the group's rules.
  for (const auto& item : json.items()) {
    const std::string& key = item.key();
    if (key != "group_id" && key != "group_index" && key != "group_override" && key != "rules") {
      return InvalidRule(fmt::format("unknown field {} in a bundle", key.substr(0, 64)));
    }
  }
  RETURN_IF_ERROR(CheckGroupId(id));
  RETURN_IF_ERROR(CheckUnpadded(id));
  RuleGroup group;
  RETURN_IF_ERROR(ParseGroupSettings(json, "group_", &group));
  // TiDB deletes the group of a dropped table by posting an empty bundle.
  group.configured = group.index != 0 || group.overrides;
  if (json.contains("rules")) {
    ASSIGN_OR_RETURN(group.rules, ParseGroupRules(json["rules"], id));
  }
  return group;
}

void SetBundles(Api& api, const CallPtr& call) {
  const auto body = RuleListBody(call, "rule bundles");
  if (!body) return;
  RuleGroups bundles;
  for (const Json& item : *body) {
    const std::string id = JsonMember(item, "group_id", std::string());
    absl::StatusOr<RuleGroup> group = ParseBundle(item, id);
    if (!group.ok()) return call->Error(group.status());
    group->rules.merge(bundles[id].rules);  // A group may be listed twice.
    bundles[id] = *std::move(group);
  }
  EditRules(api, call, "Update rules and groups successfully.", [&](RulePatch& patch) {
    if (!call->request().Query("partial")) {
      for (const auto& [id, group] : patch.base()) patch.Edit(id) = {};
    }
    for (auto& [id, group] : bundles) patch.Edit(id) = std::move(group);
  });
}

void SetBundle(Api& api, const CallPtr& call, Json& body) {
  const std::string& id = call->Param("group");
  if (const std::string named = JsonMember(body, "group_id", id); !named.empty() && named != id) {
    return call->Message(fmt::format("group id {} does not match request URI {}",
                                     named.substr(0, 256), id.substr(0, 256)),
                         400);
  }
  absl::StatusOr<RuleGroup> group = ParseBundle(body, id);
  if (!group.ok()) return call->Error(group.status());
  EditRules(api, call, "Update group and rules successfully.",
            [&](RulePatch& patch) { patch.Edit(id) = *std::move(group); });
}

absl::StatusOr<std::vector<std::string>> GroupsMatching(Api& api, const std::string& pattern) {
  constexpr int kMaxProgramSize = 512;  // Matching takes up to so many steps for each byte.
  RETURN_IF_ERROR(CheckGroupId(pattern));
  const re2::RE2 regexp(pattern, re2::RE2::Quiet);
  if (!regexp.ok()) return InvalidArgument("invalid regular expression: {}", regexp.error());
  if (regexp.ProgramSize() > kMaxProgramSize) {
    return InvalidArgument("the regular expression is too complex");
  }
  std::vector<std::string> ids;
  api.cluster().Read([&](const ClusterState& s) {
    for (const auto& [id, group] : s.rules.groups()) ids.push_back(id);
  });
  std::erase_if(ids, [&](const std::string& id) { return !re2::RE2::PartialMatch(id, regexp); });
  return ids;
}

void DeleteBundles(Api& api, const CallPtr& call) {
  absl::StatusOr<std::vector<std::string>> ids = std::vector<std::string>{call->Param("group")};
  if (call->request().Query("regexp")) ids = GroupsMatching(api, call->Param("group"));
  if (!ids.ok()) return call->Error(ids.status());
  EditRules(api, call, "Delete group and rules successfully.", [&](RulePatch& patch) {
    for (const std::string& id : *ids) patch.Edit(id) = {};
  });
}

}  // namespace

void RegisterRuleChangeRoutes(Api& api) {
  const Served c = Served::kCluster;
  api.Route("POST", "config/rules", c, SetRules);
  api.Route("POST", "config/rules/batch", c, BatchRules);
  api.Route("POST", "config/rule", c, WithBody(SetRule));
  api.Route("DELETE", "config/rule/{group}/{id}", c, DeleteRule);
  api.Route("POST", "config/rule_group", c, WithBody(SetGroup));
  api.Route("DELETE", "config/rule_group/{id}", c, DeleteGroup);
  api.Route("POST", "config/placement-rule", c, SetBundles);
  api.Route("POST", "config/placement-rule/{group}", c, WithBody(SetBundle));
  api.Route("DELETE", "config/placement-rule/{group}", c, DeleteBundles);
}

}  // namespace tikv::pd
