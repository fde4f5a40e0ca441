#include "operator/spec/tidb.h"

#include "lib/base/status.h"
#include "lib/config/literal.h"
#include "lib/config/toml_edit.h"
#include "operator/spec/grants.h"
#include "operator/spec/objects.h"
#include "operator/spec/settings.h"

namespace tikv_operator::spec {
namespace {

// TiDB's flags take precedence over these keys.
constexpr const char* kTidbKeysOfFlags[] = {"host",
                                            "port",
                                            "advertise-address",
                                            "store",
                                            "path",
                                            "status.status-host",
                                            "status.status-port"};

constexpr std::pair<const char*, const char*> kTidbDefaults[] = {
    // The working directory is not writable.
    {"log.slow-query-file", "'/tmp/tidb-slow.log'"},
    // Accepts connections until the service has stopped sending them.
    {"graceful-wait-before-shutdown", "5"},
};

constexpr char kStatusClientsKey[] = "security.cluster-verify-cn";

// Without that key, the status port serves rows to anybody, whatever root's password is.
bool LacksStatusClients(const api::ClusterSpec& spec) {
  return spec.tls && spec.tidb && !spec.tidb->root_password_secret_name.empty() &&
         !ReadSettings(spec.tidb->config).contains(kStatusClientsKey);
}

}  // namespace

absl::Status CheckTidbStatusPort(const api::TikvCluster& cluster) {
  if (!LacksStatusClients(cluster.spec) || OperatorIssuesCertificates(cluster))
    return absl::OkStatus();
  return tikv::InvalidArgument(
      "TiDB's status port would serve rows without root's password: set {} in spec.tidb.config to "
      "the common names of the cluster's certificate and of Prometheus",
      kStatusClientsKey);
}

api::Json TidbService(const api::TikvCluster& cluster) {
  return ServiceObject(cluster, TidbGroupName(cluster), GroupLabels(cluster, kTidb, ""),
                       OwnerOf(cluster),
                       {{"selector", Selector(cluster, kTidb)},
                        {"ports", api::Json::array({ServicePort("mysql", kTidbPort)})}});
}

api::Json TidbPeerService(const api::TikvCluster& cluster, const std::string& name) {
  return ServiceObject(cluster, name, InstanceLabels(cluster, kTidb, TidbGroupName(cluster), name),
                       OwnerOf(cluster),
                       {{"selector", {{api::kInstanceLabel, name}}},
                        {"ports", api::Json::array({ServicePort("mysql", kTidbPort),
                                                    ServicePort("tidb-status", kTidbStatusPort)})},
                        {"publishNotReadyAddresses", true}});
}

absl::StatusOr<api::Json> TidbConfigMap(const api::TikvCluster& cluster) {
  const std::string group = TidbGroupName(cluster);
  const std::string& config = cluster.spec.tidb->config;
  RETURN_IF_ERROR(tikv::config::ParseToml(config, group + " config").status());
  const Settings given = ReadSettings(config);
  for (const char* key : kTidbKeysOfFlags) {
    if (given.contains(key)) {
      return tikv::InvalidArgument("{} config: remove {}, which the operator sets", group, key);
    }
  }
  std::vector<tikv::config::TomlEdit> additions;
  for (const auto& [key, value] : kTidbDefaults) {
    if (!given.contains(key)) additions.emplace_back(key, value);
  }
  if (cluster.spec.tls) {
    additions.emplace_back("security.cluster-ssl-ca", TlsFile("ca.crt"));
    additions.emplace_back("security.cluster-ssl-cert", TlsFile("tls.crt"));
    additions.emplace_back("security.cluster-ssl-key", TlsFile("tls.key"));
  }
  if (LacksStatusClients(cluster.spec) && OperatorIssuesCertificates(cluster)) {
    const api::Json names = {kTidbCommonName, kMemberCommonName, kMonitorCommonName, "client"};
    additions.emplace_back(kStatusClientsKey, names.dump());
  }
  ASSIGN_OR_RETURN(const std::string text, tikv::config::EditToml(config, additions));
  return ConfigMapWith(cluster, kTidb, group, text);
}

}  // namespace tikv_operator::spec
