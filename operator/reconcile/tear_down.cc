#include <algorithm>

#include "operator/reconcile/steps.h"
#include "operator/spec/objects.h"

namespace tikv_operator::reconcile {

bool TearDown(Pass& pass) {
  const bool has_data = std::any_of(pass.stores.begin(), pass.stores.end(),
                                    [](const Store& s) { return !s.status.id.empty(); });
  if (has_data && pass.cluster.spec.deletion_policy != "Delete") {
    pass.Block("DeletionRefused",
               "the cluster has data: set spec.deletionPolicy to \"Delete\" to delete it");
    return false;
  }
  for (Instance* instance : pass.Instances()) instance->gone = true;
  for (const api::Pod& pod : pass.seen.pods) pass.EnsureDeleted(pod);
  pass.Step("DeleteCluster", pass.cluster.meta.name, "its pods to terminate");
  if (!pass.seen.pods.empty()) return true;  // Disks are not taken from under them.
  if (pass.cluster.spec.claim_retention.when_deleted == "Delete") {
    for (const api::Claim& claim : pass.seen.claims) pass.EnsureDeleted(claim);
  }
  for (const Instance* instance : pass.Instances()) {
    const api::Ref ref = instance->ref();
    if (instance->meta.HasFinalizer(spec::kDataFinalizer)) pass.Do(Release(ref, instance->meta));
    if (!instance->meta.being_deleted()) pass.Do(Delete{ref, instance->meta.uid});
  }
  return true;
}

}  // namespace tikv_operator::reconcile
