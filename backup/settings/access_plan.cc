#include "backup/settings/access_plan.h"

#include <algorithm>

#include "client/admin/pd_api.h"

namespace tikv::client {
namespace {

using Json = nlohmann::json;

// From the names and ids of the keyspaces to their ids.
std::map<Json, Json> KeyspaceIds(const Json& keyspaces) {
  std::map<Json, Json> ids;
  for (const Json& keyspace : keyspaces) {
    const Json& id = MemberOf(keyspace, "id");
    ids[MemberOf(keyspace, "name")] = ids[id] = id;
  }
  return ids;
}

bool GrantsNothing(const Json& grant) {
  for (const char* list : {"prefixes", "raw_prefixes", "etcd_prefixes", "keyspaces"}) {
    if (!MemberOf(grant, list).empty()) return false;
  }
  return MemberOf(grant, "role") == "tenant";
}

AccessRecord::Mode ModeOf(const Json& access) {
  if (access.is_null() || MemberOf(access, "mode") == "off") return AccessRecord::Mode::kOff;
  return MemberOf(access, "mode") == "log" ? AccessRecord::Mode::kLog
                                           : AccessRecord::Mode::kEnforce;
}

}  // namespace

AccessRecord AccessRecord::OfCluster(const Json& access, const Json& keyspaces) {
  const std::map<Json, Json> ids = KeyspaceIds(keyspaces);
  AccessRecord record{.mode = ModeOf(access)};
  for (const Json& entry : MemberOf(access, "grants")) {
    Json grant = MemberOf(entry, "grant");
    if (!grant.is_object()) continue;
    std::set<Json> granted;
    for (const Json& keyspace : grant["keyspaces"]) {
      if (keyspace.is_number()) granted.insert(keyspace);  // A rebuilt PD has no names.
      if (ids.contains(keyspace)) granted.insert(ids.at(keyspace));
    }
    grant["keyspaces"] = granted;
    record.grants[TextAt(entry, "name")] = std::move(grant);
  }
  return record;
}

AccessRecord AccessRecord::OfSettings(const Json& settings) {
  const Json& access = MemberOf(settings, kAccessSetting);
  AccessRecord record{.mode = ModeOf(access)};
  for (const auto& grant : MemberOf(access, "grants").items()) {
    if (grant.value().is_object()) record.grants[grant.key()] = grant.value();
  }
  return record;
}

Json AccessRecord::Encode() const { return {{"mode", ModeName()}, {"grants", grants}}; }

const char* AccessRecord::ModeName() const {
  if (mode == Mode::kOff) return "off";
  return mode == Mode::kLog ? "log" : "enforce";
}

bool AccessRecord::HasAdmin(const std::string& name) const {
  return grants.contains(name) && MemberOf(grants.at(name), "role") == "admin";
}

void AccessRecord::LimitTo(const Json& keyspaces) {
  const std::map<Json, Json> ids = KeyspaceIds(keyspaces);
  for (auto& [name, grant] : grants) {
    Json known = Json::array();
    for (const Json& id : grant["keyspaces"]) {
      if (ids.contains(id)) known.push_back(id);
    }
    grant["keyspaces"] = std::move(known);
  }
  std::erase_if(grants, [](const auto& named) { return GrantsNothing(named.second); });
}

AccessBetween AccessBetween::Of(const AccessRecord& earlier, const AccessRecord& later) {
  AccessBetween between{.record = {std::max(earlier.mode, later.mode), later.grants}};
  for (const auto& [name, grant] : earlier.grants) {
    if (!later.grants.contains(name) || later.grants.at(name) != grant)
      between.outdated[name] = grant;
  }
  return between;
}

GrantChanges GrantChanges::Of(const AccessRecord& target, const AccessRecord& wanted,
                              const std::set<std::string>& followed, const std::string& caller) {
  GrantChanges changes{.set = wanted.grants};
  for (const auto& [name, grant] : target.grants) {
    const bool is_wanted = wanted.grants.contains(name);
    if (is_wanted ? wanted.grants.at(name) == grant : !followed.contains(name)) {
      changes.set.erase(name);
    } else if (!followed.contains(name) || (name == caller && target.HasAdmin(name))) {
      changes.set.erase(name);
      changes.kept.insert(name);
    } else if (!is_wanted) {
      changes.revoke.insert(name);
    }
  }
  return changes;
}

}  // namespace tikv::client
