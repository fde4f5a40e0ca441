// Preflight pods, which show that a pod can start before the one that it replaces is removed.
// While a check is under way it is the pass's step, and if it fails the pass is blocked.
#pragma once

#include "operator/reconcile/drafts.h"
#include "operator/reconcile/pass.h"

namespace tikv_operator::reconcile {

// True once the group's `draft`, from the user's spec, has passed.  If it is scheduled otherwise
// than `running`, it must pass on the volume of each instance.
bool PassesPreflight(Pass& pass, const std::string& group, const Draft& draft,
                     const api::Json& running);

// True once it is known that a node would take the instance's next pod, with its volume.
// REQUIRES: instance.outdated().
bool SuccessorCanBeScheduled(Pass& pass, const Instance& instance);

// Deletes the pods that neither has asked for in this pass.
void DeletePreflights(Pass& pass);

}  // namespace tikv_operator::reconcile
