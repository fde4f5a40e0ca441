#include "operator/reconcile/follower.h"
#include "operator/reconcile/steps.h"

namespace tikv_operator::reconcile {
namespace {

constexpr char kLogJob[] = "log";

// Also while it is suspended: no standby could cross the gap.
bool WantsLog(const Pass& pass, const api::TikvBackupSchedule& schedule) {
  return schedule.spec.continuous && !schedule.meta.being_deleted() &&
         &schedule == ActiveSchedule(pass.seen);
}

// Other standbys, such as the old primary, are waiting for this cluster's log.
bool ContinuesChain(const api::TikvCluster& cluster) {
  const auto& source = cluster.spec.bootstrap.standby;
  return source && cluster.spec.backup && source->url == cluster.spec.backup->url &&
         !cluster.status.standby.detached.value_or(false);
}

}  // namespace

void RunContinuousBackup(Pass& pass, const api::TikvBackupSchedule& schedule,
                         api::ScheduleStatus* status) {
  api::FollowerStatus& log = status->continuous;
  if (!WantsLog(pass, schedule)) {
    log = {};
    return;
  }
  std::string awaited = WhyNoBackups(pass);
  // The follower would make a full backup of its own.
  if (awaited.empty() && status->last_success == api::kNever && !ContinuesChain(pass.cluster))
    awaited = "the first backup";
  const std::optional<api::BackupTarget>& target = pass.cluster.spec.backup;
  if (!awaited.empty() || !target) {
    log = {{api::kPending, "", "waiting for " + awaited}};
    return;
  }
  JobRequest request{.kind = kLogJob,
                     .args = {"backup", "follow"},
                     .storage = &*target,
                     .role = spec::CtlRole::kWritesLog,
                     .awaited = WhyNotTransfer(pass, *target)};
  if (!target->only.empty()) request.args.push_back("--only=" + target->only);
  pass.cluster.status.continuous_backup = schedule.meta.name;
  RecordPosition(pass.seen.pd ? pass.seen.pd->backup_log : std::nullopt, &log);
  const Job job = RunFollower(pass, std::move(request), &log);
  RepeatJob(pass, job);
  log.phase = job.phase == api::kRunning ? api::kRunning : api::kPending;
  if (log.message.empty()) return;
  if (status->message.empty()) status->message = "continuous backup: " + log.message;
  pass.failures.push_back({job.name, "ContinuousBackupFailed", log.message});
}

void EndContinuousBackup(Pass& pass) {
  std::string& owner = pass.cluster.status.continuous_backup;
  const api::TikvBackupSchedule* schedule = ActiveSchedule(pass.seen);
  const bool wanted = schedule != nullptr && WantsLog(pass, *schedule) && pass.cluster.spec.backup;
  if (owner.empty() || wanted) return;
  pass.Wait(absl::Seconds(3));
  // A follower that is just starting would set the log up again.
  if (!pass.seen.pd || LiveJobPod(pass, kLogJob) != nullptr) return;
  pass.Do(PdCall{pdapi::EndBackupLog{}});
  if (!pass.seen.pd->backup_log) owner.clear();
}

}  // namespace tikv_operator::reconcile
