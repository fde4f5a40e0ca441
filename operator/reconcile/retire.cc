#include <algorithm>

#include "operator/reconcile/steps.h"
#include "operator/spec/objects.h"

namespace tikv_operator::reconcile {
namespace {

// On a machine that is gone nobody confirms that the pod has ended.
bool MachineGone(const Pass& pass, const api::Pod& pod) {
  if (pass.seen.nodes.empty()) return false;  // The operator may not see them.
  const api::Node* node = FindByName(pass.seen.nodes, pod.node);
  return node == nullptr || !node->ready;
}

// Only a claim whose data is known to be elsewhere, or to be nothing, is deleted.
void RetireClaim(Pass& pass, const Instance& instance, const api::Claim& claim) {
  if (claim.meta.being_deleted()) return;
  const bool unknown = !instance.id.empty() && instance.claim != nullptr &&
                       instance.claim->meta.uid != instance.claim_uid;
  const bool keep = pass.cluster.spec.claim_retention.when_scaled == "Retain" || unknown ||
                    instance.spec.offline_reason == api::kSuperseded;
  if (!keep) return pass.Do(Delete{api::RefTo(claim), claim.meta.uid});
  if (!claim.meta.Annotation(kRetiredAnnotation).empty()) return;
  pass.Do(Patch{api::RefTo(claim),
                claim.meta.uid,
                {{"metadata", {{"annotations", {{kRetiredAnnotation, "true"}}}}}}});
}

}  // namespace

void Retire(Pass& pass, Instance* instance) {
  if (const api::Pod* pod = instance->pod) {
    const bool stuck = pod->meta.being_deleted() && MachineGone(pass, *pod);
    if (stuck) pass.Do(Delete{api::RefTo(*pod), pod->meta.uid, absl::ZeroDuration()});
    pass.EnsureDeleted(*pod);
    return pass.Step("Retire", instance->meta.name, "its pod to terminate");
  }
  for (const Volume& volume : instance->volumes) {
    if (volume.claim != nullptr) RetireClaim(pass, *instance, *volume.claim);
  }
  const api::Ref ref = instance->ref();
  if (instance->meta.HasFinalizer(spec::kDataFinalizer)) pass.Do(Release(ref, instance->meta));
  if (!instance->meta.being_deleted()) pass.Do(Delete{ref, instance->meta.uid});
  instance->gone = true;
}

}  // namespace tikv_operator::reconcile
