#include <fmt/core.h>

#include <algorithm>
#include <tuple>

#include "lib/base/status.h"
#include "operator/reconcile/steps.h"

namespace tikv_operator::reconcile {
namespace {

// The members that begin the cluster are settled once: all of them must know the same list.  Disks
// that an earlier cluster of this name left behind bring it back.
std::vector<std::string> Founders(const Pass& pass, const Group& group) {
  for (const Member& member : pass.members) {
    if (!member.founders.empty()) return member.founders;
  }
  std::vector<std::string> names = pass.Leftover(group);
  if (!names.empty()) return names;
  for (int64_t i = 0; i < std::max<int64_t>(group.replicas(), 1); ++i) {
    names.push_back(spec::InstanceName(group.meta.name, i));
  }
  return names;
}

// A new PD would begin a cluster to which the data on these volumes does not belong.
bool OnlyStoresAreLeft(const Pass& pass, const Group& pd) {
  if (!pass.members.empty() || !pass.Leftover(pd).empty()) return false;
  return std::ranges::any_of(pass.groups, [&](const Group& group) {
    return group.component == spec::kTikv && !pass.Leftover(group).empty();
  });
}

void Found(Pass& pass, Group* group) {
  if (OnlyStoresAreLeft(pass, *group)) {
    return pass.Block("PdDataLost",
                      "an earlier cluster of this name left the claims of its stores, but none of "
                      "PD: restore PD's claims, or delete those of the stores to start empty");
  }
  const std::vector<std::string> founders = Founders(pass, *group);
  for (const std::string& name : founders) {
    if (FindByName(pass.members, name) == nullptr) pass.Create(group, name, founders);
  }
  pass.Step("FoundCluster", group->meta.name, "the initial PD members to elect a leader");
}

// True when one that was to leave stays instead.
bool KeepOne(Pass& pass) {
  for (Member& member : pass.members) {
    const bool may_stay = member.spec.offline_reason == api::kScaled && member.healthy() &&
                          !member.meta.being_deleted();
    if (!may_stay) continue;
    member.Stay();
    return true;
  }
  return false;
}

void Add(Pass& pass, Group* group) {
  if (KeepOne(pass)) return;
  for (const Member& member : pass.members) {
    // Each member more raises the quorum: it must be there before the next one comes.
    const bool works = member.healthy() && (member.leaving() || pass.Settled(member));
    if (works) continue;
    pass.Wait(absl::Seconds(3));
    return pass.Step("AddMember", group->meta.name,
                     fmt::format("{} to be healthy", member.meta.name));
  }
  if (!pass.seen.pd) return;
  const std::vector<std::string> leftover = pass.Leftover(*group);
  leftover.empty() ? pass.Create(group) : pass.Create(group, leftover.front());
  pass.Step("AddMember", group->meta.name, "the new member to be created");
}

// The least useful member; the leader only when it is alone.
Member* PickLeaving(Pass& pass) {
  const auto worth = [](const Member& m) {
    return std::tuple(m.healthy(), m.pd != nullptr && m.pd->leader, -spec::OrdinalOf(m.meta.name));
  };
  const auto it = std::ranges::min_element(pass.members, {}, worth);
  return it == pass.members.end() ? nullptr : &*it;
}

}  // namespace

absl::Status CheckPdReplicas(int64_t replicas) {
  constexpr int64_t kMaxMembers = 7;  // PD's own limit.
  if (replicas > kMaxMembers) {
    return tikv::InvalidArgument("PD cannot have more than {} members", kMaxMembers);
  }
  if (replicas % 2 != 0) return absl::OkStatus();
  return tikv::InvalidArgument(
      "PD cannot have {} members: they would tolerate no more failures than {}; choose an odd "
      "number",
      replicas, replicas - 1);
}

void ScalePd(Pass& pass) {
  Group* group = pass.FindGroup(spec::PdGroupName(pass.cluster));
  if (group == nullptr || pass.recovering_pd) return;
  // A group that was scaled to nothing by itself keeps its last member: it holds the cluster's
  // state.
  const int64_t wanted = std::max<int64_t>(group->replicas(), 1);
  if (const absl::Status status = CheckPdReplicas(wanted); !status.ok()) {
    return pass.Block("ConfigurationInvalid", std::string(tikv::Message(status)));
  }
  if (pass.cluster.status.cluster_id.empty()) {
    if (!pass.groups_stale) Found(pass, group);
    return;
  }
  const int64_t leaving = std::ranges::count_if(pass.members, &Member::leaving);
  const int64_t staying = std::ssize(pass.members) - leaving;
  if (staying < wanted) return Add(pass, group);
  if (staying == wanted || leaving > 0) return;
  if (Member* member = PickLeaving(pass)) member->Leave(api::kScaled);
}

}  // namespace tikv_operator::reconcile
