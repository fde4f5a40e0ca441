#include "operator/reconcile/steps.h"
#include "operator/spec/objects.h"
#include "operator/spec/pods.h"
#include "operator/spec/revision.h"
#include "operator/spec/user_metadata.h"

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

void RelabelClaims(Pass& pass, const Instance& instance) {
  for (const Volume& volume : instance.volumes) {
    if (volume.claim == nullptr || volume.claim->meta.being_deleted()) continue;
    const std::optional<api::Json> patch = spec::UserMetadataPatch(
        volume.claim->meta, pass.cluster.spec.claims.value_or(api::UserMetadata()));
    if (!patch) continue;
    pass.BeginTask();
    pass.Do(Patch{api::RefTo(*volume.claim), volume.claim->meta.uid, {{"metadata", *patch}}});
  }
}

// Also records both revisions on the pods of earlier releases.
void RelabelPod(Pass& pass, const Instance& instance) {
  if (!instance.has_current_pod() || !instance.group->refusal.empty()) return;
  const api::Meta& meta = instance.pod->meta;
  if (meta.being_deleted() ||
      (meta.Annotation(spec::kRevisionAnnotation) == instance.revision &&
       meta.Annotation(spec::kUnlabeledRevisionAnnotation) == instance.unlabeled_revision)) {
    return;
  }
  const api::UserMetadata wanted = spec::LabelsOfTemplate(instance.group->spec.instance.pod);
  api::Json patch = spec::UserMetadataPatch(meta, wanted).value_or(api::Json());
  patch["annotations"][spec::kRevisionAnnotation] = instance.revision;
  patch["annotations"][spec::kUnlabeledRevisionAnnotation] = instance.unlabeled_revision;
  pass.BeginTask();
  pass.Do(Patch{api::RefTo(*instance.pod), meta.uid, {{"metadata", std::move(patch)}}});
}

}  // namespace

void RepairMetadata(Pass& pass) {
  for (const Instance* instance : pass.Instances()) {
    if (instance->gone || instance->meta.being_deleted()) continue;
    const api::Meta& meta = instance->meta;
    const spec::Labels labels =
        spec::InstanceLabels(pass.cluster, instance->component, instance->spec.group, meta.name);
    RepairClaims(pass, *instance, labels);
    if (!pass.frozen) {
      RelabelClaims(pass, *instance);
      RelabelPod(pass, *instance);
    }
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
