// The conditions that tell how a cluster is, as opposed to what the operator does.
#pragma once

#include <string>
#include <vector>

#include "operator/reconcile/pass.h"

namespace tikv_operator::reconcile {

// What a condition says, without its bookkeeping.
struct Finding {
  bool yes = false;
  std::string reason, message;
};

// Adds or replaces a condition of the object that has `meta`.
void SetCondition(absl::Time now, const api::Meta& meta, std::string_view type, Finding finding,
                  std::vector<api::Condition>* conditions);

// Every region has a majority of its replicas up.  To become true, it also needs their leaders.
Finding IsAvailable(const Pass& pass);
// Something is amiss that the operator did not cause.  REQUIRES: the members' conditions are set.
Finding IsDegraded(const Pass& pass);
Finding HasPodOnDeletedNode(const Pass& pass);
// For a pass that has to wait for PD, which may have been on such a node: a task that only sets
// Ready to false, and Available too if PD's majority was there.  Empty if that changes nothing.
Task WithdrawReadiness(const Observed& seen);
// One host or zone holds the majority of a region, or of PD's members.
Finding AreReplicasColocated(const Pass& pass);

// Those that are not terminating.
std::vector<const api::Pod*> TidbPods(const Pass& pass);

}  // namespace tikv_operator::reconcile
