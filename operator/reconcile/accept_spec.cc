#include "lib/base/status.h"
#include "operator/reconcile/preflight.h"
#include "operator/reconcile/steps.h"

namespace tikv_operator::reconcile {
namespace {

bool HasPods(const Pass& pass, const std::string& group) {
  const auto in_group = [&](const api::Meta& meta) {
    return meta.Label(api::kGroupLabel) == group;
  };
  return std::ranges::any_of(pass.seen.pods, in_group, &api::Pod::meta) ||
         std::ranges::any_of(pass.Instances(), in_group, &Instance::meta);
}

// True if the user's spec may take the place of the accepted one.
bool PassesPreflights(Pass& pass) {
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
    passed &= PassesPreflight(pass, group, draft, accepted[group].pod);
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

}  // namespace

void AcceptSpec(Pass& pass) {
  const bool changed = pass.cluster.spec != pass.seen.cluster.spec;
  const absl::Status valid = CheckSpec(pass, pass.seen.cluster);

  if (!valid.ok()) {
    pass.Block("ConfigurationInvalid", std::string(tikv::Message(valid)));
  } else if (!pass.seen.tls_error.empty()) {
    pass.Block("CertificatesMissing", pass.seen.tls_error);
  } else if (!changed || pass.cluster.status.cluster_id.empty() || PassesPreflights(pass)) {
    if (changed) Accept(pass);
    pass.cluster.status.rollout.failed.clear();
    pass.cluster.status.rollout.why.clear();
  }
}

}  // namespace tikv_operator::reconcile
