#include <fmt/core.h>

#include <algorithm>
#include <tuple>

#include "operator/reconcile/rules.h"
#include "operator/reconcile/steps.h"

namespace tikv_operator::reconcile {
namespace {

// What a store shares with others when a zone fails: the value of the widest topology label.
std::string ZoneOf(const Pass& pass, const Store& store) {
  if (store.pd == nullptr || pass.cluster.spec.topology.empty()) return "";
  const auto label = store.pd->labels.find(pass.cluster.spec.topology.front().name);
  return label == store.pd->labels.end() ? "" : label->second;
}

std::vector<Store*> Staying(Pass& pass, const Group& group) {
  std::vector<Store*> out;
  for (Store& store : pass.stores) {
    if (store.spec.group == group.meta.name && !store.leaving() && !store.removed) {
      out.push_back(&store);
    }
  }
  return out;
}

// Asks one that was to leave to stay: it still has data.
bool KeepOne(Pass& pass, const Group& group) {
  for (Store& store : pass.stores) {
    const bool may_stay = store.spec.group == group.meta.name && !store.removed &&
                          store.spec.offline_reason == api::kScaled && !store.meta.being_deleted();
    if (!may_stay) continue;
    store.Stay();
    return true;
  }
  return false;
}

void AddStores(Pass& pass, Group* group, int64_t missing) {
  // All of them, though they be more than are wanted: others may have no replica of their data.
  const std::vector<std::string> leftover = pass.Leftover(*group);
  for (const std::string& name : leftover) pass.Create(group, name);
  if (!leftover.empty()) return;
  for (; missing > 0 && KeepOne(pass, *group); --missing) {
  }
  for (; missing > 0; --missing) pass.Create(group);
}

// Of those that the placement rules can spare: one that does not work, else one from the fullest
// zone, else the newest.  It needs PD to know the zones.
Store* PickLeaving(const Pass& pass, const std::vector<Store*>& staying) {
  std::map<std::string, int> zones;
  for (const Store* store : staying) ++zones[ZoneOf(pass, *store)];
  const auto worth = [&](const Store* s) {
    return std::tuple(!WhyRulesNeed(pass, *s).empty(), s->ready() && !pass.IsOnDeletedNode(*s),
                      -zones[ZoneOf(pass, *s)], -spec::OrdinalOf(s->meta.name));
  };
  return *std::ranges::min_element(staying, {}, worth);
}

}  // namespace

void ScaleStores(Pass& pass) {
  if (pass.cluster.status.cluster_id.empty()) return;  // They would find no PD.
  bool any_leaving = std::ranges::any_of(pass.stores, &Store::leaving);
  for (Group& group : pass.groups) {
    if (group.component != spec::kTikv) continue;
    const std::vector<Store*> staying = Staying(pass, group);
    const int64_t missing = group.replicas() - static_cast<int64_t>(staying.size());
    if (missing > 0) {
      AddStores(pass, &group, missing);
    } else if (missing < 0 && pass.seen.pd) {
      // A removal waits for new stores to come up, so an unwanted new one must not wait for it.
      const auto unused = std::ranges::find_if(
          staying, [](const Store* store) { return store->id.empty() && store->pd == nullptr; });
      if (any_leaving && unused == staying.end()) continue;
      Store* store = any_leaving ? *unused : PickLeaving(pass, staying);
      store->Leave(api::kScaled);
      any_leaving = true;
    }
  }
}

}  // namespace tikv_operator::reconcile
