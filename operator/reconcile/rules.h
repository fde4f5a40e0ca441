// The placement rules of spec.placement: whether they are met, and what they demand of other steps.
#pragma once

#include <optional>
#include <string>

#include "operator/reconcile/health.h"

namespace tikv_operator::reconcile {

// This condition is written before the first rule and removed after the last, so it also records
// that PD may hold rules of the operator.
constexpr char kPlacementMet[] = "PlacementMet";

// Whether Reconcile needs PD's rules in its picture.
bool ManagesRules(const api::TikvCluster& cluster);
// Also until it is ready: kept volumes or a backup may bring the rules of another spec.
bool NeedsToSeeRules(const api::TikvCluster& cluster);

// nullopt if there is no spec.placement, and no rule is left to remove.
std::optional<Finding> IsPlacementMet(const Pass& pass);

// How many voters regions are to have, which may differ between key ranges.
struct VoterCounts {
  int64_t fewest = 0, most = 0;
};
// By the operator's rules that PD has now, and spec.maxReplicas where there are none.
VoterCounts WantedVoters(const Pass& pass);

// Why the rules, in the spec or in PD, need this store beside those that stay; empty if they do
// not.
std::string WhyRulesNeed(const Pass& pass, const Instance& store);

// The zones in which a new store would make up for this one.  Empty if the rules do not need it.
std::vector<std::string> ZonesThatReplace(const Pass& pass, const Instance& store);

}  // namespace tikv_operator::reconcile
