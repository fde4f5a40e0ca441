// The kinds of objects the operator deals with, and where the API server has them.
#pragma once

#include <string>
#include <string_view>

#include "operator/api/meta.h"

namespace tikv_operator::api {

// One kind.
struct Resource {
  std::string_view api_version;  // "v1", "tikv.org/v1alpha2".
  std::string_view kind;         // "Pod"
  std::string_view plural;       // "pods"
  bool namespaced = true;
};

constexpr char kGroupVersion[] = "tikv.org/v1alpha2";

inline constexpr Resource kTikvClusters{kGroupVersion, "TikvCluster", "tikvclusters"};
inline constexpr Resource kPDGroups{kGroupVersion, "PDGroup", "pdgroups"};
inline constexpr Resource kTiKVGroups{kGroupVersion, "TiKVGroup", "tikvgroups"};
inline constexpr Resource kPDMembers{kGroupVersion, "PDMember", "pdmembers"};
inline constexpr Resource kTikvStores{kGroupVersion, "TikvStore", "tikvstores"};
inline constexpr Resource kTikvBackups{kGroupVersion, "TikvBackup", "tikvbackups"};
inline constexpr Resource kTikvBackupSchedules{kGroupVersion, "TikvBackupSchedule",
                                               "tikvbackupschedules"};
inline constexpr Resource kTikvTenants{kGroupVersion, "TikvTenant", "tikvtenants"};
inline constexpr Resource kPods{"v1", "Pod", "pods"};
inline constexpr Resource kClaims{"v1", "PersistentVolumeClaim", "persistentvolumeclaims"};
inline constexpr Resource kVolumes{"v1", "PersistentVolume", "persistentvolumes", false};
inline constexpr Resource kConfigMaps{"v1", "ConfigMap", "configmaps"};
inline constexpr Resource kSecrets{"v1", "Secret", "secrets"};
inline constexpr Resource kServices{"v1", "Service", "services"};
inline constexpr Resource kServiceAccounts{"v1", "ServiceAccount", "serviceaccounts"};
inline constexpr Resource kNodes{"v1", "Node", "nodes", false};
inline constexpr Resource kDisruptionBudgets{"policy/v1", "PodDisruptionBudget",
                                             "poddisruptionbudgets"};

// Null for a kind that is not among these.
const Resource* FindResource(std::string_view kind);

// One object by name.
struct Ref {
  std::string kind, ns, name;
  friend auto operator<=>(const Ref&, const Ref&) = default;
};

template <class T>
Ref RefTo(const T& object) {
  return {std::string(T::kResource.kind), object.meta.ns, object.meta.name};
}
// Of an object as JSON; empty members where it has none.
Ref RefTo(const Json& object);

}  // namespace tikv_operator::api
