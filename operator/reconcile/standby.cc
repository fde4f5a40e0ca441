#include "operator/reconcile/follower.h"
#include "operator/reconcile/steps.h"

namespace tikv_operator::reconcile {
namespace {

bool HasLeftStandbyMode(const Pass& pass) { return pass.seen.pd && !pass.seen.pd->standby; }

// A former primary follows the log that it used to write.
std::optional<api::StandbySource> SourceOf(const api::TikvCluster& cluster) {
  if (!api::IsDemoted(cluster)) return cluster.spec.bootstrap.standby;
  if (!cluster.spec.backup) return std::nullopt;
  return api::StandbySource{static_cast<const api::BackupStorage&>(*cluster.spec.backup)};
}

// Or the cluster would take its place back as soon as it has handed over.
void UseUpRequest(api::TikvCluster* cluster) {
  std::optional<int64_t>& used = cluster->status.standby.promotion;
  if (const auto& request = cluster->spec.promotion)
    used = std::max(used.value_or(0), request->number);
}

void NoticeDemotion(Pass& pass) {
  UseUpRequest(&pass.cluster);
  if (!pass.seen.pd || !pass.seen.pd->standby) return;
  api::StandbyStatus& status = pass.cluster.status.standby;
  const std::string& time = pass.seen.pd->standby->demoted_at;
  if (time.empty() || time == status.demoted_at) return;
  status = {{{api::kPending}}, std::nullopt, time, status.promotion};
  pass.Announce({api::RefTo(pass.cluster), false, "Demoted",
                 "the cluster has handed over to its standby, and refuses writes"});
}

JobRequest FollowRequest(const api::StandbySource& source) {
  JobRequest request{.kind = "standby",
                     .args = {"--output=json", "standby", "follow"},
                     .storage = &source,
                     .role = spec::CtlRole::kAppliesLog};
  if (!source.cluster_id.empty()) request.args.push_back("--cluster-id=" + source.cluster_id);
  if (source.without_access_control.value_or(false))
    request.args.emplace_back("--without-access-control");
  return request;
}

// Whether the attempts at a promotion have left the standby as it was.
bool IsUnchanged(const Pass& pass) {
  return pass.seen.pd && pass.seen.pd->standby && pass.seen.pd->standby->promoting == false;
}

void WithdrawPromotion(Pass& pass) {
  api::StandbyStatus& status = pass.cluster.status.standby;
  status.phase = api::kPending;
  status.message.clear();
  status.detached.reset();
  pass.Wait(absl::Seconds(1));
}

void FollowUntilRetry(Pass& pass, const api::StandbySource& source, const Job& failed) {
  const api::StandbyStatus& status = pass.cluster.status.standby;
  api::FollowerStatus unreported;
  RunFollower(pass, FollowRequest(source), &unreported);
  // Each attempt may pause the writes of a primary that is alive.
  const bool primary_is_alive = status.lag_seconds && *status.lag_seconds < 20;
  if (!primary_is_alive || pass.now >= failed.pod->meta.created + absl::Minutes(10))
    RepeatJob(pass, failed);
}

void FinishPromotion(Pass& pass, const Job& job, std::string warning) {
  api::StandbyStatus& status = pass.cluster.status.standby;
  status.phase = api::kPromoted;
  status.message = std::move(warning);
  status.progress.clear();
  status.lag_seconds.reset();
  UseUpRequest(&pass.cluster);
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
  const api::PromotionRequest wanted =
      api::RequestedPromotion(pass.cluster).value_or(api::PromotionRequest());
  // An earlier manifest must not turn a drill into the end of the primary's backups.
  if (wanted.detach && !status.detached.value_or(false)) {
    status.detached = true;
    status.message.clear();
  }
  JobRequest request{.kind = "promote",
                     .args = {"--output=json", "standby", "promote"},
                     .storage = &source,
                     .role = spec::CtlRole::kAppliesLog};
  // A new number is a new attempt.
  if (pass.cluster.spec.promotion)
    request.identity = std::to_string(pass.cluster.spec.promotion->number);
  request.identity += status.demoted_at;
  if (status.detached.value_or(false)) {
    request.args.emplace_back("--detach");
  } else if (wanted.accept_loss && spec::CtlIsAtLeast(pass.cluster, {0, 3, 0})) {
    request.args.emplace_back("--accept-loss");  // Earlier releases always accept it.
  }
  if (!api::RequestedPromotion(pass.cluster) && IsUnchanged(pass) &&
      LiveJobPod(pass, request.kind) == nullptr && !status.message.empty())
    return WithdrawPromotion(pass);
  if (source.without_access_control.value_or(false))
    request.args.emplace_back("--without-access-control");
  const Job job = RunJob(pass, request);
  if (job.phase == api::kComplete) return FinishPromotion(pass, job, job.Text("warning"));
  // `tikv-ctl restore --abort --keep-data` is the last resort after --detach.
  if (status.detached.value_or(false) && HasLeftStandbyMode(pass) &&
      job.Reason() == "NOT_A_STANDBY") {
    return FinishPromotion(
        pass, job,
        "it had ceased to be a standby without a promotion, so its data may be incomplete");
  }
  status.progress = job.progress;
  if (job.finished() || job.cannot_start) status.message = job.message;
  if (!status.message.empty()) pass.Block("PromotionFailed", status.message);
  job.finished() && IsUnchanged(pass) ? FollowUntilRetry(pass, source, job) : RepeatJob(pass, job);
  pass.Step("Promote", pass.cluster.meta.name,
            job.progress.empty() ? "pod " + job.name : job.progress);
}

// The follower has found a promotion that the operator did not start.
void AdoptPromotion(Pass& pass, const api::StandbySource& source) {
  api::StandbyStatus& status = pass.cluster.status.standby;
  status.phase = api::kPending;
  if (status.time == api::kNever && !api::RequestedPromotion(pass.cluster)) {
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
  JobRequest request = FollowRequest(source);
  request.awaited = loaded ? WhyNotTransfer(pass, source) : WhyNotLoad(pass, source);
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
  if (!api::IsStandby(pass.cluster)) NoticeDemotion(pass);
  if (api::IsStandby(pass.cluster))
    RecordPosition(pass.seen.pd ? pass.seen.pd->standby : std::nullopt,
                   &pass.cluster.status.standby);
}

void RunStandby(Pass& pass) {
  ObserveStandby(pass);
  if (!api::IsStandby(pass.cluster)) return;
  const std::optional<api::StandbySource> source = SourceOf(pass.cluster);
  if (!source)
    return pass.Block(
        "StandbyFailed",
        "the cluster has handed over to its standby: set spec.backup to the location of their log");
  const api::StandbyStatus& status = pass.cluster.status.standby;
  // The first backup has to be loaded, and a promotion that has begun needs an outcome.
  const bool promote = status.phase == api::kPromoting ||
                       (api::RequestedPromotion(pass.cluster) && status.time != api::kNever);
  promote ? PromoteStandby(pass, *source) : FollowPrimary(pass, *source);
}

}  // namespace tikv_operator::reconcile
