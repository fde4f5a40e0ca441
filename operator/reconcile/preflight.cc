#include "operator/reconcile/preflight.h"

#include <fmt/core.h>

#include "operator/spec/objects.h"
#include "operator/spec/pod_template.h"
#include "operator/spec/pods.h"
#include "operator/spec/preflight.h"
#include "operator/spec/revision.h"

namespace tikv_operator::reconcile {
namespace {

constexpr char kPreflightStep[] = "Preflight";
constexpr absl::Duration kPreflightTime = absl::Minutes(3);
constexpr absl::Duration kPreflightRetry = absl::Minutes(5);  // A secret may be fixed meanwhile.

// One pod to try.
struct Preflight {
  std::string group;
  const Draft& draft;
  const api::Json& running;
  bool of_edit;                        // The draft is from a spec that is not yet accepted.
  const Instance* instance = nullptr;  // On whose volume; may be null.
};

// Clients lose an instance that advertises a name which does not lead to it.
void ProbeNewNames(Pass& pass, const std::string& group) {
  for (const Instance* instance : pass.Instances()) {
    const std::string& name = instance->meta.name;
    const std::string host = spec::AdvertisedHost(pass.seen.cluster, name);
    if (instance->spec.group != group || host == spec::AdvertisedHost(pass.cluster, name)) continue;
    const int port = instance->component == spec::kPd ? spec::kPdClientPort : spec::kStorePort;
    pass.Do(Probe{fmt::format("{}:{}", host, port), instance->ready()});
  }
}

void StartPreflight(Pass& pass, const std::string& name, const Preflight& preflight) {
  const Draft& draft = preflight.draft;
  std::vector<std::string> claims;
  if (preflight.instance != nullptr) {
    for (const Volume& volume : preflight.instance->volumes) claims.push_back(volume.claim_name);
  }
  api::Json pod = spec::PreflightPod(pass.cluster, name, draft.pod, claims);
  pass.BeginTask(name);
  if (preflight.of_edit) {
    pass.Do(DryRun{spec::PdService(pass.seen.cluster)});
    pass.Do(DryRun{draft.pod, spec::WithoutDefaultRequests(draft.pod)});
    ProbeNewNames(pass, preflight.group);
    pass.Ensure(draft.config_map, pass.seen.config_maps);
    if (pass.seen.cluster.spec.encryption != pass.cluster.spec.encryption)
      spec::RequirePreviousKey(&pod);
  }
  // A LimitRange may refuse small requests.
  const api::Json plain = spec::WithoutDefaultRequests(pod);
  pass.Do(
      Apply{spec::WithExtraRequestsOnly(pod, preflight.running), plain.is_null() ? pod : plain});
}

// Empty while the pod may yet pass.
std::string RefusalOf(Pass& pass, const std::string& name, const api::Pod* pod) {
  if (pod == nullptr) {
    std::string refusal = pass.TakeFailure(name).value_or(Failure()).message;
    if (refusal.find("quota") == std::string::npos) return refusal;
    return fmt::format("{}. Raise the quota, or annotate the cluster with {}=true", refusal,
                       kSkipPreflightAnnotation);
  }
  if (!pod->trouble.empty() || pass.now < pod->meta.created + kPreflightTime) return pod->trouble;
  return fmt::format("the preflight has not finished: see `kubectl describe pod {}`", name);
}

// True once it has passed.
bool RunPreflight(Pass& pass, const Preflight& preflight) {
  const std::string instance = preflight.instance == nullptr ? "" : preflight.instance->meta.name;
  const std::string name =
      fmt::format("{}-preflight-{}", preflight.group,
                  spec::HashOf(instance + preflight.draft.pod.dump()).substr(0, 8));
  pass.preflight_pods.insert(name);
  pass.preflight_configs.insert(preflight.draft.config_map["metadata"]["name"]);
  const api::Pod* pod = FindByName(pass.seen.pods, name);
  if (pod == nullptr) {
    StartPreflight(pass, name, preflight);
  } else if (!preflight.of_edit && !pod->node.empty()) {
    return true;  // All else was checked with the edit.
  } else if (pod->trouble.empty()) {
    if (pod->images_present && !pod->runs && pod->exit_code.value_or(0) == 0) return true;
  } else if ((pod->ended() || pod->exit_code) && !pod->meta.being_deleted() &&
             pass.now >= pod->meta.created + kPreflightRetry) {
    pass.BeginTask();
    pass.Do(Delete{api::RefTo(*pod), pod->meta.uid});
  }
  if (const std::string refusal = RefusalOf(pass, name, pod); refusal.empty()) {
    pass.Step(kPreflightStep, preflight.group, fmt::format("pod {} to check the change", name));
  } else {
    const bool for_its_volume = pod != nullptr && pod->unschedulable && !instance.empty();
    pass.Block(
        preflight.of_edit ? "ChangeRefused" : "RestartRefused",
        fmt::format("{}: {}",
                    for_its_volume ? instance + " could not start on its volume" : preflight.group,
                    refusal));
  }
  pass.Wait(absl::Seconds(5));
  return false;
}

// What the scheduler decides by.
api::Json SchedulingOf(const api::Json& pod) {
  api::Json out;
  if (pod.is_null()) return out;
  const api::Json& spec = pod["spec"];
  for (const char* field :
       {"nodeSelector", "nodeName", "affinity", "tolerations", "runtimeClassName", "schedulerName"})
    out.push_back(spec.value(field, api::Json()));
  for (const api::Json& container : spec["containers"])
    out.push_back(container.value("resources", api::Json()));
  return out;
}

// False if in doubt, so that the scheduler is asked.
bool NodeStillFits(const api::Node& node, const api::RawJson& pod_template) {
  const auto tolerated = [&](const std::string& taint) {
    return pod_template.text.find('"' + taint + '"') != std::string::npos;
  };
  api::Json pod = api::Json::parse(pod_template.text, nullptr, false);
  if (pod.contains("spec") && pod["spec"].is_object())
    pod["spec"].erase("topologySpreadConstraints");  // They allowed this node.
  return !node.cordoned && std::ranges::all_of(node.taints, tolerated) &&
         spec::MaySpreadTo({pod.dump()}, node.meta.labels);
}

}  // namespace

// One after the other, since only a pod that has ended is free of a quota.
bool PassesPreflight(Pass& pass, const std::string& group, const Draft& draft,
                     const api::Json& running) {
  Preflight preflight{group, draft, running, /*of_edit=*/true};
  for (const Instance* instance : pass.Instances()) {
    const bool fit = instance->spec.group == group && instance->ready() && !instance->leaving() &&
                     !pass.IsCordoned(*instance) && instance->claim != nullptr &&
                     instance->deleted_claim() == nullptr;
    if (!fit) continue;
    preflight.instance = instance;
    if (!RunPreflight(pass, preflight)) return false;
    if (SchedulingOf(draft.pod) == SchedulingOf(running)) break;
  }
  return preflight.instance != nullptr || RunPreflight(pass, preflight);
}

bool SuccessorCanBeScheduled(Pass& pass, const Instance& instance) {
  if (!instance.ready() || pass.cluster.meta.Annotation(kSkipPreflightAnnotation) == "true")
    return true;
  const api::Node* node = FindByName(pass.seen.nodes, instance.pod->node);
  // An operator that may not see nodes would need room for a pod before every restart.
  if (node == nullptr || NodeStillFits(*node, instance.group->spec.instance.pod)) return true;
  const Drafts drafts = DraftsOf(pass.cluster, pass.cluster.spec);
  const auto it = drafts.find(instance.spec.group);
  return it == drafts.end() ||
         RunPreflight(pass, {it->first, it->second, it->second.pod, /*of_edit=*/false, &instance});
}

void DeletePreflights(Pass& pass) {
  for (const api::Pod& pod : pass.seen.pods) {
    const bool stale = pod.meta.Label(api::kComponentLabel) == api::kPreflight &&
                       !pass.preflight_pods.contains(pod.meta.name) && !pod.meta.being_deleted();
    if (!stale) continue;
    pass.BeginTask();
    pass.Do(Delete{api::RefTo(pod), pod.meta.uid});
  }
}

}  // namespace tikv_operator::reconcile
