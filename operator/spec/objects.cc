#include "operator/spec/objects.h"

#include <absl/strings/str_join.h>

#include "lib/base/status.h"
#include "lib/config/literal.h"
#include "lib/config/toml_edit.h"
#include "operator/api/core.h"
#include "operator/spec/backup_storage.h"
#include "operator/spec/revision.h"
#include "operator/spec/settings.h"
#include "operator/spec/user_metadata.h"

namespace tikv_operator::spec {
namespace {

using api::Json;
using api::TikvCluster;

std::string_view ApiVersionOf(const std::string& kind) {
  const api::Resource* resource = api::FindResource(kind);
  return resource == nullptr ? "" : resource->api_version;
}

Json GroupObject(const TikvCluster& cluster, const api::Resource& kind, std::string_view component,
                 const std::string& name, const api::GroupTemplate& wanted, int64_t replicas) {
  api::GroupSpec spec;
  spec.cluster = cluster.meta.name;
  spec.replicas = replicas;
  spec.instance = TemplateOf(cluster, component, wanted);
  Json out =
      Frame(kind, cluster.meta.ns, name, GroupLabels(cluster, component, ""), OwnerOf(cluster));
  out["spec"] = api::ToJson(spec);
  return out;
}

void AddEncryption(const api::Encryption& encryption, std::vector<tikv::config::TomlEdit>* edits) {
  const auto set = [edits](const std::string& key, const std::string& value) {
    edits->emplace_back("security.encryption." + key, Json(value).dump());
  };
  set("data-encryption-method", encryption.method);
  set("master-key.type", "file");
  set("master-key.path", fmt::format("{}/key", kKeyDir));
  if (encryption.previous_secret_name.empty()) return;
  set("previous-master-key.type", "file");
  set("previous-master-key.path", fmt::format("{}/key", kPreviousKeyDir));
}

void AllowStorages(const api::ClusterSpec& cluster, const std::string& config,
                   std::vector<tikv::config::TomlEdit>* edits) {
  std::set<Json> allowed;
  for (const api::BackupStorage* storage : StoragesOf(cluster)) allowed.emplace(UrlOf(*storage));
  if (allowed.empty()) return;
  const Json given = ReadSettings(config)[kAllowedLocationsKey];
  allowed.insert(given.begin(), given.end());
  edits->emplace_back(kAllowedLocationsKey, Json(allowed).dump());
}

// What the operator adds to a program's own configuration.
std::vector<tikv::config::TomlEdit> Additions(const TikvCluster& cluster,
                                              std::string_view component,
                                              const api::Template& instance) {
  const std::string& config = instance.config;
  const bool pd = component == kPd;
  std::vector<tikv::config::TomlEdit> out;
  if (pd) {
    // PD must know them before the first store comes: replicas are placed by it.
    Json labels = Json::array();
    for (const api::TopologyLabel& label : cluster.spec.topology) labels.push_back(label.name);
    out = {{"replication.max-replicas", std::to_string(cluster.spec.max_replicas)},
           {"replication.location-labels", labels.dump()}};
    // Stores are labeled after they have registered, which this key would prevent.
    constexpr char kStrict[] = "replication.strictly-match-label";
    const Settings given = ReadSettings(config);
    if (!labels.empty() && given.contains(kStrict) && given.at(kStrict) != false) {
      out.emplace_back(kStrict, "false");
    }
    // A new spec with this key is refused, but an earlier operator may have passed it on.
    constexpr char kForce[] = "force-new-cluster";
    if (given.contains(kForce) && given.at(kForce) != false) out.emplace_back(kForce, "false");
  }
  if (!pd) AllowStorages(cluster.spec, config, &out);
  if (instance.raft_log_storage)
    out.emplace_back("raft-engine.dir", fmt::format("\"{}/log\"", kRaftLogDir));
  if (cluster.spec.encryption) AddEncryption(*cluster.spec.encryption, &out);
  if (cluster.spec.tls) {
    out.emplace_back(pd ? "security.cacert-path" : "security.ca-path", TlsFile("ca.crt"));
    out.emplace_back("security.cert-path", TlsFile("tls.crt"));
    out.emplace_back("security.key-path", TlsFile("tls.key"));
  }
  if (OperatorIssuesCertificates(cluster)) {
    out.emplace_back("security.member-cn", Json::array({kMemberCommonName}).dump());
  }
  return out;
}

}  // namespace

Json Frame(const api::Resource& kind, const std::string& ns, const std::string& name,
           const Labels& labels, const api::Owner& owner) {
  Json out = {{"apiVersion", kind.api_version},
              {"kind", kind.kind},
              {"metadata", {{"name", name}, {"namespace", ns}, {"labels", labels}}}};
  if (!owner.uid.empty()) {
    out["metadata"]["ownerReferences"] = Json::array({{{"apiVersion", ApiVersionOf(owner.kind)},
                                                       {"kind", owner.kind},
                                                       {"name", owner.name},
                                                       {"uid", owner.uid},
                                                       {"controller", true},
                                                       {"blockOwnerDeletion", true}}});
  }
  return out;
}

api::Owner OwnerOf(const TikvCluster& cluster) {
  return {std::string(TikvCluster::kResource.kind), cluster.meta.name, cluster.meta.uid};
}

Json ServicePort(const char* name, int port) {
  return {{"name", name}, {"port", port}, {"targetPort", port}, {"protocol", "TCP"}};
}

std::string TlsFile(std::string_view name) { return fmt::format("\"{}/{}\"", kTlsDir, name); }

api::Template TemplateOf(const TikvCluster& cluster, std::string_view component,
                         const api::GroupTemplate& group) {
  api::Template out = group.instance;
  if (out.image.empty()) {
    out.image =
        fmt::format("{}/{}-server:{}", cluster.spec.registry, component, cluster.spec.version);
  }
  return out;
}

Json PdGroupObject(const TikvCluster& cluster, int64_t replicas) {
  return GroupObject(cluster, api::kPDGroups, kPd, PdGroupName(cluster), cluster.spec.pd, replicas);
}

Json StoreGroupObject(const TikvCluster& cluster, const api::StoreGroupTemplate& group,
                      int64_t replicas) {
  return GroupObject(cluster, api::kTiKVGroups, kTikv, StoreGroupName(cluster, group.name), group,
                     replicas);
}

Json InstanceObject(const TikvCluster& cluster, const api::Resource& kind, const std::string& name,
                    const api::InstanceSpec& spec, const std::vector<std::string>& founders) {
  const std::string_view component = kind.kind == api::kPDMembers.kind ? kPd : kTikv;
  Json out = Frame(kind, cluster.meta.ns, name,
                   InstanceLabels(cluster, component, spec.group, name), OwnerOf(cluster));
  out["metadata"]["finalizers"] = Json::array({kDataFinalizer});
  out["spec"] = api::ToJson(spec);
  if (!founders.empty()) out["spec"]["founders"] = founders;
  return out;
}

Json ServiceObject(const TikvCluster& cluster, const std::string& name, const Labels& labels,
                   const api::Owner& owner, Json spec) {
  Json out = Frame(api::kServices, cluster.meta.ns, name, labels, owner);
  if (cluster.spec.services) AddUserMetadata(*cluster.spec.services, &out);
  if (!cluster.spec.ip_family_policy.empty())
    spec["ipFamilyPolicy"] = cluster.spec.ip_family_policy;
  out["spec"] = std::move(spec);
  return out;
}

Json PdService(const TikvCluster& cluster) {
  return ServiceObject(cluster, PdServiceName(cluster), GroupLabels(cluster, kPd, ""),
                       OwnerOf(cluster),
                       {{"selector", Selector(cluster, kPd)},
                        {"ports", Json::array({ServicePort("client", kPdClientPort)})}});
}

Json InstanceService(const TikvCluster& cluster, std::string_view component,
                     const std::string& group, const api::Owner& instance) {
  const Labels labels = InstanceLabels(cluster, component, group, instance.name);
  const Json ports =
      component == kPd
          ? Json::array({ServicePort("client", kPdClientPort), ServicePort("peer", kPdPeerPort)})
          : Json::array({ServicePort("tikv", kStorePort), ServicePort("status", kStoreStatusPort)});
  // Members and stores find each other before any of them is ready.
  return ServiceObject(cluster, instance.name, labels, instance,
                       {{"selector", {{api::kInstanceLabel, instance.name}}},
                        {"ports", ports},
                        {"publishNotReadyAddresses", true}});
}

Json ExternalService(Json service, const api::ExternalAccess& access,
                     const std::set<std::string>& hosts) {
  Json& meta = service["metadata"];
  meta["name"] = meta["name"].get<std::string>() + kExternalSuffix;
  meta["annotations"] = access.annotations;
  if (!hosts.empty())
    meta["annotations"]["external-dns.alpha.kubernetes.io/hostname"] = absl::StrJoin(hosts, ",");
  Json& spec = service["spec"];
  spec["type"] = access.service_type;
  spec["ports"] = Json::array({spec["ports"][0]});
  if (!access.source_ranges.empty()) spec["loadBalancerSourceRanges"] = access.source_ranges;
  return service;
}

Json Budget(const TikvCluster& cluster, std::string_view component, int64_t min_available) {
  Json out = Frame(api::kDisruptionBudgets, cluster.meta.ns,
                   fmt::format("{}-{}", cluster.meta.name, component),
                   GroupLabels(cluster, component, ""), OwnerOf(cluster));
  out["spec"] = {{"minAvailable", min_available},
                 {"selector", {{"matchLabels", Selector(cluster, component)}}}};
  return out;
}

absl::StatusOr<Json> ConfigMapObject(const TikvCluster& cluster, std::string_view component,
                                     const std::string& group, const api::GroupSpec& spec) {
  std::string text = spec.instance.config;
  RETURN_IF_ERROR(tikv::config::ParseToml(text, group + " config").status());
  if (const auto additions = Additions(cluster, component, spec.instance); !additions.empty()) {
    ASSIGN_OR_RETURN(text, tikv::config::EditToml(text, additions));
  }
  return ConfigMapWith(cluster, component, group, text);
}

Json ConfigMapWith(const TikvCluster& cluster, std::string_view component, const std::string& group,
                   const std::string& text) {
  Json out = Frame(api::kConfigMaps, cluster.meta.ns, group + "-" + HashOf(text).substr(0, 8),
                   GroupLabels(cluster, component, group), OwnerOf(cluster));
  out["data"] = {{"config.toml", text}};
  out["immutable"] = true;
  return out;
}

std::string StorageText(const api::Storage& storage) {
  return storage.size + "/" + storage.class_name;
}

Json ClaimObject(const TikvCluster& cluster, std::string_view component, const std::string& group,
                 const api::Storage& storage, const std::string& instance) {
  Json out = Frame(api::kClaims, cluster.meta.ns, ClaimName(instance),
                   InstanceLabels(cluster, component, group, instance), {});
  out["metadata"]["labels"].erase(api::kAppInstanceLabel);
  out["metadata"]["annotations"] = api::PruneGuards();
  out["metadata"]["annotations"][kStorageAnnotation] = StorageText(storage);
  if (cluster.spec.claims) AddUserMetadata(*cluster.spec.claims, &out);
  out["spec"] = {{"accessModes", Json::array({"ReadWriteOnce"})},
                 {"resources", {{"requests", {{"storage", storage.size}}}}}};
  if (!storage.class_name.empty()) out["spec"]["storageClassName"] = storage.class_name;
  return out;
}

}  // namespace tikv_operator::spec
