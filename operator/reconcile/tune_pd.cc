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
