#include "operator/reconcile/follower.h"
#include "operator/reconcile/steps.h"

namespace tikv_operator::reconcile {
namespace {

bool HasLeftStandbyMode(const Pass& pass) { return pass.seen.pd && !pass.seen.pd->standby; }

void FinishPromotion(Pass& pass, const Job& job, std::string warning) {
  api::StandbyStatus& status = pass.cluster.status.standby;
  status.phase = api::kPromoted;
  status.message = std::move(warning);
  status.progress.clear();
  status.lag_seconds.reset();
  if (absl::Time time; absl::ParseTime(absl::RFC3339_full, job.Text("time"), &time, nullptr))
    status.time = time;
  const bool warns = !status.message.empty();
  pass.Announce({api::RefTo(pass.cluster), warns, "Promoted",
                 warns ? status.message : "the cluster accepts writes"});
}

// It does not wait for the follower's pod to end, since the command takes over from it.
void PromoteStandby(Pass& pass, const api::StandbySource& source) {
  api::StandbyStatus& status = pass.cluster.status.standby;
  if (status.phase != api::kPromoting) status.message.clear();
  status.phase = api::kPromoting;
  // An earlier manifest must not turn a drill into the end of the primary's backups.
  if (source.detach && !status.detached.value_or(false)) {
    status.detached = true;
    status.message.clear();
  }
  JobRequest request{.kind = "promote",
                     .args = {"--output=json", "standby", "promote"},
                     .storage = &source,
                     .role = spec::CtlRole::kAppliesLog};
  if (status.detached.value_or(false)) request.args.emplace_back("--detach");
  if (source.without_access_control.value_or(false))
    request.args.emplace_back("--without-access-control");
  const Job job = RunJob(pass, request);
  if (job.phase == api::kComplete) return FinishPromotion(pass, job, job.Text("warning"));
  // `tikv-ctl restore --abort --keep-data` is the last resort after --detach.
  if (status.detached.value_or(false) && HasLeftStandbyMode(pass) &&
      job.message.ends_with("is not a standby")) {
    return FinishPromotion(
        pass, job,
        "it had ceased to be a standby without a promotion, so its data may be incomplete");
  }
  status.progress = job.progress;
  if (job.finished() || job.cannot_start) status.message = job.message;
  if (!status.message.empty()) pass.Block("PromotionFailed", status.message);
  RepeatJob(pass, job);
  pass.Step("Promote", pass.cluster.meta.name,
            job.progress.empty() ? "pod " + job.name : job.progress);
}

// The follower has found a promotion that the operator did not start.
void AdoptPromotion(Pass& pass, const api::StandbySource& source) {
  api::StandbyStatus& status = pass.cluster.status.standby;
  status.phase = api::kPending;
  if (status.time == api::kNever && !source.promote) {
    return pass.Block("VolumesReused",
                      "its volumes are those of a promoted cluster. For a new standby, delete this "
                      "TikvCluster and its claims, and create it again. To use their data, set "
                      "spec.bootstrap.standby.promote");
  }
  // By then the command only finishes what is left, whether or not the first one detached.
  if (HasLeftStandbyMode(pass)) return PromoteStandby(pass, source);
  pass.Step("Promote", pass.cluster.meta.name,
            "the `tikv-ctl standby promote` that somebody began");
}

void FollowPrimary(Pass& pass, const api::StandbySource& source) {
  api::StandbyStatus& status = pass.cluster.status.standby;
  const bool loaded = status.time != api::kNever;
  JobRequest request{.kind = "standby",
                     .args = {"--output=json", "standby", "follow"},
                     .storage = &source,
                     .role = spec::CtlRole::kAppliesLog,
                     .awaited = loaded ? WhyNotTransfer(pass, source) : WhyNotLoad(pass, source)};
  if (!source.cluster_id.empty()) request.args.push_back("--cluster-id=" + source.cluster_id);
  if (source.without_access_control.value_or(false))
    request.args.emplace_back("--without-access-control");
  const Job job = RunFollower(pass, std::move(request), &status);
  // It also exits with 0 when it is told to stop.
  if (api::At(job.result, {"following"}) == false) return AdoptPromotion(pass, source);
  RepeatJob(pass, job);
  status.phase = loaded ? api::kFollowing : api::kLoading;
  if (job.phase != api::kRunning) status.phase = api::kPending;
  // This shows in Blocked, and leaves a cluster that can be read Ready.
  if (!status.message.empty()) pass.failures.push_back({job.name, "StandbyFailed", status.message});
  if (!pass.IsUnreadableStandby()) return;
  pass.Wait(absl::Seconds(3));
  pass.Step("Follow", pass.cluster.meta.name,
            job.progress.empty() ? "the standby to become readable" : job.progress);
}

}  // namespace

void ObserveStandby(Pass& pass) {
  if (api::IsStandby(pass.cluster))
    RecordPosition(pass.seen.pd ? pass.seen.pd->standby : std::nullopt,
                   &pass.cluster.status.standby);
}

void RunStandby(Pass& pass) {
  const std::optional<api::StandbySource>& source = pass.cluster.spec.bootstrap.standby;
  if (!source || !api::IsStandby(pass.cluster)) return;
  ObserveStandby(pass);
  const api::StandbyStatus& status = pass.cluster.status.standby;
  // The first backup has to be loaded, and once a promotion has begun there is no way back.
  const bool promote =
      status.phase == api::kPromoting || (source->promote && status.time != api::kNever);
  promote ? PromoteStandby(pass, *source) : FollowPrimary(pass, *source);
}

}  // namespace tikv_operator::reconcile
