#include <absl/strings/str_join.h>
#include <fmt/core.h>

#include <algorithm>

#include "operator/reconcile/rules.h"
#include "operator/reconcile/steps.h"

namespace tikv_operator::reconcile {
namespace {

void ReplaceForLostVolume(Pass& pass, Instance* instance) {
  instance->Leave(api::kDataLost);
  const std::string with = instance->node_gone() ? " with node " + instance->local_node : "";
  pass.Tell(*instance, api::kDataLost, "its volume is lost" + with + "; replacing the instance",
            true);
}

void ReplaceForDoomedVolume(Pass& pass, Instance* instance) {
  instance->Leave(api::kVolumeDeleted);
  pass.Tell(*instance, api::kVolumeDeleted,
            "its claim is being deleted; moving its data to a new instance", true);
}

// A server that is ready has found its IDs on the volume.
bool ServesFromItsClaim(const Instance& instance) {
  return instance.ready() && instance.claim != nullptr && instance.deleted_claim() == nullptr &&
         !LostVolume(instance);
}

void CheckIdentity(Pass& pass, Instance* instance) {
  if (instance->volume_foreign()) {
    pass.Block("WrongVolume", fmt::format("{}: {}", instance->meta.name, instance->pod->trouble));
  }
  if (!ServesFromItsClaim(*instance) || instance->claim_uid == instance->claim->meta.uid) return;
  instance->claim_uid = instance->claim->meta.uid;
  pass.Tell(*instance, "VolumeRestored", "it runs on a new claim that holds its data");
}

void CheckMember(Pass& pass, Member* member) {
  // One that is leaving still counts towards the quorum.
  if (member->leaving() && (pass.seen.pd || member->spec.offline_reason == api::kSuperseded))
    return;
  if (member->volume_doomed()) {
    // One at a time: PD takes only so many members.
    if (std::ranges::none_of(pass.members, &Member::leaving)) ReplaceForDoomedVolume(pass, member);
    return;
  }
  if (!LostVolume(*member)) return;
  if (pass.cluster.status.cluster_id.empty()) {
    member->claim_uid.clear();  // There was nothing on it yet.
    return;
  }
  const bool others = std::ranges::any_of(
      pass.members, [&](const Member& m) { return &m != member && m.healthy(); });
  if (others) return ReplaceForLostVolume(pass, member);
  // The service may still lead to the lost member.  That is no reason to advise a recovery.
  if (2 * std::ranges::count_if(pass.members, &Member::ready) > std::ssize(pass.members)) return;
  // An empty PD would begin another cluster, to which none of the data belongs.
  const bool all_lost = std::ranges::all_of(
      pass.members, [](const Member& m) { return m.id.empty() || LostVolume(m); });
  const auto survivor = std::ranges::find_if(pass.members, [&](const Member& m) {
    return !m.id.empty() && !LostVolume(m) && !pass.IsOnDeletedNode(m) && m.pod != nullptr &&
           m.pod->runs;
  });
  const std::string recover = survivor == pass.members.end()
                                  ? "`kubectl tikv recover-pd` on a member that has its data"
                                  : "`kubectl tikv recover-pd " + survivor->meta.name + "`";
  pass.Block(
      "PdDataLost",
      fmt::format("the volume of {} is lost and PD has no quorum: restore the volume, or run {}",
                  member->meta.name,
                  all_lost ? fmt::format("`kubectl tikv rebuild-pd {}`", pass.cluster.meta.name)
                           : recover));
}

void CheckStore(Pass& pass, Store* store) {
  if (store->spec.offline_reason == api::kDataLost && !store->removed) {
    if (ServesFromItsClaim(*store)) store->Stay();
  } else if (!store->leaving() && LostVolume(*store)) {
    ReplaceForLostVolume(pass, store);
  } else if (!store->leaving() && store->volume_doomed()) {
    ReplaceForDoomedVolume(pass, store);
  }
}

// For longer than restarts take.
bool QuorumStaysLost(const Pass& pass) {
  const api::Condition* degraded = api::FindCondition(pass.cluster.status.conditions, "Degraded");
  return degraded != nullptr && degraded->reason == "QuorumLost" &&
         pass.now >= degraded->last_transition + absl::Minutes(5);
}

// Regions without a quorum cannot move, so replacing the stores would never finish.
void ReportLostQuorum(Pass& pass) {
  if (!pass.seen.pd) return;
  const std::optional<pdapi::RegionHealth>& health = pass.seen.pd->health;
  if (health && health->without_quorum == 0) return;
  std::vector<std::string> lost, away;
  for (const Store& store : pass.stores) {
    if ((store.removed && !store.awaits_recovery) || store.id.empty()) continue;
    if (LostVolume(store)) lost.push_back(store.meta.name);
    if (LostVolume(store) || (!store.up() && !store.ready())) away.push_back(store.meta.name);
  }
  const auto command = [](const std::vector<std::string>& stores) {
    return fmt::format("`kubectl tikv recover-quorum {} --dry-run`", absl::StrJoin(stores, " "));
  };
  if (std::ssize(lost) > (WantedVoters(pass).fewest - 1) / 2) {
    pass.Block("DataLost",
               fmt::format("regions have lost their quorum with the volumes of {}: restore the "
                           "claims of these stores from copies, or start with {}",
                           absl::StrJoin(lost, ", "), command(lost)));
  } else if (!away.empty() && QuorumStaysLost(pass)) {
    pass.Block("QuorumLost", fmt::format("regions have no quorum without {}: bring these stores "
                                         "back or, if they are gone for good, start with {}",
                                         absl::StrJoin(away, ", "), command(away)));
  }
}

}  // namespace

bool LostVolume(const Instance& instance) {
  if (instance.claim_uid.empty()) return false;  // It had none yet.
  if (instance.node_gone()) return true;
  bool missing = false;
  for (const Volume& volume : instance.volumes) {
    missing |= volume.claim == nullptr;
    if (volume.claim != nullptr && volume.claim->phase == "Lost") return true;
  }
  if (instance.pod != nullptr) {
    // Older images cannot say that a volume is empty.  They only keep crashing.
    const bool crashes_on_new_claim =
        instance.claim != nullptr && instance.claim->meta.uid != instance.claim_uid &&
        instance.pod->restarts >= 3 && instance.pod->exit_code && !instance.volume_foreign();
    return instance.volume_empty() || crashes_on_new_claim;
  }
  return missing || instance.deleted_claim() != nullptr;
}

void ReplaceLostVolumes(Pass& pass) {
  if (pass.groups_stale && !pass.cluster.status.rollout.failed.empty()) return;  // Rolling back.
  for (Instance* instance : pass.Instances()) CheckIdentity(pass, instance);
  for (Member& member : pass.members) CheckMember(pass, &member);
  for (Store& store : pass.stores) CheckStore(pass, &store);
  ReportLostQuorum(pass);
}

}  // namespace tikv_operator::reconcile
