#include <fmt/core.h>

#include "operator/reconcile/steps.h"

namespace tikv_operator::reconcile {

void StopPods(Pass& pass) {
  const auto runs = [](const api::Pod& pod) { return pod.runs || pod.ready; };
  if (pass.frozen && std::ranges::any_of(pass.seen.pods, runs))
    return pass.Step("Stop", pass.cluster.meta.name, "its pods to be able to start again");
  for (const Instance* instance : pass.Instances()) {
    if (!instance->volume_doomed()) continue;
    return pass.Block("VolumeBeingDeleted",
                      fmt::format("stopping {} would destroy its data, because its claim is being "
                                  "deleted: unset spec.stopped until the data has moved",
                                  instance->meta.name));
  }
  // TiDB needs the stores to shut down, and the stores need PD.
  for (const char* component : {spec::kTidb, spec::kTikv, spec::kPd}) {
    bool any = false;
    for (const api::Pod& pod : pass.seen.pods) {
      if (pod.meta.Label(api::kComponentLabel) != component) continue;
      // A pod on a lost node never ends.
      const bool stuck =
          pod.meta.being_deleted() && pass.now >= pod.meta.deleted + absl::Minutes(1);
      any |= !stuck;
      pass.Step("Stop", pod.meta.name, "its pod to terminate");
      if (pod.meta.being_deleted()) continue;
      pass.BeginTask();
      pass.Do(Delete{api::RefTo(pod), pod.meta.uid});
    }
    if (any) return;
  }
}

}  // namespace tikv_operator::reconcile
