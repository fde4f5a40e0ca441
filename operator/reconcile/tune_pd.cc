#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "operator/reconcile/placement.h"
#include "operator/reconcile/steps.h"

namespace tikv_operator::reconcile {
namespace {

// Removes PD's location labels that are not among those `kept`.  A value that the store's node does
// not have was set by somebody else, and stays.
void UnlabelStores(Pass& pass, const std::vector<std::string>& kept) {
  for (const Store& store : pass.stores) {
    if (store.pd == nullptr || store.removed || store.pod == nullptr) continue;
    std::set<std::string> of_node = {store.pod->node};
    if (const api::Node* node = FindByName(pass.seen.nodes, store.pod->node)) {
      for (const auto& [name, value] : node->meta.labels) of_node.insert(value);
    }
    for (const auto& [name, value] : store.pd->labels) {
      const bool dropped =
          std::ranges::count(pass.seen.pd->location_labels, name) > std::ranges::count(kept, name);
      if (dropped && of_node.contains(value))
        pass.Do(PdCall{pdapi::DeleteLabel{store.pd->id, name}});
    }
  }
}

void TuneReplication(Pass& pass) {
  std::vector<std::string> labels;
  for (const api::TopologyLabel& label : pass.cluster.spec.topology) labels.push_back(label.name);
  const pdapi::Picture& pd = *pass.seen.pd;
  if (pd.max_replicas == pass.cluster.spec.max_replicas && pd.location_labels == labels) return;
  UnlabelStores(pass, labels);  // First, since only the difference in PD shows that it is due.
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

// Where the store's machine stands, as far as the machine tells.
std::map<std::string, std::string> PlaceOf(const Pass& pass, const Store& store) {
  std::map<std::string, std::string> out;
  for (const api::TopologyLabel& label : pass.cluster.spec.topology) {
    const std::string value = DomainOf(pass, store, label.node_label);
    if (!value.empty()) out[label.name] = value;
  }
  return out;
}

}  // namespace

void TunePd(Pass& pass) {
  if (!pass.seen.pd) return;
  TuneReplication(pass);
  pass.BeginTask();
  TuneGc(pass);
  pass.BeginTask();
  AdmitUnlabeledStores(pass);
  for (const Store& store : pass.stores) {
    if (store.pd == nullptr || store.removed) continue;
    std::map<std::string, std::string> place = PlaceOf(pass, store);
    const bool known = std::all_of(place.begin(), place.end(), [&](const auto& label) {
      const auto it = store.pd->labels.find(label.first);
      return it != store.pd->labels.end() && it->second == label.second;
    });
    if (known) continue;
    pass.BeginTask();
    pass.Do(PdCall{pdapi::SetLabels{store.pd->id, std::move(place)}});
  }
}

}  // namespace tikv_operator::reconcile
