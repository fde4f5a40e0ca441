#include <fmt/core.h>

#include <algorithm>
#include <tuple>

#include "operator/reconcile/preflight.h"
#include "operator/reconcile/steps.h"

namespace tikv_operator::reconcile {
namespace {

constexpr char kRestartMemberStep[] = "RestartMember";

// What does not run anyway, then followers, those that are not ready first.  The leader comes last:
// it moves only once.
Member* PickOutdatedMember(Pass& pass) {
  Member* next = nullptr;
  const auto rank = [](const Member& m) {
    return std::tuple(!m.broken(), m.pd != nullptr && m.pd->leader, m.ready(),
                      -spec::OrdinalOf(m.meta.name));
  };
  for (Member& member : pass.members) {
    if (!member.outdated() || member.pod->meta.being_deleted()) continue;
    if (next == nullptr || rank(member) < rank(*next)) next = &member;
  }
  return next;
}

std::string WhyNotRestart(const Pass& pass, const Member& member) {
  const auto members = static_cast<int64_t>(pass.members.size());
  if (member.group->replicas() != members) {
    return fmt::format("PD to have {} members", member.group->replicas());
  }
  // As PD counts them: between one member and three there are two, of which none can be spared.
  const bool pair = pass.seen.pd && pass.seen.pd->members.size() == 2;
  if (pair && member.pd != nullptr) return "PD to have more than two members";
  return pass.WhyNotDisturb(&member);
}

// Nobody depends on it, and waiting for PD would never end.
bool HangsWithoutPd(const Pass& pass, const Member& member) {
  return !pass.seen.pd && !member.pod->serves && !member.pod->ready &&
         pass.now >= std::max(member.pod->meta.created, member.pod->ready_since) + absl::Minutes(2);
}

}  // namespace

void RestartMembers(Pass& pass) {
  Member* member = PickOutdatedMember(pass);
  if (member == nullptr) return;
  const std::string& name = member->meta.name;
  const api::Pod& pod = *member->pod;
  if (member->broken() || HangsWithoutPd(pass, *member)) {
    pass.Tell(*member, "RestartingMember", "its pod does not serve. " + pod.trouble);
    pass.Do(Delete{api::RefTo(pod), pod.meta.uid});
    return pass.Step(kRestartMemberStep, name, "its new pod");
  }
  if (std::string why = pass.WhyNotMaintain(); !why.empty() && member->ready()) {
    return pass.Step(kWaitForWindow, name, std::move(why));
  }
  if (const std::string why = WhyNotRestart(pass, *member); !why.empty()) {
    pass.Wait(absl::Seconds(5));
    return pass.Step(kRestartMemberStep, name, why);
  }
  if (!SuccessorCanBeScheduled(pass, *member)) return;
  pass.Do(DryRunSuccessor(pass, *member));
  const Member* successor = pass.Successor(*member);
  if (member->pd != nullptr && member->pd->leader && successor != nullptr) {
    pass.Do(PdCall{pdapi::TransferLeader{successor->meta.name}});
    pass.Wait(absl::Seconds(2));
    return pass.Step(kRestartMemberStep, name,
                     fmt::format("{} to become the leader", successor->meta.name));
  }
  pass.Tell(*member, "RestartingMember", member->WhyRestart());
  pass.TakeDown(*member);
  pass.Step(kRestartMemberStep, name, "its new pod");
}

}  // namespace tikv_operator::reconcile
