#include <fmt/core.h>

#include <algorithm>

#include "operator/reconcile/steps.h"

namespace tikv_operator::reconcile {
namespace {

// For what the store is kept free of leaders; empty when it is not.
std::string WhyKeptFree(const Pass& pass, const Store& store) {
  if (store.meta.Annotation(kEvictAnnotation) == "true") return kOnRequest;
  if (pass.IsCordoned(store)) return store.pod->node;
  // It was evicted and is on its way to another node.
  const std::optional<api::Drain>& drain = store.status.drain;
  const bool under_way = drain && drain->node != kOnRequest && !pass.Settled(store);
  return under_way ? drain->node : "";
}

// Lets leaders come back to a store that nothing is wanted of any more.
void EndDrain(Pass& pass, Store* store) {
  if (pass.seen.pd->evicting.contains(store->pd->id) && !store->status.eviction) {
    pass.Do(PdCall{pdapi::StopEvicting{store->pd->id}});
    return pass.Wait(absl::Seconds(2));
  }
  store->status.drain.reset();
}

// The budget then holds a drain for longer than leaders are kept away.
bool AnotherStaysAway(const Pass& pass, const Store& store) {
  return std::ranges::any_of(pass.stores, [&](const Store& s) {
    const api::Condition* ready = api::FindCondition(s.status.conditions, "Ready");
    return &s != &store && !s.removed && !s.id.empty() && !s.ready() && ready != nullptr &&
           ready->status == "False" &&
           pass.now >= ready->last_transition + pass.cluster.spec.evict_timeout;
  });
}

void Drain(Pass& pass, Store* store, const std::string& why) {
  std::optional<api::Drain>& drain = store->status.drain;
  if (why != kOnRequest && AnotherStaysAway(pass, *store)) {
    if (drain) EndDrain(pass, store);  // It begins anew before the budget opens.
    return;
  }
  if (!drain || drain->node != why) {
    const bool other = std::any_of(pass.stores.begin(), pass.stores.end(), [&](const Store& s) {
      return &s != store && pass.IsDraining(s);
    });
    // One after the other: the last store would lead everything.
    if (other && why != kOnRequest) return pass.Wait(absl::Seconds(2));
    drain = api::Drain{why, pass.now};
    pass.Tell(*store, "MovingLeadersAway",
              why == kOnRequest ? "by request" : fmt::format("its node {} is cordoned", why));
  }
  const bool evicting = pass.seen.pd->evicting.contains(store->pd->id);
  const bool wanted = why == kOnRequest || pass.IsDraining(*store);
  if (wanted && !evicting) pass.Do(PdCall{pdapi::EvictLeaders{store->pd->id}});
  // Nobody came to empty the node: the store serves again, wherever it is.
  if (!wanted && evicting && !store->status.eviction) {
    pass.Do(PdCall{pdapi::StopEvicting{store->pd->id}});
  }
  if (wanted && store->pd->leaders > 0) pass.Wait(absl::Seconds(1));
}

// PD is without a leader for some seconds when that one ends without notice.
void MovePdLeader(Pass& pass) {
  const auto leads = [](const Member& m) { return m.pd != nullptr && m.pd->leader; };
  const auto leader = std::find_if(pass.members.begin(), pass.members.end(), leads);
  if (leader == pass.members.end() || !pass.IsCordoned(*leader)) return;
  const Member* successor = pass.Successor(*leader);
  if (successor == nullptr || pass.IsCordoned(*successor)) return;
  pass.Tell(*leader, "MovingLeadersAway",
            fmt::format("transferring PD leadership to {}", successor->meta.name));
  pass.Do(PdCall{pdapi::TransferLeader{successor->meta.name}});
}

}  // namespace

void KeepLeadersOff(Pass& pass) {
  if (!pass.seen.pd) return;
  MovePdLeader(pass);
  for (Store& store : pass.stores) {
    if (store.pd == nullptr) continue;
    if (store.leaving()) {
      store.status.drain.reset();  // It loses its leaders for good.
      continue;
    }
    pass.BeginTask();
    const std::string why = WhyKeptFree(pass, store);
    if (!why.empty()) {
      Drain(pass, &store, why);
    } else if (store.status.drain) {
      EndDrain(pass, &store);
    }
  }
}

}  // namespace tikv_operator::reconcile
