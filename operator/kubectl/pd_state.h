// Reading PD's state from wherever the plugin runs.
#pragma once

#include <functional>
#include <map>

#include "lib/http/client.h"
#include "operator/api/cluster.h"
#include "operator/api/core.h"
#include "operator/kube/client.h"

namespace tikv_operator::kubectl {

// The ways to PD beside the API server's proxy, which cannot show a client certificate.
struct PdAccess {
  // Runs kubectl against the same Kubernetes, and returns its output.
  std::function<absl::StatusOr<std::string>(const std::vector<std::string>& args)> kubectl;
  // A GET.  Set only where the names of services resolve: in a pod.
  std::function<absl::StatusOr<tikv::http::Response>(const tikv::http::ClientOptions&,
                                                     const std::string& url)>
      fetch;
};

// Unredacted answers, or why there is none, by topic: "stores".
using PdState = std::map<std::string, absl::StatusOr<api::Json>>;

// Uses the first way that works: `fetch`, for which it reads the cluster's TLS secret as the
// operator does; the proxy; or tikv-ctl in one of PD's `pods`.  If none does, the topic "*" has the
// error of each.  No answer grows with the number of regions.  Blocks.
PdState ReadPdState(kube::Client* client, const PdAccess& access, const api::TikvCluster& cluster,
                    const std::vector<api::Pod>& pods);

}  // namespace tikv_operator::kubectl
