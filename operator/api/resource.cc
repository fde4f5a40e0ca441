#include "operator/api/resource.h"

namespace tikv_operator::api {
namespace {

std::string Text(const Json& object, const char* name) {
  if (!object.is_object()) return "";
  const auto it = object.find(name);
  return it != object.end() && it->is_string() ? it->get<std::string>() : "";
}

}  // namespace

const Resource* FindResource(std::string_view kind) {
  for (const Resource* resource :
       {&kTikvClusters, &kPDGroups, &kTiKVGroups, &kPDMembers, &kTikvStores, &kTikvBackups,
        &kTikvBackupSchedules, &kPods, &kClaims, &kConfigMaps, &kServices, &kSecrets,
        &kServiceAccounts, &kNodes, &kDisruptionBudgets}) {
    if (resource->kind == kind) return resource;
  }
  return nullptr;
}

Ref RefTo(const Json& object) {
  const Json meta = object.is_object() ? object.value("metadata", Json()) : Json();
  return {Text(object, "kind"), Text(meta, "namespace"), Text(meta, "name")};
}

}  // namespace tikv_operator::api
