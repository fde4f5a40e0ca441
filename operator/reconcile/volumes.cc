#include "operator/api/quantity.h"
#include "operator/reconcile/capacity.h"
#include "operator/reconcile/steps.h"

namespace tikv_operator::reconcile {
namespace {

// Claims from earlier releases or from a restore lack what ClaimObject gives.
void GuardAgainstPruning(Pass& pass, const api::Claim& claim) {
  if (!claim.prunable) return;
  api::Json metadata = {{"annotations", api::PruneGuards()}};
  metadata["labels"][api::kAppInstanceLabel] = nullptr;
  pass.BeginTask();
  pass.Do(Patch{api::RefTo(claim), claim.meta.uid, {{"metadata", std::move(metadata)}}});
}

void Resize(Pass& pass, const api::Claim& claim, const std::string& size) {
  const auto wanted = api::ParseQuantity(size), requested = api::ParseQuantity(claim.requested),
             capacity = api::ParseQuantity(claim.capacity);
  if (!wanted || !requested || !capacity || claim.phase != "Bound") return;
  // Kubernetes lets an expansion that has not happened be reduced, though not undone.
  const bool reduce = (*wanted < *requested) && (*capacity < *wanted);
  if (*wanted <= *requested && !reduce) return;
  pass.BeginTask(claim.meta.name);
  pass.Do(Patch{api::RefTo(claim),
                claim.meta.uid,
                {{"spec", {{"resources", {{"requests", {{"storage", size}}}}}}}}});
  pass.Do(Event{api::RefTo(pass.cluster), false, "GrowingVolume",
                claim.meta.name + " grows to " + size});
}

}  // namespace

void MaintainVolumes(Pass& pass) {
  for (const Instance* instance : pass.Instances()) {
    for (const Volume& volume : instance->volumes) {
      if (volume.claim == nullptr || volume.claim->meta.being_deleted() || instance->gone) continue;
      GuardAgainstPruning(pass, *volume.claim);
      if (volume.storage == nullptr || instance->leaving()) continue;
      Resize(pass, *volume.claim, WantedSize(*instance, volume));
    }
  }
}

}  // namespace tikv_operator::reconcile
