#include "operator/spec/backup_storage.h"

#include "lib/base/status.h"
#include "lib/objstore/location.h"

namespace tikv_operator::spec {
namespace {

absl::Status CheckStorage(const api::BackupStorage& storage, const std::string& account) {
  ASSIGN_OR_RETURN(const auto location, tikv::objstore::ParseLocation(UrlOf(storage)));
  if (!location.s3().access_key().empty() || !location.s3().session_token().empty()) {
    return tikv::InvalidArgument("put the credentials into a secret, not into the url");
  }
  if (location.has_local() && (UrlOf(storage) != storage.url || storage.pod.text.empty())) {
    return tikv::InvalidArgument(
        "a folder has no endpoint or region, and needs a podTemplate that mounts it");
  }
  if (storage.service_account_name.empty() || storage.service_account_name == account)
    return absl::OkStatus();
  return tikv::InvalidArgument("serviceAccountName must be the same as in spec.backup");
}

}  // namespace

std::vector<const api::BackupStorage*> StoragesOf(const api::ClusterSpec& cluster) {
  std::vector<const api::BackupStorage*> storages;
  if (cluster.backup) storages.push_back(&*cluster.backup);
  if (cluster.bootstrap.restore) storages.push_back(&*cluster.bootstrap.restore);
  if (cluster.bootstrap.standby) storages.push_back(&*cluster.bootstrap.standby);
  return storages;
}

std::string UrlOf(const api::BackupStorage& storage) {
  std::string url = storage.url;
  const auto add = [&url](const char* option, const std::string& value) {
    if (value.empty()) return;
    url += fmt::format("{}{}={}", url.find('?') == std::string::npos ? '?' : '&', option, value);
  };
  add("endpoint", storage.endpoint);
  add("region", storage.region);
  return url;
}

std::string StoreServiceAccount(const api::ClusterSpec& cluster) {
  for (const api::BackupStorage* storage : StoragesOf(cluster)) {
    if (!storage->service_account_name.empty()) return storage->service_account_name;
  }
  return "";
}

absl::Status CheckStorages(const api::ClusterSpec& cluster) {
  const std::string account = StoreServiceAccount(cluster);
  if (cluster.backup)
    RETURN_IF_ERROR(tikv::Annotate(CheckStorage(*cluster.backup, account), "spec.backup"));
  if (const auto& standby = cluster.bootstrap.standby)
    RETURN_IF_ERROR(tikv::Annotate(CheckStorage(*standby, account), "spec.bootstrap.standby"));
  if (!cluster.bootstrap.restore) return absl::OkStatus();
  return tikv::Annotate(CheckStorage(*cluster.bootstrap.restore, account),
                        "spec.bootstrap.restore");
}

}  // namespace tikv_operator::spec
