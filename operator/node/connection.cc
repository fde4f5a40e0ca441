#include "operator/node/connection.h"

#include "lib/base/status.h"
#include "operator/kube/transport.h"

namespace tikv_operator::node {

absl::StatusOr<kube::Config> FindCluster(const Options& options, tikv::FileSystem* fs) {
  if (!options.kubeconfig.empty()) {
    return kube::KubeConfig(fs, options.kubeconfig, options.context);
  }
  if (!options.kubeconfig_list.empty()) {
    absl::StatusOr<kube::Config> merged =
        kube::MergedKubeConfig(fs, options.kubeconfig_list, options.context);
    const bool may_use_pod = !options.service_host.empty() && options.context.empty();
    if (!may_use_pod || !absl::IsFailedPrecondition(merged.status())) return merged;
  }
  absl::StatusOr<kube::Config> config =
      kube::InClusterConfig(fs, options.service_host, options.service_port);
  if (absl::IsFailedPrecondition(config.status())) {
    return tikv::FailedPrecondition("not running in a pod: set --kubeconfig or $KUBECONFIG");
  }
  return config;
}

absl::StatusOr<Connection> Connect(kube::Config config, std::chrono::seconds timeout,
                                   tikv::FileSystem* fs, tikv::Clock* clock,
                                   tikv::metrics::Registry* metrics) {
  config.server.timeout = timeout;
  const std::string& url = config.server.base_url;
  const std::string host =
      url.substr(url.find("://") == std::string::npos ? 0 : url.find("://") + 3);
  Connection out;
  ASSIGN_OR_RETURN(out.server, kube::NewTransport(config, clock));
  out.token = std::make_unique<kube::Token>(config.token, config.token_path, fs, clock);
  out.client = std::make_unique<kube::Client>(out.server.get(), out.token.get(), "tikv-operator",
                                              host, metrics);
  return out;
}

}  // namespace tikv_operator::node
