#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "operator/reconcile/placement.h"
#include "operator/reconcile/steps.h"

namespace tikv_operator::reconcile {
namespace {

// A repair moves a whole store, so repairs that do not help must not follow each other quickly.
constexpr absl::Duration kAfterUselessRepair = absl::Minutes(10),
                         kAfterFailedRepair = absl::Hours(1);

// In steps, so that not every pass writes the status.
void Postpone(Pass& pass, absl::Duration time) {
  absl::Time& not_before = pass.cluster.status.colocation_repair.not_before;
  if (not_before < pass.now + time / 2) not_before = pass.now + time;
}

// Its replacement is the newest of its group.
bool ReplacementSharesDomain(const Pass& pass, const Instance& colocated) {
  const std::string& label = pass.cluster.status.colocation_repair.node_label;
  std::multiset<std::string> domains;
  const Instance* newest = &colocated;
  for (const Instance* other : pass.Instances()) {
    if (other->component != colocated.component || other->leaving()) continue;
    domains.insert(DomainOf(pass, *other, label));
    if (other->group == colocated.group &&
        spec::OrdinalOf(other->meta.name) > spec::OrdinalOf(newest->meta.name))
      newest = other;
  }
  return newest != &colocated && domains.count(DomainOf(pass, *newest, label)) > 1;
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

std::optional<Colocation> DueRepair(const Pass& pass) {
  if (!pass.cluster.spec.failover.repair_colocation || !pass.WhyNotMaintain().empty() ||
      pass.now < pass.cluster.status.colocation_repair.not_before)
    return std::nullopt;
  const std::optional<Colocation> found = FindColocation(pass);
  return found && !found->movable.empty() ? found : std::nullopt;
}

}  // namespace

void RepairColocation(Pass& pass) {
  bool any_leaving = false;
  for (Instance* instance : pass.Instances()) {
    any_leaving |= instance->leaving();
    if (instance->spec.offline_reason != api::kColocated) continue;
    if (ReplacementSharesDomain(pass, *instance)) Postpone(pass, kAfterUselessRepair);
    CancelIfNoRoom(pass, instance);
  }
  const std::optional<Colocation> due = DueRepair(pass);
  if (any_leaving || !due) return;
  const std::vector<Instance*> all = pass.Instances();
  Instance* instance =
      *std::ranges::find(all, due->movable, [](const Instance* i) { return i->meta.name; });
  const bool at_rest =
      pass.WhyNotDisturb(nullptr).empty() &&
      std::ranges::count(all, instance->group, &Instance::group) == instance->group->replicas();
  if (!at_rest) return;
  instance->Leave(api::kColocated);
  pass.cluster.status.colocation_repair.node_label = due->node_label;
  pass.Tell(*instance, "RepairingColocation", due->message + "; replacing this instance");
}

void AwaitColocationRepair(Pass& pass) {
  const std::optional<Colocation> due = DueRepair(pass);
  if (!due || pass.step) return;
  const std::string why = pass.WhyNotDisturb(nullptr);
  pass.Wait(absl::Seconds(5));
  pass.Step("RepairColocation", due->movable, why.empty() ? "its replacement" : why);
}

}  // namespace tikv_operator::reconcile
