// States that no step can end, and that would otherwise look like progress.
#include <absl/strings/str_join.h>
#include <fmt/core.h>

#include <algorithm>

#include "operator/reconcile/health.h"
#include "operator/reconcile/placement.h"
#include "operator/reconcile/steps.h"

namespace tikv_operator::reconcile {
namespace {

// Longer than a restart takes, or than an autoscaler needs for a node.
constexpr absl::Duration kPatience = absl::Minutes(5);

// Failover has had its chance after this long.
absl::Duration FailoverPatience(const Pass& pass) {
  const absl::Duration down = pass.seen.pd ? pass.seen.pd->max_store_down : absl::Minutes(30);
  return down + pass.cluster.spec.failover.after + kPatience;
}

absl::Duration UnreadyFor(const Pass& pass, const api::Pod* pod) {
  if (pod == nullptr || pod->ready) return absl::ZeroDuration();
  return pass.now - std::max(pod->meta.created, pod->ready_since);
}

bool StaysUnready(const Pass& pass, const Instance& instance) {
  return UnreadyFor(pass, instance.pod) >= kPatience && !instance.pod->serves;
}

void ReportPdWithoutQuorum(Pass& pass) {
  if (pass.seen.pd || pass.cluster.status.cluster_id.empty() || pass.recovering_pd) return;
  std::vector<std::string> down;
  const Member* survivor = nullptr;
  int64_t unready = 0;
  for (const Member& member : pass.members) {
    if (!StaysUnready(pass, member)) continue;
    ++unready;
    const api::Node* node = FindByName(pass.seen.nodes, member.pod->node);
    if (member.pod->runs && !member.id.empty() && (node == nullptr || node->ready)) {
      survivor = &member;
    } else {
      down.push_back(member.meta.name);
    }
  }
  if (unready == 0 || 2 * unready < std::ssize(pass.members)) return;
  const std::string which = down.empty() ? "its members" : absl::StrJoin(down, ", ");
  const std::string last_resort = survivor != nullptr
                                      ? "`kubectl tikv recover-pd " + survivor->meta.name + "`"
                                      : "`kubectl tikv rebuild-pd " + pass.cluster.meta.name + "`";
  pass.Block("PdQuorumLost",
             fmt::format("PD has no quorum: bring {} back or, if that cannot be done, run {}",
                         which, last_resort));
}

// As when a cluster is created again on its kept claims, with another name for a group.
void ReportUnusedClaims(Pass& pass) {
  if (!pass.seen.pd) return;
  std::vector<std::string> unused;
  std::string group;
  for (const api::Claim& claim : pass.seen.claims) {
    const std::string& instance = claim.meta.Label(api::kInstanceLabel);
    const bool in_pd = std::ranges::any_of(pass.seen.pd->stores, [&](const pdapi::Store& store) {
      return store.address.starts_with(instance + ".") && store.state != "Tombstone";
    });
    const Group* own = pass.FindGroup(claim.meta.Label(api::kGroupLabel));
    const bool will_start =
        own != nullptr && own->replicas() > 0 && own->status.ready < own->replicas();
    if (!in_pd || will_start || FindByName(pass.stores, instance) != nullptr) continue;
    unused.push_back(claim.meta.name);
    group = claim.meta.Label(api::kGroupLabel);
  }
  if (unused.empty()) return;
  pass.Block("UnusedClaims",
             fmt::format("PD has data on {}, which no store uses: give spec.tikv a group named {} "
                         "with a store for each",
                         absl::StrJoin(unused, ", "),
                         group.substr(std::min(group.size(), pass.cluster.meta.name.size() + 1))));
}

void ReportUnschedulable(Pass& pass) {
  for (const Instance* instance : pass.Instances()) {
    if (instance->leaving() || !StaysUnready(pass, *instance) || !instance->pod->unschedulable)
      continue;
    const std::string& name = instance->meta.name;
    std::string remedy =
        instance->local_node.empty()
            ? "add a node that fits it"
            : fmt::format("make room on node {}, or run `kubectl tikv decommission {}`",
                          instance->local_node, name);
    if (NeedsThirdNode(pass, *instance))
      remedy += ", or set spec.failover.repairColocation to false to let it share one";
    return pass.Block("NoNodeFits", fmt::format("{} cannot be scheduled: {}. {}", name, remedy,
                                                instance->pod->trouble));
  }
}

// No failover replaces TiDB, a sidecar or an instance that has never joined.
void ReportFailingPods(Pass& pass) {
  std::vector<const api::Pod*> pods = TidbPods(pass);
  for (const Instance* instance : pass.Instances()) {
    if (!instance->leaving() && (instance->id.empty() || instance->hampered()))
      pods.push_back(instance->pod);
  }
  for (const api::Pod* pod : pods) {
    if (UnreadyFor(pass, pod) < kPatience || pod->trouble.empty()) continue;
    return pass.Block("PodCannotStart",
                      fmt::format("{0} does not start: correct the spec, or the cause that "
                                  "`kubectl describe pod {0}` shows. {1}",
                                  pod->meta.name, pod->trouble));
  }
}

// These report their own failures, and may take days.
bool IsOpenEnded(const Pass& pass, const api::CurrentStep& step) {
  const auto job_runs = [&](const api::Pod& pod) {
    return pod.runs && pass.job_pods.contains(pod.meta.name);
  };
  const bool is_job = step.name == "Restore" || step.name == "Follow" || step.name == "Promote" ||
                      step.name == "Recover";
  return step.name == kWaitForWindow || (is_job && std::ranges::any_of(pass.seen.pods, job_runs));
}

// Whatever else keeps the cluster from being ready, and has stopped moving.
void ReportStall(Pass& pass) {
  if (pass.cluster.spec.paused || !pass.failures.empty()) return;
  const absl::Time overdue = pass.now - FailoverPatience(pass);
  const auto stalled = [&](const std::string& what, absl::Time since) {
    pass.Block("Stalled",
               fmt::format("since {}, {}. `kubectl tikv status {}` shows each instance: bring back "
                           "those that are down, or run `kubectl tikv decommission INSTANCE`",
                           api::FormatTime(since), what, pass.cluster.meta.name));
  };
  if (const std::optional<api::CurrentStep>& step = pass.step; step && !IsOpenEnded(pass, *step)) {
    if (step->waiting_since > overdue) return;
    return stalled(fmt::format("{} has been waiting for: {}", step->target, step->waiting),
                   step->waiting_since);
  }
  const auto check = [&](const std::vector<api::Condition>& conditions, const char* type,
                         const std::string& subject) {
    const api::Condition* found = api::FindCondition(conditions, type);
    if (found == nullptr || found->status != "False" || found->last_transition > overdue) return;
    stalled(fmt::format("{} has not been {}: {}", subject, type,
                        found->message.empty() ? found->reason : found->message),
            found->last_transition);
  };
  // After a stop, the conditions are older than the pods.
  const bool starting = std::ranges::any_of(pass.members, [&](const Member& m) {
    return m.pod == nullptr ? !LostVolume(m) : m.pod->meta.created > pass.now - kPatience;
  });
  if (starting) return;
  for (const Member& m : pass.members) check(m.status.conditions, "Ready", m.meta.name);
  for (const Store& s : pass.stores) check(s.status.conditions, "Ready", s.meta.name);
  for (const api::Pod* pod : TidbPods(pass)) {
    if (const absl::Time since = pass.now - UnreadyFor(pass, pod); since <= overdue)
      stalled(pod->meta.name + " has not been Ready", since);
  }
  if (!pass.step && !IsAvailable(pass).yes)
    check(pass.cluster.status.conditions, "Available", "the cluster");
}

}  // namespace

void ReportWaits(Pass& pass) {
  if (pass.cluster.spec.stopped || pass.cluster.meta.being_deleted()) {
    if (pass.step) ReportStall(pass);
    return;
  }
  ReportPdWithoutQuorum(pass);
  ReportUnusedClaims(pass);
  ReportUnschedulable(pass);
  ReportFailingPods(pass);
  ReportStall(pass);
}

}  // namespace tikv_operator::reconcile
