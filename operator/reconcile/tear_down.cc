#include <algorithm>

#include "operator/reconcile/steps.h"
#include "operator/spec/objects.h"

namespace tikv_operator::reconcile {
namespace {

void DeleteClaims(Pass& pass) {
  if (pass.cluster.spec.claim_retention.when_deleted != "Delete") return;
  for (const api::Claim& claim : pass.seen.claims) {
    if (!claim.meta.being_deleted()) pass.Do(Delete{api::RefTo(claim), claim.meta.uid});
  }
}

}  // namespace

bool TearDown(Pass& pass) {
  const bool has_data = std::any_of(pass.stores.begin(), pass.stores.end(),
                                    [](const Store& s) { return !s.status.id.empty(); });
  if (has_data && pass.cluster.spec.deletion_policy != "Delete") {
    pass.Block("DeletionRefused",
               "the cluster has data: set spec.deletionPolicy to \"Delete\" to delete it");
    return false;
  }
  for (Instance* instance : pass.Instances()) instance->gone = true;
  for (const api::Pod& pod : pass.seen.pods) {
    if (!pod.meta.being_deleted()) pass.Do(Delete{api::RefTo(pod), pod.meta.uid});
  }
  pass.Step("DeleteCluster", pass.cluster.meta.name, "its pods to terminate");
  if (!pass.seen.pods.empty()) return true;  // Disks are not taken from under them.
  DeleteClaims(pass);
  for (const Instance* instance : pass.Instances()) {
    const api::Ref ref{std::string(instance->kind->kind), instance->meta.ns, instance->meta.name};
    if (instance->meta.HasFinalizer(spec::kDataFinalizer)) pass.Do(Release(ref, instance->meta));
    if (!instance->meta.being_deleted()) pass.Do(Delete{ref, instance->meta.uid});
  }
  return true;
}

}  // namespace tikv_operator::reconcile
