// Turns spec.placement into PD's placement rules.
#pragma once

#include "operator/api/cluster.h"
#include "operator/pdapi/rules.h"

namespace tikv_operator::spec {

// The only rule group that the operator writes.
constexpr char kRuleGroup[] = "tikv-operator";

// The store label that zones are values of: "zone" if the topology has it, else the widest one.
std::string ZoneLabel(const api::ClusterSpec& spec);

// InvalidArgument names the field of spec.placement that is wrong.  OK if there is none.
absl::Status CheckPlacement(const api::ClusterSpec& spec);

// The rules of one layout are consecutive, and only the first of them overrides.  There are no
// rules without spec.placement.
pdapi::RuleBundle RuleBundleOf(const api::ClusterSpec& spec);

}  // namespace tikv_operator::spec
