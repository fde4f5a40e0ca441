#include <algorithm>
#include <set>

#include "operator/reconcile/steps.h"
#include "operator/spec/objects.h"

namespace tikv_operator::reconcile {
namespace {

// What the TikvCluster said when its number of replicas was last taken over.  As long as it says
// the same, the group may be scaled by itself.
constexpr char kReplicasAnnotation[] = "tikv.org/cluster-replicas";

int64_t ReplicasOf(const Group* group, const api::GroupTemplate& wanted) {
  const bool taken = group != nullptr &&
                     group->meta.Annotation(kReplicasAnnotation) == std::to_string(wanted.replicas);
  return taken ? group->spec.replicas : wanted.replicas;
}

// The size that a deleted group had grown to.
int64_t CountStoresOnClaims(const Pass& pass, const std::string& group) {
  return std::ranges::count_if(pass.seen.claims, [&](const api::Claim& claim) {
    const api::Meta& meta = claim.meta;
    return meta.Label(api::kGroupLabel) == group &&
           meta.name == spec::ClaimName(meta.Label(api::kInstanceLabel)) &&
           meta.Annotation(kRetiredAnnotation).empty() && !meta.being_deleted();
  });
}

void EnsureGroup(Pass& pass, const api::GroupTemplate& wanted, api::Json object) {
  object["metadata"]["annotations"][kReplicasAnnotation] = std::to_string(wanted.replicas);
  const bool pd = object["kind"] == api::kPDGroups.kind;
  const Group* there = pass.FindGroup(object["metadata"]["name"].get<std::string>());
  const api::Template instance =
      spec::TemplateOf(pass.cluster, pd ? spec::kPd : spec::kTikv, wanted);
  pass.groups_stale |= there == nullptr || there->spec.instance != instance ||
                       there->spec.replicas != object["spec"]["replicas"];
  pass.BeginTask();
  pd ? pass.Ensure(std::move(object), pass.seen.pd_groups)
     : pass.Ensure(std::move(object), pass.seen.kv_groups);
}

void EnsureGroups(Pass& pass) {
  const api::ClusterSpec& spec = pass.cluster.spec;
  const Group* pd = pass.FindGroup(spec::PdGroupName(pass.cluster));
  EnsureGroup(pass, spec.pd, spec::PdGroupObject(pass.cluster, ReplicasOf(pd, spec.pd)));
  std::set<std::string> names;
  for (const api::StoreGroupTemplate& wanted : spec.tikv) {
    const std::string name = spec::StoreGroupName(pass.cluster, wanted.name);
    names.insert(name);
    const Group* group = pass.FindGroup(name);
    int64_t replicas = ReplicasOf(group, wanted);
    if (group == nullptr && wanted.autoscaling)
      replicas = std::max(replicas, CountStoresOnClaims(pass, name));
    EnsureGroup(pass, wanted, spec::StoreGroupObject(pass.cluster, wanted, replicas));
  }
  for (Group& group : pass.groups) {
    group.dropped = group.component == spec::kTikv && !names.contains(group.meta.name);
    const bool used = std::any_of(pass.stores.begin(), pass.stores.end(),
                                  [&](const Store& s) { return s.spec.group == group.meta.name; });
    if (!group.dropped || used || group.meta.being_deleted()) continue;
    pass.BeginTask();
    pass.Do(Delete{group.ref(), group.meta.uid});
  }
}

}  // namespace

void ExpandCluster(Pass& pass) {
  // The first spec is accepted without a preflight, since nothing runs or it runs already.
  std::string& accepted = pass.cluster.status.rollout.accepted;
  const std::optional<api::ClusterSpec> before = api::ParseSpec(accepted);
  if (before && before->tls.has_value() != pass.cluster.spec.tls.has_value()) {
    accepted = api::SerializeSpec(pass.cluster.spec);
    pass.cluster.status.rollout.previous.clear();
  } else if (!before) {
    pass.spec_refused = !CheckSpec(pass, pass.cluster).ok() || !pass.seen.tls_error.empty();
    accepted = pass.spec_refused ? "" : api::SerializeSpec(pass.cluster.spec);
  }
  const api::Json service = spec::PdService(pass.cluster);
  pass.Ensure(service, pass.seen.services);
  EnsureExternalService(pass, service, nullptr);
  if (!pass.spec_refused) EnsureGroups(pass);
  pass.DoFirst();
}

}  // namespace tikv_operator::reconcile
