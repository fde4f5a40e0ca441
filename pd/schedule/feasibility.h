// Whether the cluster has the stores that the placement rules ask for. Visits no region.
#pragma once

#include <absl/status/status.h>

#include <string>
#include <vector>

#include "pd/schedule/view.h"

namespace tikv::pd {

// A rule in force that no region can meet.
struct UnsatisfiableRule {
  RulePtr rule;
  std::string reason;
};

// At most `limit` rules for which there are too few connected stores or isolated locations, alone
// or together with the other rules of their keys. Isolation is judged for each rule by itself.
std::vector<UnsatisfiableRule> FindUnsatisfiableRules(const ClusterView& view, size_t limit);

// FailedPrecondition, naming a rule, if the other stores that are up can place fewer replicas than
// all of them can.
absl::Status CheckRulesWithout(const ClusterView& view, StoreId store);

}  // namespace tikv::pd
