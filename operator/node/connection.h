// The way to the API server.
#pragma once

#include <absl/status/statusor.h>

#include <memory>

#include "lib/env/clock.h"
#include "lib/env/file_system.h"
#include "lib/metrics/metrics.h"
#include "operator/kube/client.h"
#include "operator/kube/config.h"
#include "operator/node/options.h"

namespace tikv_operator::node {

// One server, the token for it, and a client.
struct Connection {
  std::unique_ptr<tikv::http::RestClient> server;
  std::unique_ptr<kube::Token> token;
  std::unique_ptr<kube::Client> client;
};

// From --kubeconfig, else from the files in $KUBECONFIG, else (if there are none) as a pod.
absl::StatusOr<kube::Config> FindCluster(const Options& options, tikv::FileSystem* fs);

// `timeout`: of a call on whose connection nothing moves.  The ports must outlive the connection.
absl::StatusOr<Connection> Connect(kube::Config config, std::chrono::seconds timeout,
                                   tikv::FileSystem* fs, tikv::Clock* clock,
                                   tikv::metrics::Registry* metrics);

}  // namespace tikv_operator::node
