#include "backup/settings/settings.h"

#include <absl/strings/str_split.h>

#include <algorithm>
#include <map>
#include <set>

#include "backup/repository/manifest.h"
#include "backup/settings/access_plan.h"
#include "client/admin/access_api.h"
#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/http/message.h"
#include "proto/extension_fields.h"
#include "proto/extensions.pb.h"
#include "proto/resource_manager.pb.h"

namespace tikv::client {
namespace {

using Json = nlohmann::json;

constexpr char kBundlesPath[] = "/pd/api/v1/config/placement-rule";
constexpr char kLabelRulesPath[] = "/pd/api/v1/config/region-label/rules";
constexpr char kGcLifetimes[] = "gc_lifetimes";
constexpr char kSharedLifetime[] = "gc.lifetime";
constexpr char kKeyspaceGroups[] = "keyspace_resource_groups";

absl::Status ReadResourceGroups(ClusterLink* cluster, Json* items) {
  const auto list = cluster->CallPdService<resource_manager::ListResourceGroupsResponse>(
      "/resource_manager.ResourceManager/ListResourceGroups",
      resource_manager::ListResourceGroupsRequest());
  if (!list.ok()) return absl::IsUnimplemented(list.status()) ? absl::OkStatus() : list.status();
  for (const auto& group : list->groups()) (*items)[group.name()] = Hex(group.SerializeAsString());
  return absl::OkStatus();
}

// By "ID/NAME".  Listing them would take a call for each keyspace.  Release 0.1.0 has stored them
// among those of no keyspace.
absl::Status ReadKeyspaceGroups(ClusterLink* cluster, Json* items) {
  if (cluster->api() != kvrpcpb::V2) return absl::OkStatus();
  for (const std::string_view folder :
       {"resource_group/settings/", "resource_group/keyspace/settings/"}) {
    ASSIGN_OR_RETURN(const auto records, cluster->items().ReadEtcdFolder(folder));
    for (const auto& [key, value] : records) {
      resource_manager::ResourceGroup group;
      if (!group.ParseFromString(value)) continue;
      if (folder.ends_with("/keyspace/settings/"))
        group.mutable_keyspace_id()->set_value(LeadingNumber<uint32_t>(key));
      if (!group.has_keyspace_id() || group.keyspace_id().value() == UINT32_MAX) continue;
      (*items)[fmt::format("{}/{}", group.keyspace_id().value(), group.name())] =
          Hex(group.SerializeAsString());
    }
  }
  return absl::OkStatus();
}

void DeclareClaim(const ClusterLink& cluster, google::protobuf::Message* request) {
  if (!cluster.claim()) return;
  replicapb::ClaimFields fields;
  fields.set_token(std::to_string(*cluster.claim()));
  Extend(request, fields);
}

absl::Status AddResourceGroup(ClusterLink* cluster, const Json& item,
                              std::optional<uint32_t> new_keyspace) {
  resource_manager::PutResourceGroupRequest request;
  if (!request.mutable_group()->ParseFromString(Unhex(CellOf(item)).value_or("")))
    return DataLoss("it is malformed");
  if (new_keyspace) request.mutable_group()->mutable_keyspace_id()->set_value(*new_keyspace);
  DeclareClaim(*cluster, &request);
  return cluster
      ->CallPdService<resource_manager::PutResourceGroupResponse>(
          "/resource_manager.ResourceManager/AddResourceGroup", request)
      .status();
}

absl::Status WriteResourceGroup(ClusterLink* cluster, const std::string&, const Json& item) {
  return AddResourceGroup(cluster, item, std::nullopt);
}

absl::Status DeleteGroup(ClusterLink* cluster, const std::string& name,
                         std::optional<uint32_t> keyspace) {
  if (name == "default") return absl::OkStatus();  // It goes only with its keyspace.
  resource_manager::DeleteResourceGroupRequest request;
  request.set_resource_group_name(name);
  if (keyspace) request.mutable_keyspace_id()->set_value(*keyspace);
  DeclareClaim(*cluster, &request);
  return cluster
      ->CallPdService<resource_manager::DeleteResourceGroupResponse>(
          "/resource_manager.ResourceManager/DeleteResourceGroup", request)
      .status();
}

absl::Status DeleteResourceGroup(ClusterLink* cluster, const std::string& name) {
  return DeleteGroup(cluster, name, std::nullopt);
}

absl::Status DeleteKeyspaceGroup(ClusterLink* cluster, const std::string& name) {
  return DeleteGroup(cluster, name.substr(name.find('/') + 1), LeadingNumber<uint32_t>(name));
}

absl::Status CopyKeyspaceGroups(ClusterLink* cluster, const Json& settings, uint64_t from,
                                uint64_t to) {
  for (const auto& group : MemberOf(settings, kKeyspaceGroups).items()) {
    if (LeadingNumber(group.key()) != from) continue;
    RETURN_IF_ERROR(Annotate(AddResourceGroup(cluster, group.value(), static_cast<uint32_t>(to)),
                             "cannot restore resource group " + Printable(group.key())));
  }
  return absl::OkStatus();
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

// The group "pd" goes back to the default bundle.
absl::Status DeleteBundle(ClusterLink* cluster, const std::string& group) {
  if (group != "pd") {
    const std::string path = fmt::format("{}/{}", kBundlesPath, http::PercentEncode(group));
    return cluster->rest().Call("DELETE", path, nullptr).status();
  }
  ASSIGN_OR_RETURN(const Json config, cluster->rest().Read("/pd/api/v1/config/replicate"));
  const std::vector<std::string> labels =
      absl::StrSplit(TextAt(config, "location-labels"), ',', absl::SkipEmpty());
  const Json rule = {
      {"group_id", "pd"},          {"id", "default"},
      {"role", "voter"},           {"count", NumberAt(config, "max-replicas")},
      {"location_labels", labels}, {"isolation_level", TextAt(config, "isolation-level")}};
  return WriteBundle(cluster, group, {{"group_id", "pd"}, {"rules", Json::array({rule})}});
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

absl::Status DeleteLabelRule(ClusterLink* cluster, const std::string& id) {
  return cluster->rest().Call("PATCH", kLabelRulesPath, {{"deletes", Json::array({id})}}).status();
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

absl::Status DeleteGcLifetime(ClusterLink* cluster, const std::string& keyspace) {
  return WriteGcLifetime(cluster, keyspace, "default");
}

absl::Status ReadSharedLifetime(ClusterLink* cluster, Json* items) {
  ASSIGN_OR_RETURN(const Json config, cluster->ReadIfServed("/pd/api/v1/config"));
  if (const std::string lifetime = TextAt(MemberOf(config, "gc"), "lifetime"); !lifetime.empty())
    (*items)[kSharedLifetime] = lifetime;
  return absl::OkStatus();
}

absl::Status SetSharedLifetime(ClusterLink* cluster, const Json& lifetime) {
  return cluster->rest().Call("POST", "/pd/api/v1/gc/lifetime", {{"lifetime", lifetime}}).status();
}

// A lifetime that the cluster has stays, since a shorter one would destroy history.
absl::Status WriteSharedLifetime(ClusterLink* cluster, const std::string&, const Json& item) {
  Json own;
  RETURN_IF_ERROR(ReadSharedLifetime(cluster, &own));
  return own.is_null() ? SetSharedLifetime(cluster, item) : absl::OkStatus();
}

struct SettingKind {
  const char* member;
  const char* noun;
  absl::Status (*read)(ClusterLink*, Json* items);
  absl::Status (*write)(ClusterLink*, const std::string& name, const Json& item);
  absl::Status (*remove)(ClusterLink*, const std::string& name);
};

constexpr SettingKind kConfig{"config", "setting", ReadSharedLifetime, WriteSharedLifetime,
                              [](ClusterLink*, const std::string&) { return absl::OkStatus(); }};

constexpr SettingKind kSettingKinds[] = {
    {kGcLifetimes, "GC lifetime of keyspace", ReadGcLifetimes, WriteGcLifetime, DeleteGcLifetime},
    kConfig,
    {"resource_groups", "resource group", ReadResourceGroups, WriteResourceGroup,
     DeleteResourceGroup},
    {kKeyspaceGroups, "resource group", ReadKeyspaceGroups, WriteResourceGroup,
     DeleteKeyspaceGroup},
    {"placement_rules", "placement rule group", ReadBundles, WriteBundle, DeleteBundle},
    {"label_rules", "region label rule", ReadLabelRules, WriteLabelRule, DeleteLabelRule}};

// What PD refuses for good is a warning, so that it stops no restore.
absl::Status WarnIfRefused(const absl::Status& status, const SettingKind& kind,
                           const std::string& name, const char* done, Progress* progress) {
  absl::Status described =
      Annotate(status, fmt::format("the {} {} was not {}", kind.noun, Printable(name), done));
  if (absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) ||
      absl::IsPermissionDenied(status) || absl::IsAborted(status))
    return described;
  if (!status.ok()) progress->Warn(std::string(Message(described)));
  return absl::OkStatus();
}

// The names of the items that a standby has taken from its primary, by kind.  Under kSharedLifetime
// are the values that it may have taken for that setting.
using FollowedNames = std::map<std::string, std::set<std::string>>;
constexpr char kFollowedItem[] = "standby-settings";

absl::Status SaveFollowedNames(ClusterLink* cluster, const FollowedNames& names,
                               std::string* stored) {
  std::string text = JsonText(names);
  if (text == *stored) return absl::OkStatus();
  ASSIGN_OR_RETURN(const bool swapped, cluster->items().Swap(kFollowedItem, *stored, text));
  *stored = std::move(text);
  return swapped ? absl::OkStatus() : Aborted("another run has taken over");
}

// The primary's GC lifetime, or "" if it has none or the standby was given one of its own.
absl::StatusOr<std::string> LifetimeToFollow(ClusterLink* cluster, const Json& settings,
                                             const FollowedNames& followed) {
  std::string wanted = TextAt(MemberOf(settings, kConfig.member), kSharedLifetime);
  if (wanted.empty()) return wanted;
  Json config;
  RETURN_IF_ERROR(ReadSharedLifetime(cluster, &config));
  const std::string own = TextAt(config, kSharedLifetime);
  const auto taken = followed.find(kSharedLifetime);
  const bool follows =
      own.empty() || own == wanted || (taken != followed.end() && taken->second.contains(own));
  return follows ? wanted : "";
}

}  // namespace

absl::StatusOr<Json> FindOrCreateKeyspace(ClusterLink* cluster, const std::string& name,
                                          const Json& original, const Json& settings) {
  if (auto found = cluster->rest().Read(KeyspacePath(name)); found.ok()) return found;
  const Json wanted = {{"name", name}, {"config", MemberOf(WithoutDeletion(original), "config")}};
  auto created = cluster->rest().Call("POST", kKeyspacesPath, wanted);
  RETURN_IF_ERROR(Annotate(created.status(), "cannot create keyspace " + name));
  const std::string old_name = CellOf(MemberOf(original, "name"));
  const Json& lifetime = MemberOf(MemberOf(settings, kGcLifetimes), old_name.c_str());
  if (!lifetime.is_null()) RETURN_IF_ERROR(WriteGcLifetime(cluster, name, lifetime));
  RETURN_IF_ERROR(
      CopyKeyspaceGroups(cluster, settings, NumberAt(original, "id"), NumberAt(*created, "id")));
  return created;
}

absl::StatusOr<Json> ReadSettings(ClusterLink* cluster) {
  Json settings;
  for (const SettingKind& kind : kSettingKinds) {
    Json& items = settings[kind.member] = Json::object();
    RETURN_IF_ERROR(Annotate(kind.read(cluster, &items), "cannot read PD's settings"));
  }
  ASSIGN_OR_RETURN(const Json access, cluster->ReadIfServed(kAccessPath));
  if (NumberAt(access, "version") == 0) return settings;
  RETURN_IF_ERROR(CheckTableKnown(access));
  ASSIGN_OR_RETURN(const Json keyspaces, ReadKeyspaces(cluster));
  settings[kAccessSetting] = AccessRecord::OfCluster(access, keyspaces).Encode();
  return settings;
}

Json WithoutOtherKeyspaces(Json settings, const Json& keyspaces) {
  std::set<std::string> names, ids;
  for (const Json& keyspace : keyspaces) {
    if (IsBeingPurged(keyspace)) continue;
    names.insert(TextAt(keyspace, "name"));
    ids.insert(CellOf(MemberOf(keyspace, "id")));
  }
  for (const auto& [member, owners] : {std::pair(kGcLifetimes, &names), {kKeyspaceGroups, &ids}}) {
    if (!settings.contains(member)) continue;
    Json kept = Json::object();
    for (const auto& item : settings[member].items()) {
      if (owners->contains(item.key().substr(0, item.key().find('/'))))
        kept[item.key()] = item.value();
    }
    settings[member] = std::move(kept);
  }
  return settings;
}

absl::Status RestoreSettings(ClusterLink* cluster, const Json& settings, Progress* progress) {
  for (const SettingKind& kind : kSettingKinds) {
    for (const auto& item : MemberOf(settings, kind.member).items()) {
      RETURN_IF_ERROR(WarnIfRefused(kind.write(cluster, item.key(), item.value()), kind, item.key(),
                                    "restored", progress));
    }
  }
  return absl::OkStatus();
}

absl::Status MirrorSettings(ClusterLink* cluster, const Json& settings, Progress* progress) {
  ASSIGN_OR_RETURN(std::string stored, cluster->items().Read(kFollowedItem));
  FollowedNames followed, current;
  if (!stored.empty() && !DecodeJson(stored, &followed))
    return DataLoss("PD's record {} is damaged", kFollowedItem);
  for (const SettingKind& kind : kSettingKinds) {
    for (const auto& item : MemberOf(settings, kind.member).items()) {
      followed[kind.member].insert(item.key());
      current[kind.member].insert(item.key());
    }
  }
  ASSIGN_OR_RETURN(const std::string lifetime, LifetimeToFollow(cluster, settings, followed));
  if (!lifetime.empty()) followed[kSharedLifetime].insert(lifetime);
  // First, or a crash could leave an item that no later run knows to be the primary's.
  RETURN_IF_ERROR(SaveFollowedNames(cluster, followed, &stored));
  RETURN_IF_ERROR(RestoreSettings(cluster, settings, progress));
  if (!lifetime.empty()) {
    const absl::Status set = SetSharedLifetime(cluster, lifetime);
    RETURN_IF_ERROR(WarnIfRefused(set, kConfig, kSharedLifetime, "changed", progress));
    current[kSharedLifetime] = set.ok() ? std::set{lifetime} : followed[kSharedLifetime];
  }
  for (const SettingKind& kind : kSettingKinds) {
    for (const std::string& name : followed[kind.member]) {
      if (current[kind.member].contains(name)) continue;
      const absl::Status removed = kind.remove(cluster, name);
      if (absl::IsNotFound(removed)) continue;
      RETURN_IF_ERROR(WarnIfRefused(removed, kind, name, "deleted", progress));
    }
  }
  return SaveFollowedNames(cluster, current, &stored);
}

}  // namespace tikv::client
