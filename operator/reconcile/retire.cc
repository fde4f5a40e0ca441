#include <algorithm>

#include "operator/reconcile/steps.h"
#include "operator/spec/objects.h"

namespace tikv_operator::reconcile {
namespace {

// On a machine that is gone nobody confirms that the pod has ended.
bool MachineGone(const Pass& pass, const api::Pod& pod) {
  if (pass.seen.nodes.empty()) return false;  // The operator may not see them.
  const auto node = std::find_if(pass.seen.nodes.begin(), pass.seen.nodes.end(),
                                 [&](const api::Node& n) { return n.meta.name == pod.node; });
  return node == pass.seen.nodes.end() || !node->ready;
}

void RetireClaim(Pass& pass, const Instance& instance) {
  const api::Claim& claim = *instance.claim;
  const bool keep = pass.cluster.spec.claim_retention.when_scaled == "Retain";
  if (!keep) {
    if (claim.meta.being_deleted()) return;
    return pass.Do(Delete{api::RefTo(claim), claim.meta.uid});
  }
  if (!claim.meta.Annotation(kRetiredAnnotation).empty()) return;
  api::Json object = spec::ClaimObject(pass.cluster, instance.component, instance.spec.group,
                                       {claim.requested, claim.storage_class}, instance.meta.name);
  object["metadata"]["uid"] = claim.meta.uid;
  object["metadata"]["annotations"][kRetiredAnnotation] = "true";
  pass.Do(Apply{std::move(object)});
}

}  // namespace

void Retire(Pass& pass, Instance* instance) {
  if (const api::Pod* pod = instance->pod) {
    const bool stuck = pod->meta.being_deleted() && MachineGone(pass, *pod);
    if (stuck) pass.Do(Delete{api::RefTo(*pod), pod->meta.uid, absl::ZeroDuration()});
    if (!pod->meta.being_deleted()) pass.Do(Delete{api::RefTo(*pod), pod->meta.uid});
    return pass.Step("Retire", instance->meta.name, "its pod to terminate");
  }
  if (instance->claim != nullptr) RetireClaim(pass, *instance);
  const api::Ref ref{std::string(instance->kind->kind), instance->meta.ns, instance->meta.name};
  if (instance->meta.HasFinalizer(spec::kDataFinalizer)) pass.Do(Release(ref, instance->meta));
  if (!instance->meta.being_deleted()) pass.Do(Delete{ref, instance->meta.uid});
  instance->gone = true;
}

}  // namespace tikv_operator::reconcile
