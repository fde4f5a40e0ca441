#include <fmt/core.h>

#include <set>

#include "lib/base/status.h"
#include "operator/reconcile/drafts.h"
#include "operator/reconcile/steps.h"
#include "operator/spec/objects.h"
#include "operator/spec/pods.h"
#include "operator/spec/preflight.h"
#include "operator/spec/revision.h"

namespace tikv_operator::reconcile {
namespace {

constexpr char kChangeRefused[] = "ChangeRefused", kPreflightStep[] = "Preflight";
constexpr absl::Duration kPreflightTime = absl::Minutes(3);
constexpr absl::Duration kPreflightRetry = absl::Minutes(5);  // A secret may be fixed meanwhile.

bool HasPods(const Pass& pass, const std::string& group) {
  const auto in_group = [&](const api::Meta& meta) {
    return meta.Label(api::kGroupLabel) == group;
  };
  return std::ranges::any_of(pass.seen.pods, in_group, &api::Pod::meta) ||
         std::ranges::any_of(pass.Instances(), in_group, &Instance::meta);
}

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

// A volume may tie the successor to a node or zone.  Empty if no instance is fit to show that.
std::string SampleClaim(const Pass& pass, const std::string& group) {
  for (const Instance* instance : pass.Instances()) {
    const bool fit = instance->spec.group == group && instance->ready() && !instance->leaving() &&
                     !pass.IsCordoned(*instance) && instance->claim != nullptr &&
                     !instance->claim->meta.being_deleted();
    if (fit) return instance->claim->meta.name;
  }
  return "";
}

void StartPreflight(Pass& pass, const std::string& name, const std::string& group,
                    const Draft& draft, const api::Json& running) {
  pass.BeginTask(name);
  pass.Do(DryRun{spec::PdService(pass.seen.cluster)});
  pass.Do(DryRun{draft.pod, spec::WithoutDefaultRequests(draft.pod)});
  ProbeNewNames(pass, group);
  pass.Ensure(draft.config_map, pass.seen.config_maps);
  api::Json pod = spec::PreflightPod(pass.cluster, name, draft.pod, SampleClaim(pass, group));
  if (pass.seen.cluster.spec.encryption != pass.cluster.spec.encryption)
    spec::RequirePreviousKey(&pod);
  // A LimitRange may refuse small requests.
  const api::Json plain = spec::WithoutDefaultRequests(pod);
  pass.Do(Apply{spec::WithExtraRequestsOnly(pod, running), plain.is_null() ? pod : plain});
}

// True once the group's draft has passed.
bool Preflight(Pass& pass, const std::string& name, const std::string& group, const Draft& draft,
               const api::Json& running) {
  pass.preflight_configs.insert(draft.config_map["metadata"]["name"]);
  const api::Pod* pod = FindByName(pass.seen.pods, name);
  std::string refusal;
  if (pod == nullptr) {
    StartPreflight(pass, name, group, draft, running);
    if (const std::optional<Failure> failure = pass.TakeFailure(name)) refusal = failure->message;
    if (refusal.find("quota") != std::string::npos) {
      refusal += fmt::format(". Raise the quota, or annotate the cluster with {}=true",
                             kSkipPreflightAnnotation);
    }
  } else if (!pod->trouble.empty()) {
    refusal = pod->trouble;
    const bool final = pod->ended() || pod->exit_code.has_value();
    if (final && !pod->meta.being_deleted() && pass.now >= pod->meta.created + kPreflightRetry) {
      pass.BeginTask();
      pass.Do(Delete{api::RefTo(*pod), pod->meta.uid});
    }
  } else if (pod->images_present && !pod->runs && pod->exit_code.value_or(0) == 0) {
    return true;
  } else if (pass.now >= pod->meta.created + kPreflightTime) {
    refusal = fmt::format("the preflight has not finished: see `kubectl describe pod {}`", name);
  }
  if (refusal.empty()) {
    pass.Step(kPreflightStep, group, fmt::format("pod {} to check the change", name));
  } else {
    pass.Block(kChangeRefused, fmt::format("{}: {}", group, refusal));
  }
  pass.Wait(absl::Seconds(5));
  return false;
}

// True if the user's spec may take the place of the accepted one.  `pods` gets the names of the
// preflight pods that are still needed.
bool PassesPreflights(Pass& pass, std::set<std::string>* pods) {
  const api::Rollout& rollout = pass.cluster.status.rollout;
  const Drafts wanted = DraftsOf(pass.cluster, pass.seen.cluster.spec);
  if (FingerprintOf(pass.cluster, wanted) == rollout.failed) {
    pass.Block("ChangeRolledBack", rollout.why);
    return false;
  }
  if (pass.cluster.meta.Annotation(kSkipPreflightAnnotation) == "true") return true;
  Drafts accepted = DraftsOf(pass.cluster, pass.cluster.spec), previous;
  if (auto spec = api::ParseSpec(rollout.previous)) previous = DraftsOf(pass.cluster, *spec);
  bool passed = true;
  for (const auto& [group, draft] : wanted) {
    // A group without pods has nothing to lose.  Going back must work even where a pod cannot.
    const bool known = draft.pod == accepted[group].pod || draft.pod == previous[group].pod;
    if (known || !HasPods(pass, group)) continue;
    const std::string name =
        fmt::format("{}-preflight-{}", group, spec::HashOf(draft.pod.dump()).substr(0, 8));
    pods->insert(name);
    passed &= Preflight(pass, name, group, draft, accepted[group].pod);
  }
  return passed;
}

// It takes effect in the next pass.
void Accept(Pass& pass) {
  api::Rollout& rollout = pass.cluster.status.rollout;
  // Of two changes in a row, the first has not proved itself either.
  if (rollout.previous.empty()) rollout.previous = rollout.accepted;
  rollout.accepted = api::SerializeSpec(pass.seen.cluster.spec);
  pass.groups_stale = true;
}

void DeletePreflights(Pass& pass, const std::set<std::string>& needed) {
  for (const api::Pod& pod : pass.seen.pods) {
    const bool stale = pod.meta.Label(api::kComponentLabel) == api::kPreflight &&
                       !needed.contains(pod.meta.name) && !pod.meta.being_deleted();
    if (!stale) continue;
    pass.BeginTask();
    pass.Do(Delete{api::RefTo(pod), pod.meta.uid});
  }
}

}  // namespace

void AcceptSpec(Pass& pass) {
  const bool changed = pass.cluster.spec != pass.seen.cluster.spec;
  const absl::Status valid = CheckSpec(pass, pass.seen.cluster);
  std::set<std::string> preflights;
  if (!valid.ok()) {
    pass.Block("ConfigurationInvalid", std::string(tikv::Message(valid)));
  } else if (!pass.seen.tls_error.empty()) {
    pass.Block("CertificatesMissing", pass.seen.tls_error);
  } else if (!changed || pass.cluster.status.cluster_id.empty() ||
             PassesPreflights(pass, &preflights)) {
    if (changed) Accept(pass);
    pass.cluster.status.rollout.failed.clear();
    pass.cluster.status.rollout.why.clear();
  }
  DeletePreflights(pass, preflights);
}

}  // namespace tikv_operator::reconcile
