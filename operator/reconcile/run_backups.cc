#include <fmt/core.h>

#include <tuple>

#include "operator/reconcile/jobs.h"
#include "operator/reconcile/steps.h"
#include "operator/spec/backup_storage.h"
#include "operator/spec/revision.h"

namespace tikv_operator::reconcile {
namespace {

constexpr int64_t kBackupAttempts = 3;  // Each resumes the one before.
constexpr absl::Duration kBackupRetry = absl::Seconds(30);

std::vector<std::string> BackupArgs(const Pass& pass, const api::BackupTarget& target,
                                    const api::TikvBackup& backup) {
  std::vector<std::string> args = {"--output=json", "backup", "create",
                                   "--name=" + backup.status.name};
  if (!target.only.empty()) args.push_back("--only=" + target.only);
  if (backup.spec.incremental) args.emplace_back("--incremental");
  for (const api::TikvBackupSchedule& schedule : pass.seen.schedules) {
    // A full backup by hand must not leave a gap between the schedule's increments either.
    if (const auto& every = schedule.spec.incremental_every;
        (every || schedule.spec.continuous) && &schedule == ActiveSchedule(pass.seen)) {
      if (!backup.spec.incremental) args.emplace_back("--new-chain");
      if (every) args.push_back(fmt::format("--hold-gc={}h", absl::ToInt64Hours(*every) + 25));
    }
    if (!backup.meta.owner || backup.meta.owner->uid != schedule.meta.uid) continue;
    const api::BackupRetention& retention = schedule.spec.retention;
    if (retention.keep_last) args.push_back(fmt::format("--keep-last={}", *retention.keep_last));
    if (!retention.keep_for.empty()) args.push_back("--keep-for=" + retention.keep_for);
  }
  return args;
}

std::string WhyNotBackUp(const Pass& pass, const api::TikvBackup& backup) {
  if (std::string why = WhyNoBackups(pass); !why.empty() || !pass.cluster.spec.backup) return why;
  // tikv-ctl rides out short failures by itself.
  return backup.status.phase == api::kRunning ? ""
                                              : WhyNotTransfer(pass, *pass.cluster.spec.backup);
}

void RecordResult(const Job& job, api::BackupStatus* status) {
  if (!job.result.is_object()) return;
  status->message = job.Text("warning");
  status->type = job.Text("type");
  status->cluster_id = job.Text("cluster_id");
  status->timestamp = job.Text("timestamp");
  status->time = job.Text("time");
  status->restorable_from = job.Text("restorable_from");
  status->oldest_backup = job.Text("oldest_backup");
  if (const api::Json size = job.result.value("size", api::Json()); size.is_number_integer())
    status->bytes = size;
}

void RunBackup(Pass& pass, const api::BackupTarget& target, api::TikvBackup* backup) {
  api::BackupStatus& status = backup->status;
  status.url = spec::UrlOf(target);
  // An object that reuses a name must not find the earlier one's backup.
  status.name = backup->meta.name + "." + spec::HashOf(backup->meta.uid).substr(8);
  const Job job = RunJob(pass, {"backup", std::to_string(status.failures),
                                BackupArgs(pass, target, *backup), &target});
  status.phase = job.finished() || job.cannot_start ? job.phase : api::kRunning;
  status.progress = job.progress;
  if (status.failures == 0 || !job.message.empty()) status.message = job.message;
  // Like a failed action, this shows in Blocked and leaves the cluster Ready.
  if (job.cannot_start)
    pass.failures.push_back(
        {job.name, "BackupCannotStart", backup->meta.name + ": " + job.message});
  if (job.phase == api::kComplete) RecordResult(job, &status);
  if (job.phase != api::kFailed) return;
  if (status.failures + 1 < kBackupAttempts) status.phase = api::kPending;
  if (status.finished() || pass.now >= job.pod->meta.created + kBackupRetry) ++status.failures;
}

// `ahead` is the backup whose turn it is, if that is another.
void AdvanceBackup(Pass& pass, const std::string& ahead, api::TikvBackup* backup) {
  api::BackupStatus& status = backup->status;
  const std::string awaited = ahead.empty() ? WhyNotBackUp(pass, *backup) : "backup " + ahead;
  if (awaited.empty() && pass.cluster.spec.backup) {
    RunBackup(pass, *pass.cluster.spec.backup, backup);
  } else {
    status.phase = api::kPending;
    status.message = "waiting for " + awaited;
    status.progress.clear();
  }
  if (!status.finished() && pass.now >= backup->meta.created + backup->spec.deadline) {
    status.phase = api::kFailed;
    status.message =
        "its deadline has passed" + (status.message.empty() ? "" : "; " + status.message);
  }
  if (status.finished()) status.completed = pass.now;
}

}  // namespace

void PostponeBackups(Pass& pass) {
  for (api::TikvBackup backup : pass.seen.backups) {
    if (!backup.status.phase.empty()) continue;
    backup.status.phase = api::kPending;
    backup.status.message = "waiting for the cluster to be resumed";
    pass.Do(PutStatus{api::RefTo(backup), backup.meta.uid, api::ToJson(backup.status)});
  }
}

void RunBackups(Pass& pass) {
  std::vector<api::TikvBackup> queue = pass.seen.backups;
  std::erase_if(queue, [](const api::TikvBackup& backup) {
    return backup.status.finished() || backup.meta.being_deleted();
  });
  std::ranges::sort(queue, {}, [](const api::TikvBackup& backup) {
    return std::tuple(backup.status.name.empty(), backup.meta.created, backup.meta.name);
  });
  for (api::TikvBackup& backup : queue) {
    const api::BackupStatus before = backup.status;
    AdvanceBackup(pass, &backup == &queue.front() ? "" : queue.front().meta.name, &backup);
    if (backup.status == before) continue;
    pass.BeginTask();
    pass.Do(PutStatus{api::RefTo(backup), backup.meta.uid, api::ToJson(backup.status)});
    if (backup.status.phase == api::kFailed)
      pass.Do(Event{api::RefTo(backup), true, "BackupFailed", backup.status.message});
  }
}

}  // namespace tikv_operator::reconcile
