#include <fmt/core.h>

#include <algorithm>

#include "operator/reconcile/steps.h"

namespace tikv_operator::reconcile {
namespace {

constexpr char kRemoveMemberStep[] = "RemoveMember";

// Why PD would suffer if the member left now.
std::string WhyNotLeave(const Pass& pass, const Member& member) {
  const auto members = static_cast<int64_t>(pass.seen.pd->members.size());
  const int64_t others = std::count_if(
      pass.members.begin(), pass.members.end(),
      [&](const Member& m) { return &m != &member && m.healthy() && pass.Settled(m); });
  if (others == 0) return "no other member is healthy";
  // All must work while one that works leaves; to be rid of a broken one, a majority is enough.
  const int64_t needed = member.healthy() ? members - 1 : members / 2 + 1;
  if (others < needed)
    return fmt::format("{} other members are healthy, {} are needed", others, needed);

  const int64_t staying =
      std::count_if(pass.members.begin(), pass.members.end(),
                    [](const Member& m) { return !m.leaving() && m.healthy(); });
  if (member.healthy() && member.group != nullptr && staying < member.group->replicas()) {
    return "a replacement member has to join first";
  }
  return "";
}

void Leave(Pass& pass, Member* member) {
  const std::string& name = member->meta.name;
  if (member->pd == nullptr) return Retire(pass, member);
  if (const std::string why = WhyNotLeave(pass, *member); !why.empty()) {
    pass.Wait(absl::Seconds(5));
    return pass.Step(kRemoveMemberStep, name, why);
  }
  pass.Disturb();
  const Member* successor = pass.Successor(*member);
  if (member->pd->leader && successor != nullptr) {
    pass.Do(PdCall{pdapi::TransferLeader{successor->meta.name}});
    pass.Wait(absl::Seconds(2));
    return pass.Step(kRemoveMemberStep, name,
                     fmt::format("{} to become the leader", successor->meta.name));
  }
  pass.Tell(*member, "RemovingMember", "removing the member from PD");
  pass.Do(PdCall{pdapi::RemoveMember{member->pd->id}});
  pass.Wait(absl::Seconds(2));
  pass.Step(kRemoveMemberStep, name, "PD to remove the member");
}

}  // namespace

void LetMembersGo(Pass& pass) {
  if (!pass.seen.pd) return;
  Member* next = nullptr;
  for (Member& member : pass.members) {
    // Those that do not work first: the others wait for that.
    if (member.leaving() && (next == nullptr || !member.healthy())) next = &member;
  }
  if (next != nullptr) Leave(pass, next);
}

}  // namespace tikv_operator::reconcile
