// `kubectl tikv report`: what somebody without access to a cluster needs to diagnose it.
#pragma once

#include "operator/kubectl/archive.h"
#include "operator/kubectl/pd_state.h"

namespace tikv_operator::kubectl {

// What the command line says.
struct ReportOptions {
  int lines = 10'000;       // Of each log.
  size_t max_mib = 64;      // Of all files but README.txt.
  std::string operator_ns;  // Empty: any.
};

// Everything in it has passed through redact.h.
struct Report {
  Files files;
  std::vector<std::string> missing;  // "PATH: why"; README.txt has them too.
};

// Only reads.  Fails if the TikvCluster does not exist or the API server does not let us in;
// whatever else cannot be read, or does not fit, is named in `missing`.  Blocks.
absl::StatusOr<Report> CollectReport(kube::Client* client, const kube::ObjectRef& cluster,
                                     const PdAccess& pd, const ReportOptions& options,
                                     absl::Time now);

}  // namespace tikv_operator::kubectl
