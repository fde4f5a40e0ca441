// Reading placement rules, and how well they are met.
#include <algorithm>

#include "lib/base/bytes.h"
#include "pd/cluster/placement_status.h"
#include "pd/schedule/fit.h"
#include "pd/service/http/api.h"

namespace tikv::pd {
namespace {

// Null for none, as in upstream PD.
Json RuleListJson(const std::vector<RulePtr>& rules) {
  Json list;
  for (const RulePtr& rule : rules) list.push_back(RuleJson(*rule));
  return list;
}

Json BundleJson(const std::string& id, const RuleGroup& group) {
  return {{"group_id", id},
          {"group_index", group.index},
          {"group_override", group.overrides},
          {"rules", RuleListJson(group.OrderedRules())}};
}

RuleGroups CopyGroups(Api& api) {
  return api.cluster().Read([](const ClusterState& s) { return s.rules.groups(); });
}

RuleGroup CopyGroup(Api& api, const std::string& id) {
  return api.cluster().Read([&](const ClusterState& s) {
    const auto it = s.rules.groups().find(id);
    return it == s.rules.groups().end() ? RuleGroup() : it->second;
  });
}

void AllRules(Api& api, const CallPtr& call) {
  call->Reply(RuleListJson(OrderRules(CopyGroups(api))));
}

void GroupRules(Api& api, const CallPtr& call) {
  call->Reply(RuleListJson(CopyGroup(api, call->Param("group")).OrderedRules()));
}

void OneRule(Api& api, const CallPtr& call) {
  const RulePtr rule = api.cluster().Read(
      [&](const ClusterState& s) { return s.rules.Find(call->Param("group"), call->Param("id")); });
  if (rule == nullptr) return call->Message("[PD:placement:ErrRuleNotFound]rule not found", 404);
  call->Reply(RuleJson(*rule));
}

// Includes the rules that are overridden.
void KeyRules(Api& api, const CallPtr& call) {
  const std::optional<std::string> key = Unhex(call->Param("key"));
  if (!key) return call->Message("[PD:placement:ErrKeyFormat]key should be in hex format", 400);
  std::vector<RulePtr> rules = OrderRules(CopyGroups(api));
  std::erase_if(rules, [&](const RulePtr& rule) {
    return *key < rule->start || (!rule->end.empty() && *key >= rule->end);
  });
  call->Reply(RuleListJson(rules));
}

// nullptr after a 400 or 404.
RegionPtr RegionOf(Api& api, const CallPtr& call) {
  const std::string text = call->Param("id");
  const std::optional<uint64_t> id = text.size() < 20 ? ParseDecimal(text) : std::nullopt;
  if (!id) {
    call->Message("[PD:region:ErrRegionInvalidID]invalid region id", 400);
    return nullptr;
  }
  RegionPtr r =
      api.cluster().Read([&](const ClusterState& s) { return s.regions.ById(RegionId(*id)); });
  if (r == nullptr) {
    call->Message(fmt::format("[PD:region:ErrRegionNotFound]region {} not found", text), 404);
  }
  return r;
}

void RegionRules(Api& api, const CallPtr& call) {
  const RegionPtr region = RegionOf(api, call);
  if (region == nullptr) return;
  call->Reply(RuleListJson(api.cluster().Read(
      [&](const ClusterState& s) { return s.rules.index().At(region->start()).rules; })));
}

Json FittedPeerJson(const RegionInfo& region, const RegionFit::Replica& replica) {
  const metapb::Peer& peer = *region.PeerOn(replica.store_id);
  Json json = {{"id", peer.id()}, {"store_id", peer.store_id()}};
  if (peer.role() != metapb::Voter) json["role"] = static_cast<int>(peer.role());
  return json;
}

Json RuleFitJson(const RegionInfo& region, const RegionFit& fit, const PlacementRule& rule) {
  Json peers, in_other_role;
  double isolation = 0;
  for (const RegionFit::Replica& replica : fit.replicas()) {
    if (replica.rule != &rule) continue;
    peers.push_back(FittedPeerJson(region, replica));
    const bool leads = replica.store_id.value == region.leader.store_id();
    if (replica.votes != rule.votes() ||
        rule.role == (leads ? RuleRole::kFollower : RuleRole::kLeader)) {
      in_other_role.push_back(peers.back());
    }
    isolation += fit.IsolationAt(rule, *replica.store, replica.store_id).within / 2;
  }
  return {{"rule", RuleJson(rule)},
          {"peers", peers},
          {"peers-different-role", in_other_role},
          {"isolation-score", isolation},
          {"witness-score", 0}};
}

void GetRegionFit(Api& api, const CallPtr& call) {
  const RegionPtr region = RegionOf(api, call);
  if (region == nullptr) return;
  call->Reply(api.cluster().ReadView([&](const ClusterState&, const ClusterView& view) -> Json {
    const RegionFit fit(view, *region);
    Json fits, orphans;
    for (const RulePtr& rule : fit.range().rules) fits.push_back(RuleFitJson(*region, fit, *rule));
    for (const RegionFit::Replica& replica : fit.replicas()) {
      if (replica.rule == nullptr) orphans.push_back(FittedPeerJson(*region, replica));
    }
    return {{"rule-fits", fits}, {"orphan-peers", orphans}};
  }));
}

// In the order in which the groups apply.
Json GroupListJson(Api& api, Json (*show)(const std::string&, const RuleGroup&)) {
  std::multimap<int64_t, Json> by_index;
  for (const auto& [id, group] : CopyGroups(api)) by_index.emplace(group.index, show(id, group));
  Json list = Json::array();
  for (auto& [index, json] : by_index) list.push_back(std::move(json));
  return list;
}

void Groups(Api& api, const CallPtr& call) { call->Reply(GroupListJson(api, GroupSettingsJson)); }

void OneGroup(Api& api, const CallPtr& call) {
  const RuleGroup group = CopyGroup(api, call->Param("id"));
  if (group.empty()) return call->Reply(nullptr, 404);
  call->Reply(GroupSettingsJson(call->Param("id"), group));
}

void Bundles(Api& api, const CallPtr& call) { call->Reply(GroupListJson(api, BundleJson)); }

void OneBundle(Api& api, const CallPtr& call) {
  call->Reply(BundleJson(call->Param("group"), CopyGroup(api, call->Param("group"))));
}

void GetPlacementStatus(Api& api, const CallPtr& call) {
  constexpr uint64_t kDefaultListed = 100, kMaxListed = 1'000;
  std::optional<uint64_t> limit = kDefaultListed;
  if (call->request().Query("limit")) limit = call->Id(call->Query("limit"));
  if (!limit) return;
  const size_t listed = std::min(*limit, kMaxListed);
  const PlacementStatus status =
      api.cluster().ReadView([&](const ClusterState& s, const ClusterView& view) {
        return ReadPlacementStatus(s, view, listed);
      });
  Json rules = Json::array(), regions = Json::array();
  for (const auto& [rule, reason] : status.unsatisfiable_rules) {
    rules.push_back({{"group_id", rule->group}, {"id", rule->id}, {"reason", reason}});
  }
  for (const PlacementStatus::Region& r : status.regions) {
    regions.push_back({{"region_id", r.id.value},
                       {"group_id", r.group},
                       {"rule_id", r.rule},
                       {"reason", r.reason}});
  }
  call->Reply({{"satisfied", status.satisfied},
               {"checking", status.checking},
               {"violating_regions", status.violating_regions},
               {"regions_missing_voters", status.regions_missing_voters},
               {"unsatisfiable_rules", rules},
               {"regions", regions}});
}

}  // namespace

void RegisterRuleRoutes(Api& api) {
  const Served c = Served::kCluster;
  api.Route("GET", "config/rules", c, AllRules);
  api.Route("GET", "config/rules/group/{group}", c, GroupRules);
  api.Route("GET", "config/rules/region/{id}", c, RegionRules);
  api.Route("GET", "config/rules/region/{id}/detail", c, GetRegionFit);
  api.Route("GET", "config/rules/key/{key}", c, KeyRules);
  api.Route("GET", "config/rule/{group}/{id}", c, OneRule);
  api.Route("GET", "config/rule_group/{id}", c, OneGroup);
  api.Route("GET", "config/rule_groups", c, Groups);
  api.Route("GET", "config/placement-rule", c, Bundles);
  api.Route("GET", "config/placement-rule/{group}", c, OneBundle);
  api.Route("GET", "config/placement-status", c, GetPlacementStatus);
}

}  // namespace tikv::pd
