#include "operator/spec/revision.h"

#include <fmt/core.h>

#include "operator/spec/backup_storage.h"
#include "operator/spec/names.h"

namespace tikv_operator::spec {

std::string HashOf(std::string_view text) {
  uint64_t hash = 0xcbf29ce484222325;  // FNV-1a
  for (const char c : text) hash = (hash ^ static_cast<unsigned char>(c)) * 0x100000001b3;
  return fmt::format("{:016x}", hash);
}

std::string RevisionOf(const api::ClusterSpec& cluster, std::string_view component,
                       const api::Template& instance, std::string_view restarts) {
  api::Json asked = {{"image", instance.image},
                     {"resources", instance.resources.text},
                     {"pod", instance.pod.text},
                     {"restarts", restarts}};
  // Only if set, so that pods from before these fields existed keep their revision.
  for (const api::SecretReference& secret : cluster.image_pull_secrets) {
    asked["imagePullSecrets"].push_back(secret.name);
  }
  if (cluster.arbitrary_uid) asked["arbitraryUID"] = true;
  if (!cluster.cluster_domain.empty()) asked["clusterDomain"] = cluster.cluster_domain;
  if (cluster.external_access) asked["externalDomain"] = cluster.external_access->domain;
  if (cluster.ip_family_policy.ends_with("DualStack")) asked["dualStack"] = true;
  if (cluster.encryption && component != kTidb)
    asked["encryption"] = api::ToJson(*cluster.encryption);
  if (const std::string name = StoreServiceAccount(cluster); !name.empty() && component == kTikv)
    asked["account"] = name;
  return HashOf(asked.dump());
}

std::string RevisionWithoutLabels(const api::ClusterSpec& cluster, std::string_view component,
                                  api::Template instance, std::string_view restarts) {
  api::Json pod = api::Json::parse(instance.pod.text, nullptr, false);
  if (pod.contains("metadata") && pod["metadata"].is_object()) {
    pod["metadata"].erase("labels");
    if (pod["metadata"].empty()) pod.erase("metadata");
  }
  instance.pod.text = pod.is_object() && !pod.empty() ? pod.dump() : "";
  return RevisionOf(cluster, component, instance, restarts);
}

}  // namespace tikv_operator::spec
