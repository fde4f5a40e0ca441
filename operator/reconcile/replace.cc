#include <fmt/core.h>

#include <algorithm>

#include "operator/reconcile/steps.h"

namespace tikv_operator::reconcile {
namespace {

// After the whole cluster was stopped, everything is down until it has started.
bool HasBeenDownTooLong(const Pass& pass, absl::Time down_since) {
  for (const Member& member : pass.members) {
    const bool leads = member.pd != nullptr && member.pd->leader;
    if (leads && member.pod != nullptr) down_since = std::max(down_since, member.pod->meta.created);
  }
  return pass.now >= down_since + pass.cluster.spec.failover.after;
}

bool IsDead(const Pass& pass, const Store& store) {
  if (store.pd == nullptr || store.pd->state != "Down") return false;
  const absl::Time silent = absl::FromUnixSeconds(store.pd->last_heartbeat_s);
  return HasBeenDownTooLong(pass, silent + pass.seen.pd->max_store_down);
}

// It gets as much time as a store.
bool IsDead(const Pass& pass, const Member& member) {
  const api::Condition* ready = api::FindCondition(member.status.conditions, "Ready");
  if (member.pd == nullptr || member.healthy() || ready == nullptr || ready->status != "False")
    return false;
  absl::Time silent = ready->last_transition;
  if (member.pod != nullptr) silent = std::max(silent, member.pod->meta.created);
  return !member.id.empty() && HasBeenDownTooLong(pass, silent + pass.seen.pd->max_store_down);
}

void ReplaceDead(Pass& pass, Instance* instance, const char* reason) {
  const std::string& name = instance->meta.name;
  if (!pass.cluster.spec.failover.enabled) {
    return pass.Block("FailoverDisabled",
                      fmt::format("{0} has been down for a long time: bring it back, or run "
                                  "`kubectl tikv decommission {0}`",
                                  name));
  }
  instance->Leave(api::kDead);
  pass.Tell(*instance, reason, "it has been down for too long; replacing the instance", true);
}

void ReplaceDeadStore(Pass& pass) {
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
          fmt::format("{0} and {1} have both been down for a long time, so neither is replaced "
                      "automatically: "
                      "bring one back, or run `kubectl tikv decommission STORE` for each",
                      dead->meta.name, store.meta.name));
    }
    dead = &store;
  }
  if (dead != nullptr) ReplaceDead(pass, dead, "StoreDead");
}

// One of each component at a time, since there may be only one spare node.  `removed`: PD has let
// it go already.
void HeedDrain(Pass& pass, Instance* instance, bool removed) {
  if (instance->home == nullptr || instance->id.empty() || !pass.seen.pd || removed) return;
  const bool must_move = pass.cluster.spec.failover.move_on_drain && instance->home->cordoned;
  if (!must_move) {
    if (instance->spec.offline_reason == api::kDrained) instance->Stay();
    return;
  }
  const bool busy = std::ranges::any_of(pass.Instances(), [&](const Instance* other) {
    return other->component == instance->component && other->leaving();
  });
  if (busy) return;
  instance->Leave(api::kDrained);
  pass.Tell(
      *instance, "MovingOffNode",
      fmt::format("node {} is cordoned; moving its data to a new instance", instance->local_node));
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
  for (Member& member : pass.members) {
    HeedPd(pass, &member);
    if (member.spec.offline_reason == api::kDead && member.healthy()) member.Stay();
    if (!member.leaving() && IsDead(pass, member)) ReplaceDead(pass, &member, "MemberDead");
    HeedDrain(pass, &member, member.pd == nullptr);
  }
  for (Store& store : pass.stores) {
    HeedPd(pass, &store);
    // It came back before its data was given up.
    if (store.spec.offline_reason == api::kDead && store.up() && !store.status.removal)
      store.Stay();
    HeedDrain(pass, &store, store.removed);
  }
  ReplaceDeadStore(pass);
}

}  // namespace tikv_operator::reconcile
