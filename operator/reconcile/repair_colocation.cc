#include <fmt/core.h>

#include <algorithm>

#include "operator/reconcile/placement.h"
#include "operator/reconcile/steps.h"

namespace tikv_operator::reconcile {
namespace {

// A repair moves a whole store, so repairs that do not help must not follow each other quickly.
constexpr absl::Duration kBetweenRepairs = absl::Minutes(10), kAfterFailedRepair = absl::Hours(1);

// In steps, so that not every pass writes the status.
void Postpone(Pass& pass, absl::Duration time) {
  absl::Time& not_before = pass.cluster.status.colocation_repair.not_before;
  if (not_before < pass.now + time / 2) not_before = pass.now + time;
}

// The replacement, which has never run, leaves instead.
void CancelIfNoRoom(Pass& pass, Instance* colocated) {
  for (Instance* other : pass.Instances()) {
    const bool stuck = other->group == colocated->group && other->id.empty() && !other->leaving() &&
                       other->pod != nullptr && other->pod->unschedulable &&
                       pass.now >= other->pod->meta.created + kSchedulingTime;
    if (!stuck) continue;
    other->Leave(api::kScaled);
    colocated->Stay();
    Postpone(pass, kAfterFailedRepair);
    return pass.Tell(*colocated, "RepairPostponed",
                     "no node has room for its replacement. " + other->pod->trouble, true);
  }
}

}  // namespace

void RepairColocation(Pass& pass) {
  bool any_leaving = false;
  for (Instance* instance : pass.Instances()) {
    any_leaving |= instance->leaving();
    if (instance->spec.offline_reason != api::kColocated) continue;
    Postpone(pass, kBetweenRepairs);
    CancelIfNoRoom(pass, instance);
  }
  api::ColocationRepair& repair = pass.cluster.status.colocation_repair;
  if (any_leaving || !pass.cluster.spec.failover.repair_colocation ||
      pass.now < repair.not_before) {
    return;
  }
  for (const Colocation& found : FindColocations(pass)) {
    if (found.movable.empty()) continue;
    const std::vector<Instance*> all = pass.Instances();
    Instance* instance =
        *std::ranges::find(all, found.movable, [](const Instance* i) { return i->meta.name; });
    const bool at_rest =
        pass.WhyNotDisturb(nullptr).empty() && pass.WhyNotMaintain().empty() &&
        std::ranges::count(all, instance->group, &Instance::group) == instance->group->replicas();
    if (!at_rest) return;
    instance->Leave(api::kColocated);
    repair.node_label = found.node_label;
    return pass.Tell(*instance, "RepairingColocation", found.message + "; replacing this instance");
  }
}

}  // namespace tikv_operator::reconcile
