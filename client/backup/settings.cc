#include "client/backup/settings.h"

#include <algorithm>
#include <set>

#include "client/backup/access_plan.h"
#include "client/ctl/keyspace_command.h"
#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "proto/resource_manager.pb.h"

namespace tikv::client {
namespace {

using Json = nlohmann::json;

constexpr char kBundlesPath[] = "/pd/api/v1/config/placement-rule";
constexpr char kLabelRulesPath[] = "/pd/api/v1/config/region-label/rules";
constexpr char kGcLifetimes[] = "gc_lifetimes";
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
    ASSIGN_OR_RETURN(const auto records, cluster->ReadEtcdFolder(folder));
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

absl::Status AddResourceGroup(ClusterLink* cluster, const Json& item,
                              std::optional<uint32_t> new_keyspace) {
  resource_manager::PutResourceGroupRequest request;
  if (!request.mutable_group()->ParseFromString(Unhex(CellOf(item)).value_or("")))
    return DataLoss("it is malformed");
  if (new_keyspace) request.mutable_group()->mutable_keyspace_id()->set_value(*new_keyspace);
  return cluster
      ->CallPdService<resource_manager::PutResourceGroupResponse>(
          "/resource_manager.ResourceManager/AddResourceGroup", request)
      .status();
}

absl::Status WriteResourceGroup(ClusterLink* cluster, const std::string&, const Json& item) {
  return AddResourceGroup(cluster, item, std::nullopt);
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
    {kKeyspaceGroups, "resource group", ReadKeyspaceGroups, WriteResourceGroup},
    {"placement_rules", "placement rule group", ReadBundles, WriteBundle},
    {"label_rules", "region label rule", ReadLabelRules, WriteLabelRule}};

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
      absl::Status written =
          Annotate(kind.write(cluster, item.key(), item.value()),
                   fmt::format("the {} {} was not restored", kind.noun, Printable(item.key())));
      if (absl::IsUnavailable(written) || absl::IsDeadlineExceeded(written) ||
          absl::IsPermissionDenied(written))
        return written;
      if (!written.ok()) progress->Warn(std::string(Message(written)));
    }
  }
  return absl::OkStatus();
}

}  // namespace tikv::client
