#include "client/backup/settings.h"

#include <algorithm>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "proto/resource_manager.pb.h"

namespace tikv::client {
namespace {

using Json = nlohmann::json;

constexpr char kKeyspacesPath[] = "/pd/api/v2/keyspaces";
constexpr char kBundlesPath[] = "/pd/api/v1/config/placement-rule";
constexpr char kLabelRulesPath[] = "/pd/api/v1/config/region-label/rules";
constexpr char kGcLifetimes[] = "gc_lifetimes";

std::string KeyspacePath(const std::string& name) {
  return fmt::format("{}/{}", kKeyspacesPath, http::PercentEncode(name));
}

absl::Status UpdateKeyspaceConfig(const PdApi& pd, const Json& keyspace, const Json& config) {
  const Json& state = MemberOf(keyspace, "state");
  if (state != "ENABLED" && state != "DISABLED") return absl::OkStatus();
  Json changes = config.is_object() ? config : Json::object();
  if (changes == MemberOf(keyspace, "config")) return absl::OkStatus();
  for (const auto& old : MemberOf(keyspace, "config").items()) changes.emplace(old.key(), nullptr);
  const std::string name = CellOf(MemberOf(keyspace, "name"));
  return Annotate(pd.Call("PATCH", KeyspacePath(name) + "/config", {{"config", changes}}).status(),
                  "cannot configure keyspace " + name);
}

// The keys in a backup begin with the id of their keyspace, so the id must stay.
absl::Status RestoreKeyspace(const PdApi& pd, const Json& wanted, ExistingKeyspaces existing) {
  const std::string name = CellOf(MemberOf(wanted, "name"));
  const std::string path = KeyspacePath(name);
  absl::StatusOr<Json> found = pd.Read(path);
  const bool keep = found.ok() && existing == ExistingKeyspaces::kKeep;
  if (!found.ok()) found = pd.Call("POST", std::string(kKeyspacesPath) + "/id", wanted);
  if (!found.ok() || MemberOf(*found, "id") != MemberOf(wanted, "id")) {
    return FailedPrecondition("cannot create keyspace {} with id {}: {}", name,
                              CellOf(MemberOf(wanted, "id")),
                              found.ok() ? "it exists with another id" : Message(found.status()));
  }
  if (keep) return absl::OkStatus();
  RETURN_IF_ERROR(UpdateKeyspaceConfig(pd, *found, MemberOf(wanted, "config")));
  // A keyspace passes through its states in this order.  PD refuses those that it has left behind.
  for (const char* state : {"ENABLED", "DISABLED", "ARCHIVED", "TOMBSTONE"}) {
    if (MemberOf(*found, "state") == MemberOf(wanted, "state")) break;
    const auto changed = pd.Call("PUT", path + "/state", {{"state", state}});
    if (changed.ok()) found = changed;
    if (absl::IsUnavailable(changed.status()) || MemberOf(wanted, "state") == state)
      return changed.status();
  }
  return absl::OkStatus();
}

absl::Status ReadResourceGroups(ClusterLink* cluster, Json* items) {
  const auto list = cluster->CallPdService<resource_manager::ListResourceGroupsResponse>(
      "/resource_manager.ResourceManager/ListResourceGroups",
      resource_manager::ListResourceGroupsRequest());
  if (!list.ok()) return absl::IsUnimplemented(list.status()) ? absl::OkStatus() : list.status();
  for (const auto& group : list->groups()) (*items)[group.name()] = Hex(group.SerializeAsString());
  return absl::OkStatus();
}

absl::Status WriteResourceGroup(ClusterLink* cluster, const std::string&, const Json& item) {
  resource_manager::PutResourceGroupRequest request;
  if (!request.mutable_group()->ParseFromString(Unhex(CellOf(item)).value_or("")))
    return DataLoss("it is malformed");
  return cluster
      ->CallPdService<resource_manager::PutResourceGroupResponse>(
          "/resource_manager.ResourceManager/AddResourceGroup", request)
      .status();
}

// That rule only mirrors max-replicas and location-labels, of which each cluster has its own.
bool IsDefaultBundle(const Json& bundle) {
  const Json& rules = MemberOf(bundle, "rules");
  return MemberOf(bundle, "group_id") == "pd" && rules.size() == 1 &&
         MemberOf(rules.front(), "id") == "default" &&
         MemberOf(rules.front(), "label_constraints").empty();
}

absl::Status ReadBundles(ClusterLink* cluster, Json* items) {
  ASSIGN_OR_RETURN(const Json bundles, cluster->ReadIfServed(kBundlesPath));
  for (const Json& bundle : bundles) {
    if (!IsDefaultBundle(bundle)) (*items)[CellOf(MemberOf(bundle, "group_id"))] = bundle;
  }
  return absl::OkStatus();
}

absl::Status WriteBundle(ClusterLink* cluster, const std::string&, const Json& item) {
  const std::string path = std::string(kBundlesPath) + "?partial=true";
  return cluster->rest().Call("POST", path, Json::array({item})).status();
}

// Labels with a TTL belong to running jobs, and upstream PD makes a rule for each keyspace.
absl::Status ReadLabelRules(ClusterLink* cluster, Json* items) {
  ASSIGN_OR_RETURN(const Json rules, cluster->ReadIfServed(kLabelRulesPath));
  const auto expires = [](const Json& label) { return label.contains("ttl"); };
  for (const Json& rule : rules) {
    const std::string id = CellOf(MemberOf(rule, "id"));
    const Json& labels = MemberOf(rule, "labels");
    if (!id.starts_with("keyspaces/") && !std::all_of(labels.begin(), labels.end(), expires))
      (*items)[id] = rule;
  }
  return absl::OkStatus();
}

absl::Status WriteLabelRule(ClusterLink* cluster, const std::string&, const Json& item) {
  return cluster->rest().Call("PATCH", kLabelRulesPath, {{"sets", Json::array({item})}}).status();
}

absl::Status ReadGcLifetimes(ClusterLink* cluster, Json* items) {
  if (cluster->api() != kvrpcpb::V2) return absl::OkStatus();
  ASSIGN_OR_RETURN(const Json status, cluster->ReadIfServed("/pd/api/v1/gc/status"));
  for (const Json& scope : MemberOf(status, "scopes")) {
    if (MemberOf(scope, "has_own_lifetime") == true)
      (*items)[CellOf(MemberOf(scope, "keyspace"))] = MemberOf(scope, "lifetime");
  }
  return absl::OkStatus();
}

absl::Status WriteGcLifetime(ClusterLink* cluster, const std::string& keyspace, const Json& item) {
  const Json body = {{"keyspace", keyspace}, {"lifetime", item}};
  return cluster->rest().Call("POST", "/pd/api/v1/gc/lifetime", body).status();
}

struct SettingKind {
  const char* member;
  const char* noun;
  absl::Status (*read)(ClusterLink*, Json* items);
  absl::Status (*write)(ClusterLink*, const std::string& name, const Json& item);
};

constexpr SettingKind kSettingKinds[] = {
    {kGcLifetimes, "GC lifetime of keyspace", ReadGcLifetimes, WriteGcLifetime},
    {"resource_groups", "resource group", ReadResourceGroups, WriteResourceGroup},
    {"placement_rules", "placement rule group", ReadBundles, WriteBundle},
    {"label_rules", "region label rule", ReadLabelRules, WriteLabelRule}};

}  // namespace

absl::StatusOr<Json> ReadKeyspaces(ClusterLink* cluster) {
  if (cluster->api() != kvrpcpb::V2) return Json::array();
  ASSIGN_OR_RETURN(const Json list, cluster->rest().Read(kKeyspacesPath));
  return MemberOf(list, "keyspaces");
}

// A state that was recorded after the point may be the very mistake that the restore is to undo.
Json KeyspacesAt(const RestorePoint& point, const LogPiece& log) {
  Json keyspaces = point.chain.back()->keyspaces;
  Json before = point.ts == point.chain.back()->ts ? keyspaces
                                                   : point.chain[point.chain.size() - 2]->keyspaces;
  for (const SettingsNote& note : log.settings) {
    keyspaces = note.keyspaces;
    if (note.ts > log.to_ts) break;
    before = keyspaces;
  }
  std::map<Json, Json> earlier;
  for (const Json& keyspace : before)
    earlier[MemberOf(keyspace, "id")] = MemberOf(keyspace, "state");
  for (Json& keyspace : keyspaces) {
    if (keyspace.is_object())
      keyspace["state"] = earlier.try_emplace(MemberOf(keyspace, "id"), "ENABLED").first->second;
  }
  return keyspaces;
}

absl::Status RestoreKeyspaces(ClusterLink* cluster, const Json& keyspaces,
                              ExistingKeyspaces existing) {
  for (const Json& keyspace : keyspaces)
    RETURN_IF_ERROR(RestoreKeyspace(cluster->rest(), keyspace, existing));
  return absl::OkStatus();
}

absl::StatusOr<Json> FindOrCreateKeyspace(ClusterLink* cluster, const std::string& name,
                                          const Json& original, const Json& settings) {
  if (auto found = cluster->rest().Read(KeyspacePath(name)); found.ok()) return found;
  const Json wanted = {{"name", name}, {"config", MemberOf(original, "config")}};
  auto created = cluster->rest().Call("POST", kKeyspacesPath, wanted);
  RETURN_IF_ERROR(Annotate(created.status(), "cannot create keyspace " + name));
  const std::string old_name = CellOf(MemberOf(original, "name"));
  const Json& lifetime = MemberOf(MemberOf(settings, kGcLifetimes), old_name.c_str());
  if (!lifetime.is_null()) RETURN_IF_ERROR(WriteGcLifetime(cluster, name, lifetime));
  return created;
}

absl::StatusOr<Json> ReadSettings(ClusterLink* cluster) {
  Json settings;
  for (const SettingKind& kind : kSettingKinds) {
    Json& items = settings[kind.member] = Json::object();
    RETURN_IF_ERROR(Annotate(kind.read(cluster, &items), "cannot read PD's settings"));
  }
  return settings;
}

absl::Status RestoreSettings(ClusterLink* cluster, const Json& settings, Progress* progress) {
  for (const SettingKind& kind : kSettingKinds) {
    for (const auto& item : MemberOf(settings, kind.member).items()) {
      absl::Status written =
          Annotate(kind.write(cluster, item.key(), item.value()),
                   fmt::format("the {} {} was not restored", kind.noun, Printable(item.key())));
      if (absl::IsUnavailable(written) || absl::IsDeadlineExceeded(written)) return written;
      if (!written.ok()) progress->Warn(std::string(Message(written)));
    }
  }
  return absl::OkStatus();
}

}  // namespace tikv::client
