#include "operator/reconcile/drafts.h"

#include "operator/reconcile/pass.h"
#include "operator/spec/objects.h"
#include "operator/spec/pods.h"
#include "operator/spec/revision.h"
#include "operator/spec/tidb.h"

namespace tikv_operator::reconcile {
namespace {

void AddTidbDraft(const api::TikvCluster& cluster, Drafts* drafts) {
  const absl::StatusOr<api::Json> config = spec::TidbConfigMap(cluster);
  if (!config.ok()) return;
  const std::string name = spec::TidbGroupName(cluster);
  const std::string revision =
      spec::RevisionOf(cluster.spec, spec::kTidb, cluster.spec.tidb->AsTemplate(), "");
  (*drafts)[name] = {*config, spec::TidbPod(cluster, spec::InstanceName(name, 0),
                                            (*config)["metadata"]["name"], revision)};
}

}  // namespace

std::optional<Draft> DraftOf(const api::TikvCluster& cluster, std::string_view component,
                             const std::string& name, const api::GroupTemplate& wanted) {
  const api::GroupSpec group{.instance = spec::TemplateOf(cluster, component, wanted)};
  const absl::StatusOr<api::Json> config = spec::ConfigMapObject(cluster, component, name, group);
  if (!config.ok()) return std::nullopt;
  const std::string instance = spec::InstanceName(name, 0);
  spec::PodInput input{cluster,
                       group,
                       name,
                       {.name = instance},
                       (*config)["metadata"]["name"],
                       spec::RevisionOf(cluster.spec, component, group.instance, "")};
  for (const api::TopologyLabel& label : cluster.spec.topology) {
    input.spread.push_back({label.node_label});
  }
  return Draft{*config,
               component == spec::kPd ? spec::PdPod(input, {instance}, {}) : spec::StorePod(input)};
}

Drafts DraftsOf(api::TikvCluster cluster, api::ClusterSpec spec) {
  cluster.spec = std::move(spec);
  Drafts drafts;
  const auto add = [&](std::string_view component, const std::string& name,
                       const api::GroupTemplate& group) {
    if (auto draft = DraftOf(cluster, component, name, group)) drafts[name] = *std::move(draft);
  };
  add(spec::kPd, spec::PdGroupName(cluster), cluster.spec.pd);
  for (const api::StoreGroupTemplate& group : cluster.spec.tikv) {
    add(spec::kTikv, spec::StoreGroupName(cluster, group.name), group);
  }
  if (cluster.spec.tidb) AddTidbDraft(cluster, &drafts);
  return drafts;
}

std::string FingerprintOf(const api::TikvCluster& cluster, const Drafts& drafts) {
  std::string all = cluster.meta.Annotation(kRestartAnnotation);
  for (const auto& [group, draft] : drafts) all += draft.pod.dump();
  return spec::HashOf(all);
}

}  // namespace tikv_operator::reconcile
