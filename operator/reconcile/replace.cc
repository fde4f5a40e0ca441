#include <fmt/core.h>

#include <algorithm>

#include "operator/reconcile/steps.h"

namespace tikv_operator::reconcile {
namespace {

bool IsDead(const Pass& pass, const Store& store) {
  if (store.pd == nullptr || store.pd->state != "Down") return false;
  absl::Time down =
      absl::FromUnixSeconds(store.pd->last_heartbeat_s) + pass.seen.pd->max_store_down;
  // After the whole cluster was stopped, PD calls every store down until it has started.
  for (const Member& member : pass.members) {
    const bool leads = member.pd != nullptr && member.pd->leader;
    if (leads && member.pod != nullptr) down = std::max(down, member.pod->meta.created);
  }
  return pass.now >= down + pass.cluster.spec.failover.after;
}

void ReplaceDeadStore(Pass& pass) {
  if (!pass.cluster.spec.failover.enabled || !pass.seen.pd) return;
  Store* dead = nullptr;
  for (Store& store : pass.stores) {
    if (store.removed) continue;
    // Two at a time are no dead machines but a greater trouble, which moving data would only add
    // to.
    if (store.spec.offline_reason == api::kDead) return;
    if (!IsDead(pass, store) || store.leaving()) continue;
    if (dead != nullptr) {
      return pass.Block(
          "SeveralStoresDown",
          fmt::format(
              "{} and {} have both been down for a long time, so neither is replaced automatically",
              dead->meta.name, store.meta.name));
    }
    dead = &store;
  }
  if (dead == nullptr) return;
  dead->Leave(api::kDead);
  pass.Tell(*dead, "StoreDead", "it has been down for too long; replacing the store", true);
}

void HeedAnnotation(Instance* instance) {
  const bool asked = instance->meta.Annotation(kLeaveAnnotation) == "true";
  if (asked && !instance->spec.offline) {
    instance->Leave(api::kRequested);
  } else if (!asked && instance->spec.offline_reason == api::kRequested) {
    instance->Stay();
  }
}

// People may remove a member at PD, too, as when its machine is gone.  One at a time, and not for
// what PD says while the member comes up.
void HeedPd(Pass& pass, Member* member) {
  constexpr absl::Duration kCertain = absl::Minutes(1);
  if (member->spec.offline_reason == api::kAtPd && member->pd != nullptr) member->Stay();
  const bool joined = !member->status.id.empty();
  const api::Pod* pod = member->pod;
  const bool away = pod != nullptr && !pod->ready &&
                    pass.now >= std::max(pod->meta.created, pod->ready_since) + kCertain;
  if (!pass.seen.pd || !joined || member->pd != nullptr || !away) return;
  if (std::ranges::any_of(pass.members, &Member::leaving)) return;
  member->Leave(api::kAtPd);
  pass.Tell(*member, "RemovedAtPd", "it was removed from PD; replacing the member", true);
}

// People may remove a store at PD, too, or take that back.
void HeedPd(Pass& pass, Store* store) {
  const bool removing =
      store->pd != nullptr && (store->pd->state == "Offline" || store->pd->state == "Tombstone");
  if (store->spec.offline_reason == api::kAtPd && store->up()) {
    store->Stay();
    store->status.removal.reset();
  }
  if (!removing || store->leaving() || store->status.removal) return;
  store->Leave(api::kAtPd);
  store->status.removal.emplace().since = pass.now;
}

}  // namespace

void ReplaceLost(Pass& pass) {
  for (Instance* instance : pass.Instances()) HeedAnnotation(instance);
  for (Member& member : pass.members) HeedPd(pass, &member);
  for (Store& store : pass.stores) {
    HeedPd(pass, &store);
    // It came back before its data was given up.
    if (store.spec.offline_reason == api::kDead && store.up() && !store.status.removal)
      store.Stay();
  }
  ReplaceDeadStore(pass);
}

}  // namespace tikv_operator::reconcile
