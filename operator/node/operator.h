// One tikv-operator: everything made, started and stopped in order.
#pragma once

#include <absl/status/statusor.h>

#include "operator/node/options.h"

namespace tikv_operator::node {

// Serves probes and works, or waits for the lease, until SIGTERM or SIGINT comes or another replica
// has taken over.  Then it finishes the passes that are under way, within half a minute, writes the
// last events and hands the lease over.  Returns the exit code, or why it could not start in one
// sentence for people.  REQUIRES: the process has no other thread yet.
absl::StatusOr<int> RunOperator(Options options);

}  // namespace tikv_operator::node
