#include "operator/spec/names.h"

#include <fmt/core.h>

#include <charconv>

namespace tikv_operator::spec {

std::string PdGroupName(const api::TikvCluster& cluster) { return cluster.meta.name + "-pd"; }

std::string StoreGroupName(const api::TikvCluster& cluster, std::string_view group) {
  return fmt::format("{}-{}", cluster.meta.name, group);
}

std::string TidbGroupName(const api::TikvCluster& cluster) { return cluster.meta.name + "-tidb"; }

std::string InstanceName(const std::string& group, int64_t ordinal) {
  return fmt::format("{}-{}", group, ordinal);
}

int64_t OrdinalOf(std::string_view instance) {
  const std::string_view digits = instance.substr(instance.rfind('-') + 1);
  int64_t ordinal = -1;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), ordinal);
  return error == std::errc() && end == digits.data() + digits.size() ? ordinal : -1;
}

std::string ClaimName(const std::string& instance) { return "data-" + instance; }

std::string RaftLogClaimName(const std::string& instance) { return "raft-" + instance; }

std::string PdServiceName(const api::TikvCluster& cluster) { return cluster.meta.name + "-pd"; }

std::string SchemeOf(const api::TikvCluster& cluster) {
  return cluster.spec.tls ? "https" : "http";
}

std::string PdAddress(const api::TikvCluster& cluster) {
  return fmt::format("{}.{}.svc:{}", PdServiceName(cluster), cluster.meta.ns, kPdClientPort);
}

std::string HostOf(const api::TikvCluster& cluster, const std::string& instance) {
  return fmt::format("{}.{}.svc", instance, cluster.meta.ns);
}

std::string AdvertisedHost(const api::TikvCluster& cluster, const std::string& instance) {
  const api::ClusterSpec& spec = cluster.spec;
  if (spec.external_access) return instance + "." + spec.external_access->domain;
  const std::string host = HostOf(cluster, instance);
  return spec.cluster_domain.empty() ? host : host + "." + spec.cluster_domain;
}

std::string StoreAddress(const api::TikvCluster& cluster, const std::string& instance) {
  return fmt::format("{}:{}", AdvertisedHost(cluster, instance), kStorePort);
}

bool OperatorIssuesCertificates(const api::TikvCluster& cluster) {
  return cluster.spec.tls && cluster.spec.tls->secret_name.empty();
}

std::string TlsSecretName(const api::TikvCluster& cluster, std::string_view component) {
  if (!OperatorIssuesCertificates(cluster)) return cluster.spec.tls->secret_name;
  return cluster.meta.name + (component == kTidb ? "-tls-tidb" : "-tls");
}

Labels Selector(const api::TikvCluster& cluster, std::string_view component) {
  return {{api::kClusterLabel, cluster.meta.name}, {api::kComponentLabel, std::string(component)}};
}

Labels GroupLabels(const api::TikvCluster& cluster, std::string_view component,
                   const std::string& group) {
  Labels labels = Selector(cluster, component);
  labels[api::kManagedBy] = api::kOperatorName;
  labels["app.kubernetes.io/name"] = "tikv";
  labels["app.kubernetes.io/instance"] = cluster.meta.name;
  if (!group.empty()) labels[api::kGroupLabel] = group;
  return labels;
}

Labels InstanceLabels(const api::TikvCluster& cluster, std::string_view component,
                      const std::string& group, const std::string& instance) {
  Labels labels = GroupLabels(cluster, component, group);
  labels[api::kInstanceLabel] = instance;
  return labels;
}

}  // namespace tikv_operator::spec
