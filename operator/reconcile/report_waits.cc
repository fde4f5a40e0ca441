// States that no step can end, and that would otherwise look like progress.
#include <absl/strings/str_join.h>
#include <fmt/core.h>

#include <algorithm>

#include "operator/reconcile/steps.h"

namespace tikv_operator::reconcile {
namespace {

// Longer than a restart takes, or than an autoscaler needs for a node.
constexpr absl::Duration kPatience = absl::Minutes(5);

bool StaysUnready(const Pass& pass, const Instance& instance) {
  const api::Pod* pod = instance.pod;
  return pod != nullptr && !pod->ready && !pod->serves &&
         pass.now >= std::max(pod->meta.created, pod->ready_since) + kPatience;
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
    const std::string remedy =
        instance->local_node.empty()
            ? "add a node that fits it"
            : fmt::format("make room on node {}, or run `kubectl tikv decommission {}`",
                          instance->local_node, name);
    return pass.Block("NoNodeFits", fmt::format("{} cannot be scheduled: {}. {}", name, remedy,
                                                instance->pod->trouble));
  }
}

}  // namespace

void ReportWaits(Pass& pass) {
  if (pass.cluster.spec.stopped || pass.cluster.meta.being_deleted()) return;
  ReportPdWithoutQuorum(pass);
  ReportUnusedClaims(pass);
  ReportUnschedulable(pass);
}

}  // namespace tikv_operator::reconcile
