#include <fmt/core.h>

#include <algorithm>

#include "operator/reconcile/steps.h"
#include "operator/spec/pods.h"

namespace tikv_operator::reconcile {
namespace {

constexpr char kRecoverPdStep[] = "RecoverPd";

bool IsSuperseded(const Member& member) { return member.spec.offline_reason == api::kSuperseded; }

// Empty if its pod runs without --force-new-cluster.
std::string ForcedBy(const Member& member) {
  return member.pod == nullptr ? "" : member.pod->meta.Annotation(spec::kForceAnnotation);
}

void EndPod(Pass& pass, const Member& member) {
  if (member.pod != nullptr) pass.EnsureDeleted(*member.pod);
}

// Empty if the member may go on alone.
std::string WhyNotForce(const Pass& pass, const Member& survivor) {
  // Once the others are being removed, there is no way back.
  const bool begun = std::ranges::any_of(pass.members, IsSuperseded) ||
                     (pass.seen.pd && pass.members.size() == 1 && pass.seen.pd->members.size() > 1);
  if (begun) return "";
  if (pass.seen.pd) return "PD has a quorum";
  const bool has_data = !survivor.id.empty() && survivor.claim != nullptr &&
                        !survivor.claim->meta.being_deleted() && !survivor.volume_empty() &&
                        !survivor.volume_foreign() && !survivor.node_gone();
  if (!has_data) return "this member has no data to go on with";
  // Perhaps only the operator cannot reach PD.
  const int64_t ready = std::ranges::count_if(pass.members, &Member::ready);
  return ready > 1 && 2 * ready > std::ssize(pass.members) ? "most members are ready" : "";
}

void Force(Pass& pass, Member* survivor, const std::string& request) {
  if (pass.seen.pd && ForcedBy(*survivor) == request) {
    survivor->status.recovered = request;
    return pass.Tell(*survivor, "PdRecovered", "it leads the cluster alone");
  }
  if (const std::string why = WhyNotForce(pass, *survivor); !why.empty()) {
    survivor->status.recovered = request;
    return pass.Tell(*survivor, "RecoveryRefused", why, true);
  }
  pass.recovering_pd = true;
  pass.Wait(absl::Seconds(2));
  for (Member& other : pass.members) {
    if (&other != survivor) other.Leave(api::kSuperseded);
  }
  // The others go first: together they could still form a quorum of the old cluster.
  if (pass.members.size() > 1) {
    return pass.Step(kRecoverPdStep, survivor->meta.name, "the other members to be removed");
  }
  survivor->force_new_cluster = request;
  if (ForcedBy(*survivor) != request) EndPod(pass, *survivor);
  pass.Step(kRecoverPdStep, survivor->meta.name, "the member to lead a new cluster");
}

}  // namespace

void RecoverPd(Pass& pass) {
  // By what is written down: these were marked in an earlier pass.
  for (Member& member : pass.members) {
    if (!IsSuperseded(member)) continue;
    pass.BeginTask();
    if (member.pod == nullptr || !member.pod->meta.being_deleted()) {
      Retire(pass, &member);
    } else if (pass.now >= member.pod->meta.deleted + absl::Minutes(1)) {
      // A member that is merely cut off could still be part of a quorum.
      pass.Block(
          "MemberNotStopped",
          fmt::format(
              "make sure that the node of {0} is off, then run `kubectl delete pod {0} --force`",
              member.meta.name));
    }
  }
  pass.BeginTask();
  for (Member& member : pass.members) {
    const std::string& request = member.meta.Annotation(spec::kForceAnnotation);
    if (!request.empty() && request != member.status.recovered && !IsSuperseded(member)) {
      Force(pass, &member, request);
    }
    // A container that restarted with the flag would split off from members that join later.
    if (ForcedBy(member).empty() || !member.force_new_cluster.empty()) continue;
    pass.recovering_pd = true;
    EndPod(pass, member);
    pass.Step(kRecoverPdStep, member.meta.name, "a pod without --force-new-cluster");
  }
}

}  // namespace tikv_operator::reconcile
