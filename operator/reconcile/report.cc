#include <fmt/core.h>

#include <algorithm>

#include "operator/reconcile/steps.h"

namespace tikv_operator::reconcile {
namespace {

// What a condition says, without its bookkeeping.
struct Finding {
  bool yes = false;
  std::string reason, message;
};

void SetCondition(const Pass& pass, const api::Meta& meta, std::string_view type, Finding finding,
                  std::vector<api::Condition>* conditions) {
  api::Condition next;
  next.type = type;
  next.status = finding.yes ? "True" : "False";
  next.reason = std::move(finding.reason);
  next.message = std::move(finding.message);
  next.observed_generation = meta.generation;
  next.last_transition = pass.now;
  for (api::Condition& there : *conditions) {
    if (there.type != type) continue;
    if (there.status == next.status) next.last_transition = there.last_transition;
    there = std::move(next);
    return;
  }
  conditions->push_back(std::move(next));
}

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

void ReportInstances(Pass& pass) {
  for (Member& member : pass.members) {
    // What PD said last holds while PD is away: its members are not all broken for that.
    const bool serves = pass.seen.pd ? member.healthy() : member.status.state == "Healthy";
    SetCondition(pass, member.meta, "Ready", IsReady(member, serves, member.status.state),
                 &member.status.conditions);
    SetCondition(pass, member.meta, "ConfigSynced", IsConfigSynced(member),
                 &member.status.conditions);
  }
  for (Store& store : pass.stores) {
    if (store.status.state.empty()) store.status.state = "Pending";
    SetCondition(pass, store.meta, "Ready",
                 IsReady(store, store.status.state == "Up", store.status.state),
                 &store.status.conditions);
    SetCondition(pass, store.meta, "ConfigSynced", IsConfigSynced(store), &store.status.conditions);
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
    if (!pd || !pass.seen.pd) continue;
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

std::vector<const api::Pod*> TidbPods(const Pass& pass) {
  std::vector<const api::Pod*> pods;
  for (const api::Pod& pod : pass.seen.pods) {
    const bool is_tidb = pod.meta.Label(api::kComponentLabel) == spec::kTidb;
    if (is_tidb && !pod.meta.being_deleted()) pods.push_back(&pod);
  }
  return pods;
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

// Why an instance does not run, with what a pod does not know: which disk is missing.
std::string TroubleOf(const Instance& instance) {
  const api::Claim* claim = instance.claim;
  if (claim == nullptr || claim->phase != "Pending") return instance.pod->trouble;
  return fmt::format("its volume claim {} for {} of storage class {} is not bound yet; {}",
                     claim->meta.name, claim->requested,
                     claim->storage_class.empty() ? "(default)" : claim->storage_class,
                     instance.pod->trouble);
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

// What is amiss by itself, not by what the operator is doing.
Finding IsDegraded(Pass& pass) {
  for (const Instance* instance : pass.Instances()) {
    if (instance->in_trouble()) {
      return {true, "PodInTrouble", instance->meta.name + ": " + TroubleOf(*instance)};
    }
  }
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
  for (const api::Pod* pod : TidbPods(pass)) {
    if (!pod->ready && !pod->trouble.empty()) {
      return {true, "PodInTrouble", pod->meta.name + ": " + pod->trouble};
    }
  }
  if (ClocksDiffer(pass)) {
    return {true, "ClockSkew",
            "the operator's clock differs from the cluster's by more than a minute"};
  }
  return {false, "Healthy", ""};
}

// Every piece of data has a majority of its replicas up.
Finding IsAvailable(const Pass& pass) {
  if (!pass.seen.pd) return {false, "PdUnreachable", pass.seen.pd_error};
  int64_t up = 0, away = 0;
  for (const Store& store : pass.stores) {
    if (store.pd == nullptr || store.removed) continue;
    const bool serves = store.up() || (store.pd->state == "Offline" && store.ready());
    ++(serves ? up : away);
  }
  if (up == 0) return {false, "NoStores", "no store is up"};
  const int64_t tolerated = (pass.cluster.spec.max_replicas - 1) / 2;
  if (away > tolerated) {
    return {false, "StoresAway", fmt::format("{} stores are unavailable", away)};
  }
  return {true, "Serving", ""};
}

Finding IsBlocked(const Pass& pass) {
  if (!pass.block_reason.empty()) return {true, pass.block_reason, pass.block_message};
  if (!pass.seen.failure.empty()) return {true, "ActionFailed", pass.seen.failure};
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
  if (!finding.yes || (before != nullptr && before->reason == finding.reason)) return;
  pass.Announce({api::RefTo(pass.cluster), true, finding.reason, finding.message});
}

void ReportCluster(Pass& pass) {
  api::ClusterStatus& status = pass.cluster.status;
  const api::Meta& meta = pass.cluster.meta;
  status.pd = Count(pass, spec::kPd);
  status.stores = Count(pass, spec::kTikv);
  status.pd_address = spec::PdAddress(pass.cluster);
  status.current_step = pass.step;
  status.observed_generation = meta.generation;

  const Finding blocked = IsBlocked(pass);
  const Finding progressing = IsProgressing(pass);
  const Finding degraded = IsDegraded(pass);
  TellIfNew(pass, "Blocked", blocked);
  TellIfNew(pass, "Degraded", degraded);
  // What this pass makes of a changed spec shows in the next: until then nothing says it is done.
  const bool is_news = pass.seen.cluster.status.observed_generation != meta.generation;
  const bool storage_done = AllAsWanted(pass) && pass.block_reason.empty() && !is_news;
  // Whatever becomes of TiDB: this is what refuses a downgrade.
  if (storage_done) status.version = pass.cluster.spec.version;
  const bool tidb_done = !status.tidb || status.tidb->ready == status.tidb->total;
  Finding ready{storage_done && tidb_done && !pass.step, "AsWanted", ""};
  if (!ready.yes) {
    const Finding& why = blocked.yes ? blocked : progressing;
    ready.reason = why.yes ? why.reason : "InstancesNotReady";
    ready.message = why.yes ? why.message
                            : fmt::format("{} PD members and {} stores are ready", status.pd.shown,
                                          status.stores.shown);
    if (!why.yes && status.tidb) ready.message += ", and " + status.tidb->shown + " TiDB servers";
  }
  const auto set = [&](std::string_view type, Finding finding) {
    SetCondition(pass, meta, type, std::move(finding), &status.conditions);
  };
  set("Ready", ready);
  set("Available", IsAvailable(pass));
  set("Progressing", progressing);
  set("Degraded", degraded);
  set("Blocked", blocked);
}

}  // namespace

void ReportStatus(Pass& pass) {
  ReportInstances(pass);
  ReportGroups(pass);
  ReportTidb(pass);
  ReportCluster(pass);
}

}  // namespace tikv_operator::reconcile
