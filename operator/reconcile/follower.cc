#include "operator/reconcile/follower.h"

#include <cstdlib>

namespace tikv_operator::reconcile {
namespace {

constexpr int64_t kBehindSeconds = 30;

bool HasLostItsNode(const Pass& pass, const api::Pod& pod) {
  const api::Node* node = FindByName(pass.seen.nodes, pod.node);
  return node != nullptr && !node->ready && pass.now >= pod.meta.created + absl::Minutes(1);
}

}  // namespace

void RepeatJob(Pass& pass, const Job& job) {
  if (job.finished() && pass.now >= job.pod->meta.created + absl::Seconds(15))
    pass.job_pods.erase(job.name);
}

Job RunFollower(Pass& pass, JobRequest request, api::FollowerStatus* status) {
  // Other jobs end soon enough to keep the image and the rest of the pod that they began with.
  request.identity = pass.cluster.meta.Annotation(kRestartAnnotation) +
                     spec::CtlPod(pass.cluster, "", {}, nullptr).dump();
  request.endless = true;
  Job job = RunJob(pass, request);
  const bool runs = job.phase == api::kRunning;
  const bool behind = !status->lag_seconds || *status->lag_seconds > kBehindSeconds;
  status->progress.clear();
  if (job.phase == api::kFailed || job.cannot_start) {
    status->message = job.message.empty() ? "pod " + job.name + " has failed" : job.message;
  } else if (!runs || behind) {
    status->progress = runs ? job.progress : job.message;
  }
  // An error stays until the next attempt gets somewhere.
  if (runs && (!behind || !job.progress.empty())) status->message.clear();
  if (!status->lag_seconds) pass.Wait(absl::Seconds(3));
  if (job.phase == api::kFailed) RepeatJob(pass, job);
  if (job.pod != nullptr && HasLostItsNode(pass, *job.pod)) {
    pass.Do(Delete{api::RefTo(*job.pod), job.pod->meta.uid, absl::ZeroDuration()});
    pass.BeginTask();
  }
  return job;
}

void RecordPosition(const std::optional<pdapi::LogPosition>& position,
                    api::FollowerStatus* status) {
  if (!position || position->time == api::kNever) return status->lag_seconds.reset();
  const int64_t lag = absl::ToInt64Seconds(absl::Seconds(position->lag_seconds + 0.5));
  const bool similar = status->lag_seconds && std::abs(lag - *status->lag_seconds) < 10 &&
                       position->time < status->time + absl::Seconds(30);
  if (similar) return;
  status->time = absl::FromUnixSeconds(absl::ToUnixSeconds(position->time));
  status->lag_seconds = lag;
}

void ReportStoppedFollowers(Pass& pass) {
  const auto stop = [](api::FollowerStatus* status) {
    if (status->phase.empty() || status->phase == api::kPromoting ||
        status->phase == api::kPromoted)
      return false;
    const api::FollowerStatus stopped{{api::kPending, "", "waiting for the cluster to be started"},
                                      status->time};
    return std::exchange(*status, stopped) != stopped;
  };
  stop(&pass.cluster.status.standby);
  for (api::TikvBackupSchedule schedule : pass.seen.schedules) {
    if (stop(&schedule.status.continuous))
      pass.Do(PutStatus{api::RefTo(schedule), schedule.meta.uid, api::ToJson(schedule.status)});
  }
}

}  // namespace tikv_operator::reconcile
