#include "operator/reconcile/health.h"

#include <fmt/core.h>

#include <algorithm>

#include "operator/reconcile/capacity.h"
#include "operator/reconcile/placement.h"
#include "operator/reconcile/steps.h"

namespace tikv_operator::reconcile {
namespace {

// Why an instance does not run, with what a pod does not know: which disk is missing.
std::string TroubleOf(const Instance& instance) {
  const auto unbound = std::ranges::find_if(instance.volumes, [](const Volume& volume) {
    return volume.claim != nullptr && volume.claim->phase == "Pending";
  });
  if (unbound == instance.volumes.end()) return instance.pod->trouble;
  const api::Claim* claim = unbound->claim;
  return fmt::format("its volume claim {} for {} of storage class {} is not bound yet; {}",
                     claim->meta.name, claim->requested,
                     claim->storage_class.empty() ? "(default)" : claim->storage_class,
                     instance.pod->trouble);
}

bool HasLeftPd(const Pass& pass, const Instance& instance) {
  if (instance.component == spec::kTikv) return static_cast<const Store&>(instance).removed;
  return pass.seen.pd && static_cast<const Member&>(instance).pd == nullptr;
}

// Deadlines and the order of events are wrong then.
bool ClocksDiffer(const Pass& pass) {
  constexpr absl::Duration kTolerated = absl::Minutes(1);
  for (const api::Pod& pod : pass.seen.pods) {
    const absl::Time last = std::max(pod.meta.created, pod.ready_since);
    if (last > pass.seen.now + kTolerated) return true;
  }
  if (!pass.seen.pd) return false;
  for (const pdapi::Store& store : pass.seen.pd->stores) {
    // PD calls it up for what it said within the last half minute.
    const absl::Time last = absl::FromUnixSeconds(store.last_heartbeat_s);
    const bool up = store.state == "Up" && store.last_heartbeat_s > 0;
    if (up && last + kTolerated < pass.seen.pd->taken) return true;
  }
  return false;
}

// For longer than a restart takes.
bool IsDown(const Pass& pass, const Member& member) {
  constexpr absl::Duration kRestartTime = absl::Minutes(5);
  const api::Condition* ready = api::FindCondition(member.status.conditions, "Ready");
  return !member.status.id.empty() && !member.healthy() && ready->status == "False" &&
         pass.now >= ready->last_transition + kRestartTime;
}

bool PdLostQuorumWithNodes(const Pass& pass) {
  int64_t left = 0, gone = 0;
  for (const Member& member : pass.members) {
    if (member.id.empty() || HasLeftPd(pass, member)) continue;
    ++(pass.IsOnDeletedNode(member) || LostVolume(member) ? gone : left);
  }
  return gone > 0 && left <= gone;
}

}  // namespace

void SetCondition(absl::Time now, const api::Meta& meta, std::string_view type, Finding finding,
                  std::vector<api::Condition>* conditions) {
  api::Condition next;
  next.type = type;
  next.status = finding.yes ? "True" : "False";
  next.reason = std::move(finding.reason);
  next.message = std::move(finding.message);
  next.observed_generation = meta.generation;
  next.last_transition = now;
  for (api::Condition& there : *conditions) {
    if (there.type != type) continue;
    if (there.status == next.status) next.last_transition = there.last_transition;
    there = std::move(next);
    return;
  }
  conditions->push_back(std::move(next));
}

Finding HasPodOnDeletedNode(const Pass& pass) {
  for (const Instance* instance : pass.Instances()) {
    if (!pass.IsOnDeletedNode(*instance)) continue;
    return {true, "NodeDeleted",
            fmt::format("{} is on node {}, which has been deleted", instance->meta.name,
                        instance->pod->node)};
  }
  return {false, "", ""};
}

Task WithdrawReadiness(const Observed& seen) {
  const Pass pass(seen);
  const Finding deleted = HasPodOnDeletedNode(pass);
  api::ClusterStatus status = seen.cluster.status;
  const auto withdraw = [&](std::string_view type) {
    const api::Condition* before = api::FindCondition(status.conditions, type);
    if (before == nullptr || before->status != "True") return;
    SetCondition(seen.now, seen.cluster.meta, type, {false, deleted.reason, deleted.message},
                 &status.conditions);
  };
  if (deleted.yes) withdraw("Ready");
  if (deleted.yes && PdLostQuorumWithNodes(pass)) withdraw("Available");
  if (status.conditions == seen.cluster.status.conditions) return {};
  return {{PutStatus{api::RefTo(seen.cluster), seen.cluster.meta.uid, api::ToJson(status)}}};
}

Finding IsDegraded(const Pass& pass) {
  if (pass.frozen) return {true, pass.block_reason, pass.block_message};
  for (const Instance* instance : pass.Instances()) {
    if (instance->volume_doomed() && !instance->gone) {
      return {
          true, "VolumeBeingDeleted",
          fmt::format("claim {} is being deleted: keep its pod until the operator has moved its "
                      "data, or set the reclaim policy of volume {} to Retain",
                      instance->deleted_claim()->meta.name, instance->deleted_claim()->volume)};
    }
  }
  if (pass.cluster.spec.stopped) return {false, "Stopped", ""};
  if (Finding available = IsAvailable(pass);
      available.reason == "QuorumLost" || available.reason == "StoresAway") {
    available.yes = true;
    return available;
  }
  for (const Instance* instance : pass.Instances()) {
    // A server ends once PD has removed it.
    if (instance->in_trouble() && !(instance->leaving() && HasLeftPd(pass, *instance))) {
      return {true, "PodInTrouble", instance->meta.name + ": " + TroubleOf(*instance)};
    }
  }
  if (Finding deleted = HasPodOnDeletedNode(pass); deleted.yes) return deleted;
  if (!pass.seen.pd && !pass.cluster.status.cluster_id.empty()) {
    return {true, "PdUnreachable", pass.seen.pd_error};
  }
  for (const Member& member : pass.members) {
    if (pass.seen.pd && IsDown(pass, member)) {
      return {true, "MemberDown", member.meta.name + " is down"};
    }
  }
  for (const Store& store : pass.stores) {
    if (store.pd != nullptr && store.pd->state == "Down") {
      return {true, "StoreDown", store.meta.name + " is down"};
    }
  }
  if (!pass.missing_dependency.empty()) return {true, "DependencyMissing", pass.missing_dependency};
  if (Finding space = IsShortOfSpace(pass); space.yes) return space;
  for (const api::Pod* pod : TidbPods(pass)) {
    if (!pod->ready && !pod->trouble.empty()) {
      return {true, "PodInTrouble", pod->meta.name + ": " + pod->trouble};
    }
  }
  if (const std::optional<Colocation> found = FindColocation(pass);
      found && !found->movable.empty()) {
    return {true, "ReplicasColocated", found->message};
  }
  if (ClocksDiffer(pass)) {
    return {true, "ClockSkew",
            "the operator's clock differs from the cluster's by more than a minute"};
  }
  return {false, "Healthy", ""};
}

Finding IsAvailable(const Pass& pass) {
  if (pass.cluster.spec.stopped) return {false, "Stopped", "spec.stopped is true"};
  if (pass.IsRestoring()) return {false, "Restoring", "spec.bootstrap.restore has not finished"};
  if (!pass.seen.pd) return {false, "PdUnreachable", pass.seen.pd_error};
  if (pass.IsUnreadableStandby()) return {false, "StandbyNotReadable", "see status.standby"};
  int64_t up = 0, away = 0;
  for (const Store& store : pass.stores) {
    if (store.pd == nullptr || store.removed) continue;
    const bool serves = store.up() || (store.pd->state == "Offline" && store.ready());
    ++(serves && !pass.IsOnDeletedNode(store) ? up : away);
  }
  const std::optional<pdapi::RegionHealth>& health = pass.seen.pd->health;
  if (health && health->without_quorum > 0) {
    return {false, "QuorumLost",
            fmt::format("{} of {} regions have lost the majority of their replicas{}",
                        health->without_quorum, health->regions,
                        health->incomplete ? ", and others have not reported to PD" : "")};
  }
  if (up == 0) return {false, "NoStores", "no store is up"};
  // An older PD counts no regions, and a new leader only those that it has heard of.  Any PD needs
  // 20 s to notice a store that went with its node.
  const bool doubtful = !health || health->incomplete || 2 * up <= health->fewest_voters;
  if (doubtful && away > (pass.cluster.spec.max_replicas - 1) / 2) {
    return {false, "StoresAway", fmt::format("{} stores are unavailable", away)};
  }
  // Stores can be up before they reach each other, for example while DNS has their old addresses.
  // A cluster that serves stays available through a region's election or a change of PD's leader.
  const api::Condition* before =
      api::FindCondition(pass.seen.cluster.status.conditions, "Available");
  if (before == nullptr || before->status != "True") {
    if (health && health->incomplete)
      return {false, "WaitingForLeaders", "some regions have not reported to PD"};
    if (!pass.seen.pd->leader_trouble.empty())
      return {false, "WaitingForLeaders", pass.seen.pd->leader_trouble};
  }
  return {true, "Serving", ""};
}

Finding AreReplicasColocated(const Pass& pass) {
  if (const std::optional<Colocation> found = FindColocation(pass)) {
    return {true, found->component == spec::kPd ? "PdMembers" : "Stores", found->message};
  }
  if (pass.seen.pd && pass.seen.pd->health && pass.cluster.spec.max_replicas >= 3) {
    if (const auto& all = pass.seen.pd->health->colocated; !all.empty()) {
      const pdapi::ColocatedRegions& shared = all.front();
      return {true, "Regions",
              fmt::format("{} {} holds the majority of {} regions", shared.label, shared.value,
                          shared.regions)};
    }
  }
  return {false, "NoneFound", ""};
}

std::vector<const api::Pod*> TidbPods(const Pass& pass) {
  std::vector<const api::Pod*> pods;
  for (const api::Pod& pod : pass.seen.pods) {
    const bool is_tidb = pod.meta.Label(api::kComponentLabel) == spec::kTidb;
    if (is_tidb && !pod.meta.being_deleted()) pods.push_back(&pod);
  }
  return pods;
}

}  // namespace tikv_operator::reconcile
