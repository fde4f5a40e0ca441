// What spec.backup and spec.bootstrap mean for the stores and for tikv-ctl.
#pragma once

#include "operator/api/cluster.h"

namespace tikv_operator::spec {

constexpr char kAllowedLocationsKey[] = "backup.allowed-locations";

// Those that the spec has.
std::vector<const api::BackupStorage*> StoragesOf(const api::ClusterSpec& cluster);
// With its endpoint and region.
std::string UrlOf(const api::BackupStorage& storage);
// That the stores need for web identity; empty if none.
std::string StoreServiceAccount(const api::ClusterSpec& cluster);
absl::Status CheckStorages(const api::ClusterSpec& cluster);

}  // namespace tikv_operator::spec
