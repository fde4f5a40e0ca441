#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "lib/base/status.h"
#include "lib/base/version.h"
#include "operator/reconcile/steps.h"
#include "operator/spec/objects.h"

namespace tikv_operator::reconcile {
namespace {

// What the TikvCluster said when its number of replicas was last taken over.  As long as it says
// the same, the group may be scaled by itself.
constexpr char kReplicasAnnotation[] = "tikv.org/cluster-replicas";

// Pods are named <cluster>-<group>-<number>, which must fit a DNS label.
constexpr size_t kMaxGroupName = 52;

absl::Status CheckGroup(const Pass& pass, std::string_view component, const std::string& name,
                        const api::GroupTemplate& group) {
  if (name.size() > kMaxGroupName) {
    return tikv::InvalidArgument("{} is longer than {} characters", name, kMaxGroupName);
  }
  if (group.replicas < 0) return tikv::InvalidArgument("{}: replicas must not be negative", name);
  api::GroupSpec spec;
  spec.instance = group.instance;
  RETURN_IF_ERROR(spec::ConfigMapObject(pass.cluster, component, name, spec).status());
  return pass.CheckTemplate(name, group.instance);
}

// Programs understand the data and the messages of the minor version before theirs.  Until all
// instances have been upgraded that can be taken back.
absl::Status CheckUpgrade(const std::string& from, const std::string& to) {
  const auto old = tikv::Version::Parse(from), wanted = tikv::Version::Parse(to);
  if (!old.ok() || !wanted.ok()) return absl::OkStatus();
  if (!wanted->CompatibleWith(*old)) {
    return tikv::InvalidArgument(
        "cannot downgrade to version {}, which may not read the data written by {}: choose that "
        "version or a later one",
        to, from);
  }
  const uint64_t steps =
      wanted->major == old->major ? wanted->minor - old->minor : wanted->major - old->major;
  if (steps <= 1) return absl::OkStatus();
  return tikv::InvalidArgument(
      "cannot upgrade from version {} to {} in one step: upgrade to the versions in between first",
      from, to);
}

absl::Status Check(const Pass& pass) {
  const api::ClusterSpec& spec = pass.cluster.spec;
  if (spec.version.empty()) return tikv::InvalidArgument("spec.version is missing");
  RETURN_IF_ERROR(CheckUpgrade(pass.cluster.status.version, spec.version));
  if (spec.pd.replicas < 1) return tikv::InvalidArgument("PD needs at least one member");
  RETURN_IF_ERROR(CheckPdReplicas(spec.pd.replicas));
  if (spec.max_replicas < 1) return tikv::InvalidArgument("spec.maxReplicas must be at least 1");
  RETURN_IF_ERROR(CheckGroup(pass, spec::kPd, spec::PdGroupName(pass.cluster), spec.pd));
  std::set<std::string> names;
  for (const api::StoreGroupTemplate& group : spec.tikv) {
    if (group.name == spec::kPd || !names.insert(group.name).second) {
      return tikv::InvalidArgument("spec.tikv: the name {} is taken", group.name);
    }
    const std::string name = spec::StoreGroupName(pass.cluster, group.name);
    RETURN_IF_ERROR(CheckGroup(pass, spec::kTikv, name, group));
  }
  return CheckTidb(pass);
}

int64_t ReplicasOf(const Group* group, const api::GroupTemplate& wanted) {
  const bool taken = group != nullptr &&
                     group->meta.Annotation(kReplicasAnnotation) == std::to_string(wanted.replicas);
  return taken ? group->spec.replicas : wanted.replicas;
}

void EnsureGroup(Pass& pass, const api::GroupTemplate& wanted, api::Json object) {
  object["metadata"]["annotations"][kReplicasAnnotation] = std::to_string(wanted.replicas);
  object["kind"] == api::kPDGroups.kind ? pass.Ensure(std::move(object), pass.seen.pd_groups)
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
    const int64_t replicas = ReplicasOf(pass.FindGroup(name), wanted);
    EnsureGroup(pass, wanted, spec::StoreGroupObject(pass.cluster, wanted, replicas));
  }
  for (Group& group : pass.groups) {
    group.dropped = group.component == spec::kTikv && !names.contains(group.meta.name);
    const bool used = std::any_of(pass.stores.begin(), pass.stores.end(),
                                  [&](const Store& s) { return s.spec.group == group.meta.name; });
    if (!group.dropped || used || group.meta.being_deleted()) continue;
    pass.Do(
        Delete{{std::string(group.kind->kind), group.meta.ns, group.meta.name}, group.meta.uid});
  }
}

}  // namespace

void ExpandCluster(Pass& pass) {
  pass.Ensure(spec::PdService(pass.cluster), pass.seen.services);
  if (const absl::Status status = Check(pass); !status.ok()) {
    pass.Block("ConfigurationInvalid", std::string(tikv::Message(status)));
  } else if (!pass.seen.tls_error.empty()) {
    pass.Block("CertificatesMissing", pass.seen.tls_error);
  } else {
    EnsureGroups(pass);
  }
  pass.spec_refused = !pass.block_reason.empty();
  pass.DoFirst();
}

}  // namespace tikv_operator::reconcile
