#include <fmt/core.h>

#include <algorithm>

#include "operator/api/quantity.h"
#include "operator/reconcile/capacity.h"
#include "operator/reconcile/health.h"
#include "operator/reconcile/rules.h"
#include "operator/reconcile/steps.h"

namespace tikv_operator::reconcile {
namespace {

// Whether an instance serves, and why not.
Finding IsReady(const Instance& instance, bool serves, const std::string& state) {
  if (instance.pod == nullptr) return {false, "NoPod", ""};
  if (!instance.pod->trouble.empty()) return {false, "PodInTrouble", instance.pod->trouble};
  if (!instance.ready()) return {false, "PodNotReady", ""};
  if (!serves) return {false, "NotServing", "its state in PD is " + state};
  return {true, "Serving", ""};
}

// Whether it runs with the configuration of its group, and how it came to it.
Finding IsConfigSynced(const Instance& instance) {
  if (instance.pod == nullptr) return {false, "NoPod", ""};
  if (!instance.needs_restart.empty()) return {false, "NeedsRestart", instance.needs_restart};
  if (instance.to_take_over) return {false, "Changing", instance.to_take_over->body};
  if (!instance.config.why.empty()) return {false, "Refused", instance.config.why};
  return {true, instance.config.taken.empty() ? "FromItsStart" : "ChangedWhileRunning", ""};
}

// Whether its claim has the size and class of its group.
Finding IsVolumeSynced(const Instance& instance, const Volume& volume) {
  const api::Claim* claim = volume.claim;
  if (claim == nullptr || volume.storage == nullptr) return {false, "NoClaim", ""};
  if (claim->phase != "Bound") return {false, "NotBound", ""};
  const api::Storage wanted{WantedSize(instance, volume), volume.storage->class_name};
  if (!wanted.class_name.empty() && wanted.class_name != claim->storage_class) {
    return {false, "OtherClass",
            fmt::format("a volume cannot leave its class, {}: decommission the instance to move it",
                        claim->storage_class)};
  }
  const auto size = api::ParseQuantity(wanted.size);
  if (api::ParseQuantity(claim->requested) > size) {
    return {false, "LargerThanSpec",
            fmt::format("a volume cannot shrink from {}: decommission the instance to replace it",
                        claim->requested)};
  }
  if (api::ParseQuantity(claim->capacity) < size) {
    return {false, "Growing", fmt::format("it has {} of {}", claim->capacity, wanted.size)};
  }
  return {true, "AsWanted", ""};
}

void ReportInstance(Pass& pass, const Instance& instance, bool serves,
                    api::InstanceStatus* status) {
  if (pass.cluster.spec.stopped && instance.pod == nullptr) status->state = "Stopped";
  const auto set = [&](std::string_view type, Finding finding) {
    SetCondition(pass.now, instance.meta, type, std::move(finding), &status->conditions);
  };
  set("Ready", IsReady(instance, serves, status->state));
  set("ConfigSynced", IsConfigSynced(instance));
  Finding volume{true};
  for (const Volume& one : instance.volumes) {
    if (volume.yes) volume = IsVolumeSynced(instance, one);
  }
  const api::Condition* before = api::FindCondition(status->conditions, "VolumeSynced");
  const bool stays = volume.reason == "OtherClass" || volume.reason == "LargerThanSpec";
  if (stays && (before == nullptr || before->reason != volume.reason)) {
    pass.Announce({api::RefTo(pass.cluster), true, "VolumeNotChanged",
                   instance.meta.name + ": " + volume.message});
  }
  set("VolumeSynced", volume);
}

void ReportInstances(Pass& pass) {
  for (Member& member : pass.members) {
    const bool runs = member.pod != nullptr && (member.pod->ready || member.pod->serves);
    if (!pass.seen.pd && (!runs || pass.IsOnDeletedNode(member))) {
      member.status.leader = false;
      if (member.status.state == "Healthy") member.status.state = "Unhealthy";
    }
    // What PD said last holds while PD is away: its members are not all broken for that.
    const bool serves = pass.seen.pd ? member.healthy() : member.status.state == "Healthy";
    ReportInstance(pass, member, serves, &member.status);
  }
  for (Store& store : pass.stores) {
    if (store.status.state.empty()) store.status.state = "Pending";
    ReportInstance(pass, store, store.status.state == "Up", &store.status);
  }
}

bool IsServing(const api::InstanceStatus& status) {
  const api::Condition* ready = api::FindCondition(status.conditions, "Ready");
  return ready != nullptr && ready->status == "True";
}

template <class T>
void CountInto(const std::vector<T>& instances, Group* group) {
  api::GroupStatus& status = group->status;
  status.replicas = status.ready = status.updated = status.leaving = 0;
  for (const T& instance : instances) {
    if (instance.spec.group != group->meta.name || instance.gone) continue;
    status.leaving += instance.leaving() ? 1 : 0;
    status.replicas += instance.leaving() ? 0 : 1;
    status.ready += !instance.leaving() && IsServing(instance.status) ? 1 : 0;
    const bool updated = instance.pod != nullptr && !instance.outdated() && !instance.to_take_over;
    status.updated += !instance.leaving() && updated ? 1 : 0;
  }
}

void ReportGroups(Pass& pass) {
  for (Group& group : pass.groups) {
    const bool pd = group.component == spec::kPd;
    pd ? CountInto(pass.members, &group) : CountInto(pass.stores, &group);
    group.status.selector = fmt::format("{}={}", api::kGroupLabel, group.meta.name);
    group.status.observed_generation = group.meta.generation;
    if (!pd) continue;
    group.status.leader.clear();
    for (const Member& member : pass.members) {
      if (member.status.leader) group.status.leader = member.meta.name;
    }
  }
}

api::InstanceCounts Count(const Pass& pass, std::string_view component) {
  api::InstanceCounts out;
  for (const Group& group : pass.groups) {
    if (group.component != component) continue;
    out.ready += group.status.ready;
    out.total += group.replicas();
  }
  out.shown = fmt::format("{}/{}", out.ready, out.total);
  return out;
}

void ReportTidb(Pass& pass) {
  api::ClusterStatus& status = pass.cluster.status;
  status.tidb.reset();
  status.tidb_address.clear();
  if (!pass.cluster.spec.tidb) return;
  const int64_t ready = std::ranges::count_if(TidbPods(pass), &api::Pod::ready);
  const int64_t total = pass.cluster.spec.tidb->replicas;
  status.tidb = {ready, total, fmt::format("{}/{}", ready, total)};
  status.tidb_address = fmt::format(
      "{}:{}", spec::HostOf(pass.cluster, spec::TidbGroupName(pass.cluster)), spec::kTidbPort);
}

Finding IsBlocked(const Pass& pass) {
  if (!pass.block_reason.empty()) return {true, pass.block_reason, pass.block_message};
  if (!pass.failures.empty()) return {true, pass.failures[0].reason, pass.failures[0].message};
  for (const Instance* i : pass.Instances()) {
    if (!pass.cluster.spec.paused || i->home == nullptr || !i->home->cordoned ||
        !pass.HoldsDrains(i->component))
      continue;
    return {true, "Paused",
            fmt::format("{} cannot move off node {} until you run `kubectl tikv resume {} -n {}`",
                        i->meta.name, i->local_node, pass.cluster.meta.name, pass.cluster.meta.ns)};
  }
  return {false, "NothingToSeeTo", ""};
}

Finding IsProgressing(const Pass& pass) {
  if (pass.cluster.spec.paused) return {false, "Paused", "spec.paused is true"};
  if (!pass.step) return {false, "Done", ""};
  return {true, pass.step->name,
          fmt::format("{} is waiting for: {}", pass.step->target, pass.step->waiting)};
}

bool AllAsWanted(const Pass& pass) {
  bool all = !pass.groups.empty() && pass.seen.pd.has_value();
  for (const Group& group : pass.groups) {
    const api::GroupStatus& status = group.status;
    all = all && status.ready == group.replicas() && status.updated == status.ready &&
          status.leaving == 0;
  }
  return all;
}

// People who do not look at conditions see events.
void TellIfNew(Pass& pass, std::string_view type, const Finding& finding) {
  const api::Condition* before = api::FindCondition(pass.seen.cluster.status.conditions, type);
  const bool told = before != nullptr && before->reason == finding.reason &&
                    (before->observed_generation == pass.cluster.meta.generation ||
                     before->message == finding.message);
  if (!finding.yes || told) return;
  pass.Announce({api::RefTo(pass.cluster), true, finding.reason, finding.message});
}

void ReportPlacement(Pass& pass) {
  std::vector<api::Condition>& conditions = pass.cluster.status.conditions;
  const std::optional<Finding> met = IsPlacementMet(pass);
  if (!met) {
    std::erase_if(conditions, [](const api::Condition& c) { return c.type == kPlacementMet; });
    return;
  }
  const bool needs_attention = met->reason == "Unsupported" || met->reason == "ConflictingRules" ||
                               met->reason == "NotEnoughStores" || met->reason == "Unsatisfiable";
  TellIfNew(pass, kPlacementMet, {needs_attention, met->reason, met->message});
  SetCondition(pass.now, pass.cluster.meta, kPlacementMet, *met, &conditions);
}

void ReportCluster(Pass& pass) {
  api::ClusterStatus& status = pass.cluster.status;
  const api::Meta& meta = pass.cluster.meta;
  status.pd = Count(pass, spec::kPd);
  status.stores = Count(pass, spec::kTikv);
  status.pd_address = spec::PdAddress(pass.cluster);
  status.external_address.clear();
  if (pass.cluster.spec.external_access) {
    status.external_address =
        fmt::format("{}:{}", spec::AdvertisedHost(pass.cluster, spec::PdServiceName(pass.cluster)),
                    spec::kPdClientPort);
  }
  status.cluster_format = ClusterFormatOf(pass);
  status.current_step = pass.step;
  status.observed_generation = meta.generation;

  const Finding blocked = IsBlocked(pass);
  const Finding progressing = IsProgressing(pass);
  const Finding degraded = IsDegraded(pass);
  const Finding available = IsAvailable(pass);
  TellIfNew(pass, "Blocked", blocked);
  if (!pass.frozen) TellIfNew(pass, "Degraded", degraded);
  const Finding colocated = AreReplicasColocated(pass);
  const bool storage_done = AllAsWanted(pass) && !pass.groups_stale && !pass.spec_refused;
  // Whatever becomes of TiDB: this is what refuses a downgrade.
  if (storage_done && !pass.cluster.spec.paused) status.version = pass.cluster.spec.version;
  const bool tidb_done =
      !status.tidb || status.tidb->ready == status.tidb->total || api::IsStandby(pass.cluster);
  const bool accepted = pass.cluster.spec == pass.seen.cluster.spec;
  const bool as_wanted = storage_done && tidb_done && accepted && pass.block_reason.empty() &&
                         blocked.reason != "Paused" && !pass.step;
  Finding ready{as_wanted && available.yes, "AsWanted", ""};
  if (pass.cluster.spec.stopped) {
    const bool stopping = pass.step || std::ranges::any_of(pass.Instances(), [](const Instance* i) {
                            return i->pod != nullptr;
                          });
    ready = {false, stopping ? "Stopping" : "Stopped", "spec.stopped is true"};
  } else if (as_wanted && !available.yes) {
    ready = available;
  } else if (const Finding deleted = HasPodOnDeletedNode(pass); as_wanted && deleted.yes) {
    ready = {false, deleted.reason, deleted.message};
  } else if (!ready.yes) {
    const Finding& why = blocked.yes ? blocked : progressing;
    ready.reason = why.yes ? why.reason : "InstancesNotReady";
    ready.message = why.yes ? why.message
                            : fmt::format("{} PD members and {} stores are ready", status.pd.shown,
                                          status.stores.shown);
    if (!why.yes && status.tidb) ready.message += ", and " + status.tidb->shown + " TiDB servers";
  }
  const auto set = [&](std::string_view type, Finding finding) {
    SetCondition(pass.now, meta, type, std::move(finding), &status.conditions);
  };
  set("Ready", ready);
  set("Available", available);
  set("Progressing", progressing);
  set("Degraded", degraded);
  set("Blocked", blocked);
  set("ReplicasColocated", colocated);
}

}  // namespace

void ReportStatus(Pass& pass) {
  if (pass.IsReplicating()) {
    pass.Wait(absl::Seconds(2));
    pass.Step("Replicate", pass.cluster.meta.name, pass.MissingReplicas());
  }
  ReportInstances(pass);
  ReportGroups(pass);
  ReportTidb(pass);
  ReportWaits(pass);
  ReportCluster(pass);
  ReportPlacement(pass);
}

}  // namespace tikv_operator::reconcile
