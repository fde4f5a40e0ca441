#include "e2e/sim/world/backup/on_call.h"

#include "backup/log/demotion.h"
#include "backup/log/forgotten_role.h"

namespace tikv::sim {
namespace {

bool WasInterruptedWhileOpening(Deployment* deployment, Site& site) {
  client::RestorePhase phase{};
  Program& look = deployment->Launch(site, "answer", [&phase](Program& p) -> absl::Status {
    ASSIGN_OR_RETURN(const client::RestoreState state, StateOf(p));
    phase = state.phase;
    return absl::OkStatus();
  });
  return look.Wait().ok() && phase == client::RestorePhase::kAborting;
}

bool HasForgottenItsPromotion(DrillWorld* world, Deployment* deployment, Site& site) {
  Program& writer = deployment->Replicate(site);
  for (int i = 0; i < 50 && writer.running(); ++i)
    world->fibers.Sleep(std::chrono::milliseconds(100));
  writer.Kill();
  return Message(writer.Wait()).starts_with("this cluster was promoted, but its PD has data");
}

bool HasForgottenWhyItIsReadOnly(Deployment* deployment, Site& site) {
  client::ForgottenFence fence{};
  Program& look = deployment->Launch(site, "cluster", [&fence](Program& p) -> absl::Status {
    ASSIGN_OR_RETURN(fence, client::FindForgottenFence(p.cluster()));
    return absl::OkStatus();
  });
  return look.Wait().ok() && fence == client::ForgottenFence::kReadOnly;
}

bool AStandbyNamesItThePrimary(Deployment* deployment, const Site& site) {
  uint64_t primary = 0;
  for (Site& other : deployment->sites()) {
    if (&other == &site || primary != 0) continue;
    deployment->CancelPromotion(other, &primary).Wait().IgnoreError();
  }
  return primary == site.id;
}

// As `restore --abort --keep-data`.
absl::Status OpenWithItsData(Program& p) {
  ASSIGN_OR_RETURN(auto claim,
                   client::RestoreClaim::Read(p.cluster(), client::RestoreClaim::Scope::kWhole));
  if (!claim.state().unfinished() || claim.state().phase == client::RestorePhase::kAborted)
    return client::LiftAllFences(p.cluster());
  RETURN_IF_ERROR(client::Demotion::Forget(p.cluster()));
  return claim.Abort(/*clear=*/false);
}

}  // namespace

void FollowAdvice(DrillWorld* world, Deployment* deployment, Site& site) {
  if (!WasInterruptedWhileOpening(deployment, site) &&
      !HasForgottenItsPromotion(world, deployment, site) &&
      !(HasForgottenWhyItIsReadOnly(deployment, site) &&
        AStandbyNamesItThePrimary(deployment, site)))
    return;
  world->fibers.Sleep(world->UpTo(std::chrono::seconds(5)));
  ++world->report.counts["openings by advice"];
  deployment->Launch(site, "restore --abort --keep-data", OpenWithItsData).Wait().IgnoreError();
}

}  // namespace tikv::sim
