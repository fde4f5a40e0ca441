// Region label rules, and the labels that they give to a region.
#include <set>

#include "lib/base/status.h"
#include "pd/service/http/api.h"

namespace tikv::pd {
namespace {

// nullopt after a 400. Go encodes an empty list as null.
std::optional<std::vector<std::string>> ReadRuleIds(const CallPtr& call, const Json& list) {
  const auto is_text = [](const Json& id) { return id.is_string(); };
  if (!list.is_null() && !(list.is_array() && std::all_of(list.begin(), list.end(), is_text))) {
    call->InputError("expected a list of rule ids");
    return std::nullopt;
  }
  std::vector<std::string> ids;
  for (const Json& id : list) ids.push_back(id.get<std::string>());
  return ids;
}

Json ListLabelRules(const ClusterState& s) {
  Json rules = Json::array();
  for (const RegionLabelRule* rule : s.labels.All()) rules.push_back(LabelRuleJson(*rule));
  return rules;
}

void LabelRulesByIds(Api& api, const CallPtr& call) {
  const auto body = call->request().body.empty() ? std::optional<Json>(Json()) : call->Body();
  const auto ids = body ? ReadRuleIds(call, *body) : std::nullopt;
  if (!ids) return;
  // Each rule once: repeating an id must not multiply the response.
  const std::set<std::string> distinct(ids->begin(), ids->end());
  call->Reply(api.cluster().Read([&](const ClusterState& s) {
    Json rules = Json::array();
    for (const std::string& id : distinct) {
      if (const RegionLabelRule* rule = s.labels.Find(id)) rules.push_back(LabelRuleJson(*rule));
    }
    return rules;
  }));
}

void GetLabelRule(Api& api, const CallPtr& call) {
  Json found = api.cluster().Read([&](const ClusterState& s) {
    const RegionLabelRule* rule = s.labels.Find(call->Param("id"));
    return rule == nullptr ? Json() : LabelRuleJson(*rule);
  });
  const int status = found.is_null() ? 404 : 200;
  call->Reply(std::move(found), status);
}

void SetLabelRule(Api& api, const CallPtr& call, Json& body) {
  auto rule = ParseNewLabelRule(body, api.cluster().NowMs());
  if (!rule.ok()) return call->Error(rule.status());
  api.cluster().labels().Patch({*std::move(rule)}, {},
                               call->Then("Update region label rule successfully."));
}

void PatchLabelRules(Api& api, const CallPtr& call, Json& body) {
  if (!body.is_object()) return call->InputError("expected an object with sets and deletes");
  const auto deletes = ReadRuleIds(call, body["deletes"]);
  if (!deletes) return;
  const Json& sets = body["sets"];
  if (!sets.is_null() && !sets.is_array()) return call->InputError("sets must be a list of rules");
  if (sets.size() > LabelTable::kMaxRules) {
    return call->Message("too many region label rules", 400);
  }
  std::vector<RegionLabelRule> rules;
  for (const Json& item : sets) {
    auto rule = ParseNewLabelRule(item, api.cluster().NowMs());
    if (!rule.ok()) return call->Error(rule.status());
    rules.push_back(*std::move(rule));
  }
  api.cluster().labels().Patch(std::move(rules), *deletes,
                               call->Then("Update region label rules successfully."));
}

void DeleteLabelRule(Api& api, const CallPtr& call) {
  const std::string& id = call->Param("id");
  const bool known =
      api.cluster().Read([&](const ClusterState& s) { return s.labels.Find(id) != nullptr; });
  api.cluster().labels().Patch({}, {id}, [call, known](absl::Status s) {
    if (!s.ok()) return call->Error(s);
    if (known) return call->Plain("Delete rule successfully.", 200);
    call->Error(NotFound("[PD:region:ErrRegionRuleNotFound]region label rule not found for id {}",
                         call->Param("id").substr(0, 128)));
  });
}

// nullopt after a 400 or 404.
std::optional<std::map<std::string, std::string>> FindRegionLabels(Api& api, const CallPtr& call) {
  const auto id = call->Id(call->Param("id"));
  if (!id) return std::nullopt;
  std::optional<std::map<std::string, std::string>> labels;
  api.cluster().Read([&](const ClusterState& s) {
    if (const RegionPtr region = s.regions.ById(RegionId(*id))) labels = s.labels.LabelsOf(*region);
  });
  if (!labels) call->Reply(nullptr, 404);
  return labels;
}

void GetRegionLabels(Api& api, const CallPtr& call) {
  const auto labels = FindRegionLabels(api, call);
  if (!labels) return;
  Json list = Json::array();
  for (const auto& [key, value] : *labels) list.push_back({{"key", key}, {"value", value}});
  call->Reply(std::move(list));
}

void GetRegionLabel(Api& api, const CallPtr& call) {
  if (auto labels = FindRegionLabels(api, call)) call->Message((*labels)[call->Param("key")]);
}

}  // namespace

void RegisterLabelRoutes(Api& api) {
  const Served c = Served::kCluster;
  api.Route("GET", "config/region-label/rules", c, ShowState(ListLabelRules));
  api.Route("PATCH", "config/region-label/rules", c, WithBody(PatchLabelRules));
  api.Route("GET", "config/region-label/rules/ids", c, LabelRulesByIds);
  api.Route("POST", "config/region-label/rule", c, WithBody(SetLabelRule));
  api.Route("GET", "config/region-label/rule/{id}", c, GetLabelRule);
  api.Route("DELETE", "config/region-label/rule/{id}", c, DeleteLabelRule);
  api.Route("GET", "region/id/{id}/labels", c, GetRegionLabels);
  api.Route("GET", "region/id/{id}/label/{key}", c, GetRegionLabel);
}

}  // namespace tikv::pd
