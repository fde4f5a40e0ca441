#include "operator/api/quantity.h"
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
  pass.BeginTask();
  pass.Do(Patch{api::RefTo(claim),
                claim.meta.uid,
                {{"spec", {{"resources", {{"requests", {{"storage", size}}}}}}}}});
}

}  // namespace

void MaintainVolumes(Pass& pass) {
  for (const Instance* instance : pass.Instances()) {
    const api::Claim* claim = instance->claim;
    if (claim == nullptr || claim->meta.being_deleted() || instance->gone) continue;
    GuardAgainstPruning(pass, *claim);
    if (instance->group == nullptr || instance->leaving()) continue;
    Resize(pass, *claim, instance->group->spec.instance.storage.size);
  }
}

}  // namespace tikv_operator::reconcile
