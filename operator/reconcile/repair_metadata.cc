#include "operator/reconcile/steps.h"
#include "operator/spec/objects.h"

namespace tikv_operator::reconcile {
namespace {

// Services, budgets and the guard of claims select by these.
bool HasLabels(const api::Meta& meta, const spec::Labels& wanted) {
  return std::ranges::all_of(
      std::initializer_list<const char*>{api::kComponentLabel, api::kGroupLabel,
                                         api::kInstanceLabel},
      [&](const char* label) { return meta.Label(label) == wanted.at(label); });
}

// `kubectl drain` refuses a pod without an owner.
void RepairPod(Pass& pass, const api::Pod& pod, const spec::Labels& labels,
               const api::Owner& owner) {
  if (pod.meta.being_deleted()) return;
  api::Json patch = spec::Frame(api::kPods, pod.meta.ns, pod.meta.name, labels,
                                pod.meta.owner ? api::Owner() : owner);
  pass.BeginTask();
  pass.Do(Patch{api::RefTo(pod), pod.meta.uid, std::move(patch)});
}

// A claim that has lost our labels is not seen at all, but the pod that runs on it shows that it
// exists.
void RepairClaims(Pass& pass, const Instance& instance, spec::Labels labels) {
  labels.erase(api::kAppInstanceLabel);
  const bool mounted = instance.ready();
  for (const Volume& volume : instance.volumes) {
    if (volume.claim == nullptr ? !mounted : HasLabels(volume.claim->meta, labels)) continue;
    pass.BeginTask();
    pass.Do(Patch{{std::string(api::kClaims.kind), instance.meta.ns, volume.claim_name},
                  "",
                  {{"metadata", {{"labels", labels}}}}});
  }
}

}  // namespace

void RepairMetadata(Pass& pass) {
  for (const Instance* instance : pass.Instances()) {
    if (instance->gone || instance->meta.being_deleted()) continue;
    const api::Meta& meta = instance->meta;
    const spec::Labels labels =
        spec::InstanceLabels(pass.cluster, instance->component, instance->spec.group, meta.name);
    RepairClaims(pass, *instance, labels);
    const api::Pod* pod = instance->pod;
    if (pod == nullptr || (pod->meta.owner && HasLabels(pod->meta, labels))) continue;
    RepairPod(pass, *pod, labels, {std::string(instance->kind->kind), meta.name, meta.uid});
  }
  for (const api::Pod& pod : pass.seen.pods) {
    const std::string& component = pod.meta.Label(api::kComponentLabel);
    if (!pod.meta.owner && (component == spec::kTidb || component == api::kCtl))
      RepairPod(pass, pod, {}, spec::OwnerOf(pass.cluster));
  }
}

}  // namespace tikv_operator::reconcile
