// Placement rules. Only the default rule exists, so a request succeeds if it leaves things that way
// and fails if it would add a rule or remove the default one.
#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "pd/core/json.h"
#include "pd/service/http/api.h"

namespace tikv::pd {
namespace {

constexpr size_t kMaxRuleGroups = 256;
constexpr size_t kMaxGroupIdBytes = 256;
constexpr char kNoRule[] = "[PD:placement:ErrRuleNotFound]rule not found";

// Replication as configured, in the shape of a rule.
Json DefaultRule(Api& api) {
  return api.cluster().With([](ClusterState& s) -> Json {
    Json rule = {{"group_id", "pd"},
                 {"id", "default"},
                 {"start_key", ""},
                 {"end_key", ""},
                 {"role", "voter"},
                 {"is_witness", false},
                 {"count", s.config.replication().max_replicas}};
    if (!s.config.replication().location_labels.empty()) {
      rule["location_labels"] = s.config.replication().location_labels;
    }
    return rule;
  });
}

Json DefaultBundle(Api& api) {
  return {{"group_id", "pd"},
          {"group_index", 0},
          {"group_override", false},
          {"rules", Json::array({DefaultRule(api)})}};
}

// Not 412, upstream PD's status when rules are switched off: TiDB takes that for success, and a
// placement policy would silently place nothing.
void Refuse(Api&, const CallPtr& call) {
  call->Message(
      "placement rules are not supported: PD places all replicas by max-replicas and "
      "location-labels",
      501);
}

void AllRules(Api& api, const CallPtr& call) { call->Reply(Json::array({DefaultRule(api)})); }

void GroupRules(Api& api, const CallPtr& call) {
  call->Param("group") == "pd" ? AllRules(api, call) : call->Reply(nullptr);
}

void OneRule(Api& api, const CallPtr& call) {
  const bool is_default = call->Param("group") == "pd" && call->Param("id") == "default";
  is_default ? call->Reply(DefaultRule(api)) : call->Message(kNoRule, 404);
}

void KeyRules(Api& api, const CallPtr& call) {
  if (!Unhex(call->Param("key"))) {
    return call->Message("[PD:placement:ErrKeyFormat]key should be in hex format", 400);
  }
  AllRules(api, call);
}

// nullptr after a 400 or 404.
RegionPtr RegionOf(Api& api, const CallPtr& call) {
  const std::string text = call->Param("id");
  const bool digits =
      !text.empty() && text.size() < 20 && text.find_first_not_of("0123456789") == text.npos;
  if (!digits) {
    call->Message("[PD:region:ErrRegionInvalidID]invalid region id", 400);
    return nullptr;
  }
  RegionPtr r = api.cluster().With(
      [&](ClusterState& s) { return s.regions.ById(RegionId(std::stoull(text))); });
  if (r == nullptr) {
    call->Message(fmt::format("[PD:region:ErrRegionNotFound]region {} not found", text), 404);
  }
  return r;
}

void RegionRules(Api& api, const CallPtr& call) {
  if (RegionOf(api, call) != nullptr) AllRules(api, call);
}

void RegionFit(Api& api, const CallPtr& call) {
  RegionPtr r = RegionOf(api, call);
  if (r == nullptr) return;
  Json peers = Json::array();
  for (const auto& p : r->meta.peers())
    peers.push_back({{"id", p.id()}, {"store_id", p.store_id()}});
  call->Reply(
      {{"rule-fits", {{{"rule", DefaultRule(api)}, {"peers", peers}}}}, {"orphan-peers", nullptr}});
}

void DeleteRule(Api& api, const CallPtr& call) {
  if (call->Param("group") == "pd" && call->Param("id") == "default") return Refuse(api, call);
  call->Message("Delete rule successfully.");
}

// Whether the object names a rule group that has no rules.
bool NamesEmptyGroup(const Json& item) {
  const std::string group = JsonMember(item, "group_id", std::string());
  return !group.empty() && group != "pd";
}

bool IsEmptyBundle(const Json& bundle) {
  const auto rules = bundle.find("rules");
  return NamesEmptyGroup(bundle) && (rules == bundle.end() || rules->empty());
}

// TiDB's GC deletes the rules of every dropped table with this and SetBundles.
void BatchRules(Api& api, const CallPtr& call) {
  const auto body = call->Body();
  if (!body) return;
  if (!body->is_array()) return call->InputError("expected a list of rule operations");
  const bool no_change = std::all_of(body->begin(), body->end(), [](const Json& op) {
    return NamesEmptyGroup(op) && JsonMember(op, "action", std::string()) == "del";
  });
  no_change ? call->Message("Batch operations successfully.") : Refuse(api, call);
}

void SetBundles(Api& api, const CallPtr& call) {
  const auto body = call->Body();
  if (!body) return;
  if (!body->is_array()) return call->InputError("expected a list of rule bundles");
  // Without `partial`, the bundles replace all rules, including the default one.
  const bool no_change = call->request().Query("partial").has_value() &&
                         std::all_of(body->begin(), body->end(), IsEmptyBundle);
  no_change ? call->Message("Update rules and groups successfully.") : Refuse(api, call);
}

Json GroupJson(const std::string& id, const RuleGroup& group) {
  return {{"id", id}, {"index", group.index}, {"override", group.overrides}};
}

void Groups(Api& api, const CallPtr& call) {
  call->Reply(api.cluster().With([](ClusterState& s) {
    Json groups = Json::array();
    for (const auto& [id, group] : s.rule_groups) groups.push_back(GroupJson(id, group));
    return groups;
  }));
}

void OneGroup(Api& api, const CallPtr& call) {
  const Json group = api.cluster().With([&](ClusterState& s) {
    const auto it = s.rule_groups.find(call->Param("id"));
    return it == s.rule_groups.end() ? Json() : GroupJson(it->first, it->second);
  });
  call->Reply(group, group.is_null() ? 404 : 200);
}

void SetGroup(Api& api, const CallPtr& call) {
  const auto body = call->Body();
  if (!body) return;
  const std::string id = JsonMember(*body, "id", std::string());
  if (id.empty() || id.size() > kMaxGroupIdBytes) {
    return call->Message(fmt::format("the group id must have 1 to {} bytes", kMaxGroupIdBytes),
                         400);
  }
  const RuleGroup group{JsonMember(*body, "index", int64_t{0}),
                        JsonMember(*body, "override", false)};
  api.cluster().Change(
      [&](ClusterState& s) -> absl::StatusOr<std::vector<meta::Op>> {
        if (s.rule_groups.size() >= kMaxRuleGroups && !s.rule_groups.contains(id)) {
          return InvalidArgument("there are already {} rule groups", kMaxRuleGroups);
        }
        s.rule_groups[id] = group;
        return std::vector{
            meta::Op::Put(api.cluster().keys().RuleGroups() + id, GroupJson(id, group).dump())};
      },
      call->Then("Update rule group successfully."));
}

void DeleteGroup(Api& api, const CallPtr& call) {
  const std::string& id = call->Param("id");
  api.cluster().Change(
      [&](ClusterState& s) -> absl::StatusOr<std::vector<meta::Op>> {
        if (s.rule_groups.erase(id) == 0) return std::vector<meta::Op>();
        return std::vector{meta::Op::Delete(api.cluster().keys().RuleGroups() + id)};
      },
      call->Then("Delete rule group successfully."));
}

void Bundles(Api& api, const CallPtr& call) { call->Reply(Json::array({DefaultBundle(api)})); }

void OneBundle(Api& api, const CallPtr& call) {
  if (call->Param("group") == "pd") return call->Reply(DefaultBundle(api));
  call->Reply({{"group_id", call->Param("group")},
               {"group_index", 0},
               {"group_override", false},
               {"rules", nullptr}});
}

}  // namespace

void RegisterRuleRoutes(Api& api) {
  const Served c = Served::kCluster;
  api.Route("GET", "config/rules", c, AllRules);
  api.Route("GET", "config/rules/group/{group}", c, GroupRules);
  api.Route("GET", "config/rules/region/{id}", c, RegionRules);
  api.Route("GET", "config/rules/region/{id}/detail", c, RegionFit);
  api.Route("GET", "config/rules/key/{key}", c, KeyRules);
  api.Route("GET", "config/rule/{group}/{id}", c, OneRule);
  api.Route("GET", "config/rule_group/{id}", c, OneGroup);
  api.Route("GET", "config/rule_groups", c, Groups);
  api.Route("GET", "config/placement-rule", c, Bundles);
  api.Route("GET", "config/placement-rule/{group}", c, OneBundle);
  api.Route("POST", "config/rules", c, Refuse);
  api.Route("POST", "config/rules/batch", c, BatchRules);
  api.Route("POST", "config/rule", c, Refuse);
  api.Route("DELETE", "config/rule/{group}/{id}", c, DeleteRule);
  api.Route("POST", "config/rule_group", c, SetGroup);
  api.Route("DELETE", "config/rule_group/{id}", c, DeleteGroup);
  api.Route("POST", "config/placement-rule", c, SetBundles);
  api.Route("POST", "config/placement-rule/{group}", c, Refuse);
  api.Route("DELETE", "config/placement-rule/{group}", c, Refuse);
}

}  // namespace tikv::pd
