#include <fmt/core.h>

#include <tuple>

#include "lib/base/status.h"
#include "operator/reconcile/steps.h"
#include "operator/spec/cron.h"
#include "operator/spec/objects.h"

namespace tikv_operator::reconcile {
namespace {

// By the operator's clock, which the API server's need not agree with.
constexpr char kScheduledAnnotation[] = "tikv.org/scheduled-at";
constexpr size_t kBackupObjectsKept = 10;
constexpr absl::Duration kFullBackupRetry = absl::Hours(1);

using History = std::vector<const api::TikvBackup*>;  // Oldest first.

absl::Time ScheduledAt(const api::TikvBackup* backup) {
  absl::Time time;
  const bool known = absl::ParseTime(absl::RFC3339_full,
                                     backup->meta.Annotation(kScheduledAnnotation), &time, nullptr);
  return known ? time : backup->meta.created;
}

History HistoryOf(const Observed& seen, const api::TikvBackupSchedule& schedule) {
  History history;
  for (const api::TikvBackup& backup : seen.backups) {
    const bool own = backup.meta.owner && backup.meta.owner->uid == schedule.meta.uid;
    if (own && !backup.meta.being_deleted()) history.push_back(&backup);
  }
  std::ranges::sort(history, {}, ScheduledAt);
  return history;
}

// Null if there is none.
const api::TikvBackup* LastFinishedFull(const History& history) {
  const api::TikvBackup* last = nullptr;
  for (const api::TikvBackup* backup : history) {
    if (!backup->spec.incremental && backup->status.finished()) last = backup;
  }
  return last;
}

// A run counts once its object exists, so the operator may stop anywhere.
void Summarize(const History& history, api::ScheduleStatus* status) {
  status->message.clear();
  for (const api::TikvBackup* backup : history) {
    const api::BackupStatus& run = backup->status;
    status->last_run = std::max(status->last_run, ScheduledAt(backup));
    if (!backup->spec.incremental)
      status->last_full_run = std::max(status->last_full_run, ScheduledAt(backup));
    status->message =
        run.message.empty() ? "" : fmt::format("{}: {}", backup->meta.name, run.message);
    if (run.phase == api::kComplete && !backup->spec.incremental)
      status->last_full_success = std::max(status->last_full_success, run.completed);
    if (run.phase != api::kComplete || run.completed < status->last_success) continue;
    status->last_success = run.completed;
    status->restorable_from = run.restorable_from;
    status->restorable_to = run.time;
  }
  const api::TikvBackup* full = LastFinishedFull(history);
  // Increments that succeed must not hide it.
  if (full != nullptr && full->status.phase == api::kFailed)
    status->message = fmt::format("{}: {}", full->meta.name, full->status.message);
}

// Only objects: tikv-ctl has pruned the files.
void TrimHistory(Pass& pass, const History& history, absl::Time last_full_run) {
  std::string oldest_kept;
  for (const api::TikvBackup* backup : history)
    oldest_kept = std::max(oldest_kept, backup->status.oldest_backup);
  for (size_t i = 0; i < history.size(); ++i) {
    const api::TikvBackup& backup = *history[i];
    const bool pruned = !backup.status.time.empty() && backup.status.time < oldest_kept;
    const bool old = backup.status.finished() && i + kBackupObjectsKept < history.size();
    // The latest full one tells whether another is due, and the latest finished one has the
    // message.
    const bool last_full = &backup == LastFinishedFull(history) ||
                           (!backup.spec.incremental && ScheduledAt(&backup) == last_full_run);
    if (pruned || (old && !last_full)) pass.Do(Delete{api::RefTo(backup), backup.meta.uid});
  }
}

void CreateBackup(Pass& pass, const api::TikvBackupSchedule& schedule, bool incremental) {
  const api::Meta& meta = schedule.meta;
  api::Json backup = spec::Frame(
      api::kTikvBackups, meta.ns,
      meta.name + absl::FormatTime("-%Y%m%d-%H%M%S", pass.now, absl::UTCTimeZone()),
      {{api::kClusterLabel, schedule.spec.cluster}, {api::kManagedBy, api::kOperatorName}},
      {std::string(api::kTikvBackupSchedules.kind), meta.name, meta.uid});
  backup["metadata"]["annotations"][kScheduledAnnotation] = api::FormatTime(pass.now);
  backup["spec"] =
      api::ToJson(api::BackupSpec{schedule.spec.cluster, incremental, schedule.spec.deadline});
  pass.BeginTask();
  pass.Do(Apply{std::move(backup)});
}

absl::Duration UntilSecondFullRun(const api::TikvBackupSchedule& schedule, absl::Time success) {
  const absl::Time since = std::max(success, schedule.meta.created);
  const auto next = [&spec = schedule.spec](absl::Time after) {
    return spec::NextCronTime(spec.schedule, spec.time_zone, after).value_or(after);
  };
  return next(next(since)) - since;
}

// Due times count from the last run, so any number of missed runs makes one.
absl::Status StartIfDue(Pass& pass, const api::TikvBackupSchedule& schedule, const History& history,
                        api::ScheduleStatus* status) {
  ASSIGN_OR_RETURN(
      absl::Time next_full,
      spec::NextCronTime(schedule.spec.schedule, schedule.spec.time_zone, status->last_full_run));
  if (schedule.spec.suspend) return absl::OkStatus();
  if (const api::TikvBackupSchedule* active = ActiveSchedule(pass.seen); active != &schedule) {
    return tikv::FailedPrecondition("a cluster follows one schedule, and this one has {}",
                                    active->meta.name);
  }
  if (api::IsStandby(pass.cluster))
    return tikv::FailedPrecondition("waiting for the standby to be promoted");
  const bool first = status->last_full_run == api::kNever;
  if (first) next_full = std::min(pass.now, schedule.meta.created);
  absl::Time retry = absl::InfiniteFuture();
  for (const api::TikvBackup* backup : history) {
    if (backup->spec.incremental) continue;
    retry = backup->status.phase == api::kFailed ? backup->status.completed + kFullBackupRetry
                                                 : absl::InfiniteFuture();
  }
  next_full = std::min(next_full, retry);
  status->next_run = next_full;
  if (schedule.spec.incremental_every && !first)
    status->next_run = std::min(next_full, status->last_run + *schedule.spec.incremental_every);
  if (status->next_run > pass.now) {
    pass.Wait(status->next_run - pass.now);
  } else if (std::ranges::all_of(history, [](auto* backup) { return backup->status.finished(); })) {
    CreateBackup(pass, schedule, next_full > pass.now);
  }
  return absl::OkStatus();
}

}  // namespace

const api::TikvBackupSchedule* ActiveSchedule(const Observed& seen) {
  const auto oldest =
      std::ranges::min_element(seen.schedules, {}, [](const api::TikvBackupSchedule& schedule) {
        return std::tuple(schedule.spec.suspend, schedule.meta.created, schedule.meta.name);
      });
  return oldest == seen.schedules.end() ? nullptr : &*oldest;
}

absl::Duration AllowedBackupAge(const api::TikvBackupSchedule& schedule) {
  return std::min(UntilSecondFullRun(schedule, schedule.status.last_success),
                  2 * schedule.spec.incremental_every.value_or(absl::InfiniteDuration()));
}

absl::Duration AllowedFullBackupAge(const api::TikvBackupSchedule& schedule) {
  return UntilSecondFullRun(schedule, schedule.status.last_full_success);
}

void ScheduleBackups(Pass& pass) {
  for (const api::TikvBackupSchedule& schedule : pass.seen.schedules) {
    if (schedule.meta.being_deleted()) continue;
    const History history = HistoryOf(pass.seen, schedule);
    api::ScheduleStatus status = schedule.status;
    Summarize(history, &status);
    status.next_run = api::kNever;
    if (const absl::Status s = StartIfDue(pass, schedule, history, &status); !s.ok())
      status.message = tikv::Message(s);
    RunContinuousBackup(pass, schedule, &status);
    pass.BeginTask();
    if (status != schedule.status)
      pass.Do(PutStatus{api::RefTo(schedule), schedule.meta.uid, api::ToJson(status)});
    TrimHistory(pass, history, status.last_full_run);
  }
  pass.BeginTask();
  if (!pass.frozen) EndContinuousBackup(pass);  // An older CRD may have erased the field.
}

}  // namespace tikv_operator::reconcile
