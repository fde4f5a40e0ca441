#include <fmt/core.h>

#include <algorithm>

#include "operator/reconcile/placement.h"
#include "operator/reconcile/steps.h"

namespace tikv_operator::reconcile {
namespace {

void TuneReplication(Pass& pass) {
  std::vector<std::string> labels;
  for (const api::TopologyLabel& label : pass.cluster.spec.topology) labels.push_back(label.name);
  const pdapi::Picture& pd = *pass.seen.pd;
  if (pd.max_replicas == pass.cluster.spec.max_replicas && pd.location_labels == labels) return;
  pass.Do(PdCall{pdapi::SetReplication{pass.cluster.spec.max_replicas, labels}});
}

// Without spec.gc.lifetime the setting is the user's, but for turning off what the spec turned on.
void TuneGc(Pass& pass) {
  const std::optional<absl::Duration>& wanted = pass.cluster.spec.gc.lifetime;
  std::string& managed = pass.cluster.status.gc_lifetime;
  if (!wanted && managed.empty()) return;
  const absl::Duration lifetime = wanted.value_or(absl::ZeroDuration());
  const std::optional<absl::Duration>& actual = pass.seen.pd->gc_lifetime;
  const bool applied = actual.value_or(absl::ZeroDuration()) == lifetime;
  if (managed == kGcSuspended && !applied && actual == absl::ZeroDuration()) {
    return pass.Do(Event{api::RefTo(pass.cluster), true, "GcSuspended",
                         fmt::format("the rebuilt PD has lost its GC barriers and keyspaces; bring "
                                     "them back, and then run `tikv-ctl gc lifetime {}`",
                                     absl::FormatDuration(lifetime))});
  }
  if (wanted || applied) managed = wanted ? absl::FormatDuration(*wanted) : "";
  if (applied) return;
  if (actual) return pass.Do(PdCall{pdapi::SetGcLifetime{lifetime}});
  pass.Do(
      Event{api::RefTo(pass.cluster), true, "SettingIgnored",
            "spec.gc.lifetime has no effect until PD is upgraded to a version with built-in GC"});
}

// Stores are labeled below, once PD lists them, so PD must let them register without labels.
void AdmitUnlabeledStores(Pass& pass) {
  if (!pass.seen.pd->strictly_match_label || pass.cluster.spec.topology.empty()) return;
  pass.Do(Configure{spec::PdGroupName(pass.cluster), "admit-unlabeled-stores",
                    fmt::format("{}://{}/pd/api/v1/config", spec::SchemeOf(pass.cluster),
                                spec::PdAddress(pass.cluster)),
                    R"({"replication.strictly-match-label":"false"})"});
  pass.Do(Event{api::RefTo(pass.cluster), true, "SettingOverridden",
                "replication.strictly-match-label is turned off in PD: the operator labels stores "
                "from spec.topology after they have registered"});
}

// Labels that somebody else has set stay.
void LabelStore(Pass& pass, Store* store) {
  std::vector<std::string>& managed = store->status.topology_labels;
  const auto dropped = [&pass](const std::string& name) {
    return std::ranges::count(pass.cluster.spec.topology, name, &api::TopologyLabel::name) == 0;
  };
  std::erase_if(managed, [&](const std::string& name) {
    return dropped(name) && !store->pd->labels.contains(name);
  });
  for (const std::string& name : managed) {
    if (dropped(name)) pass.Do(PdCall{pdapi::DeleteLabel{store->pd->id, name}});
  }
  std::map<std::string, std::string> labels = TopologyLabelsOf(pass, *store);
  for (const auto& [name, value] : labels) {
    if (std::ranges::count(managed, name) == 0) managed.push_back(name);
  }
  if (!std::ranges::includes(store->pd->labels, labels))
    pass.Do(PdCall{pdapi::SetLabels{store->pd->id, std::move(labels)}});
}

}  // namespace

void TunePd(Pass& pass) {
  if (!pass.seen.pd) return;
  TuneReplication(pass);
  pass.BeginTask();
  TuneGc(pass);
  pass.BeginTask();
  AdmitUnlabeledStores(pass);
  for (Store& store : pass.stores) {
    if (store.pd == nullptr || store.removed) continue;
    pass.BeginTask();
    LabelStore(pass, &store);
  }
}

}  // namespace tikv_operator::reconcile
