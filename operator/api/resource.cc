#include "operator/api/resource.h"

namespace tikv_operator::api {

const Resource* FindResource(std::string_view kind) {
  for (const Resource* resource :
       {&kTikvClusters, &kPDGroups, &kTiKVGroups, &kPDMembers, &kTikvStores, &kTikvBackups,
        &kTikvBackupSchedules, &kTikvTenants, &kPods, &kClaims, &kConfigMaps, &kServices, &kSecrets,
        &kServiceAccounts, &kNodes, &kDisruptionBudgets}) {
    if (resource->kind == kind) return resource;
  }
  return nullptr;
}

Ref RefTo(const Json& object) {
  return {TextAt(object, {"kind"}), TextAt(object, {"metadata", "namespace"}),
          TextAt(object, {"metadata", "name"})};
}

}  // namespace tikv_operator::api
