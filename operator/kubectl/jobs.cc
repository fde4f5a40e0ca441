#include "operator/kubectl/jobs.h"

#include <absl/time/clock.h>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "operator/api/backup.h"
#include "operator/spec/objects.h"

namespace tikv_operator::kubectl {
namespace {

template <class T>
absl::StatusOr<T> Fetch(Commands* commands, const std::string& name) {
  ASSIGN_OR_RETURN(const api::Json object,
                   commands->client()->Get({&T::kResource, commands->ns(), name}));
  return T::Parse(object);
}

absl::StatusOr<api::TikvCluster> ManagedCluster(Commands* commands, const std::string& given) {
  ASSIGN_OR_RETURN(const std::string name, commands->NameOf(given));
  ASSIGN_OR_RETURN(api::TikvCluster cluster, Fetch<api::TikvCluster>(commands, name));
  if (!cluster.spec.paused && !cluster.spec.stopped) return cluster;
  return tikv::FailedPrecondition("run `kubectl tikv {} {}` first",
                                  cluster.spec.paused ? "resume" : "start", name);
}

// `look` gives an empty phase until the operator has taken the job.
absl::Status FollowJob(const std::function<absl::StatusOr<api::JobStatus>()>& look) {
  constexpr int kSecondsToStart = 120;
  std::string shown;
  for (int seconds = 0;; ++seconds) {
    ASSIGN_OR_RETURN(const api::JobStatus job, look());
    if (job.phase == api::kComplete) return absl::OkStatus();
    if (job.phase == api::kFailed) return absl::AbortedError(job.message);
    if (job.phase.empty() && seconds >= kSecondsToStart) {
      return tikv::Unavailable(
          "the operator has not taken the request yet: is it running, and is it this version?");
    }
    const std::string& line = job.progress.empty() ? job.message : job.progress;
    if (!line.empty() && std::exchange(shown, line) != line) fmt::print(stderr, "{}\n", line);
    absl::SleepFor(absl::Seconds(1));
  }
}

absl::StatusOr<std::string> RequestRecovery(Commands* commands, const std::string& given,
                                            const char* action, const JobOptions& options,
                                            absl::Time now) {
  ASSIGN_OR_RETURN(api::TikvCluster cluster, ManagedCluster(commands, given));
  if (const api::RecoveryStatus& earlier = cluster.status.recovery;
      earlier.phase == api::kRunning && !earlier.progress.empty()) {
    return tikv::FailedPrecondition("a recovery is running: follow it with `kubectl logs -f {}`",
                                    earlier.pod);
  }
  const std::string name = cluster.meta.name;
  const std::string request = api::ToText(api::ToJson(
      api::RecoveryRequest{action, cluster.meta.uid, absl::FormatTime(now, absl::UTCTimeZone()),
                           options.lost_stores, options.dry_run}));
  const api::Json patch = {{"metadata", {{"annotations", {{api::kRecoverAnnotation, request}}}}}};
  RETURN_IF_ERROR(
      commands->client()->Merge({&api::kTikvClusters, commands->ns(), name}, patch).status());
  const api::RecoveryStatus& status = cluster.status.recovery;
  RETURN_IF_ERROR(FollowJob([&]() -> absl::StatusOr<api::JobStatus> {
    ASSIGN_OR_RETURN(cluster, Fetch<api::TikvCluster>(commands, name));
    if (status.request == request)
      return api::JobStatus{status.phase, status.message, status.progress};
    if (cluster.meta.Annotation(api::kRecoverAnnotation) == request) return api::JobStatus();
    return absl::AbortedError("another request has replaced this one");
  }));
  return commands->Logs(status.pod, {.lines = 1'000'000})
      .value_or(
          fmt::format("{}\nThe log of pod {} has the details.\n", status.message, status.pod));
}

api::Json PromotionPatch(const api::TikvCluster& standby, const JobOptions& options) {
  const api::StandbyStatus& status = standby.status.standby;
  api::Json patch;
  if (options.accept_loss || standby.spec.promotion || api::IsDemoted(standby)) {
    const int64_t last = std::max(status.promotion.value_or(0),
                                  standby.spec.promotion.value_or(api::PromotionRequest()).number);
    patch["spec"]["promotion"] = {
        {"number", last + 1}, {"acceptLoss", options.accept_loss}, {"detach", options.detach}};
    return patch;
  }
  // The operator of 0.2.0 knows these too.
  patch["spec"]["bootstrap"]["standby"]["promote"] = true;
  if (options.detach) patch["spec"]["bootstrap"]["standby"]["detach"] = true;
  return patch;
}

api::JobStatus PromotionOf(const api::TikvCluster& cluster) {
  const api::StandbyStatus& status = cluster.status.standby;
  if (status.phase == api::kPromoted) return {api::kComplete};
  if (status.phase != api::kPromoting) {
    if (cluster.status.observed_generation < cluster.meta.generation) return {};
    if (!api::RequestedPromotion(cluster))
      return {api::kFailed, "an edit has removed the request for the promotion"};
  }
  return {api::kRunning, status.message.empty() ? "" : status.message + " (the operator retries)",
          status.progress};
}

}  // namespace

absl::StatusOr<std::string> BackUp(Commands* commands, const std::string& cluster,
                                   const JobOptions& options, absl::Time now) {
  ASSIGN_OR_RETURN(const api::TikvCluster source, ManagedCluster(commands, cluster));
  if (!source.spec.backup)
    return tikv::FailedPrecondition("{} has no spec.backup that says where backups go",
                                    source.meta.name);
  const std::string name =
      source.meta.name + absl::FormatTime("-manual-%Y%m%d-%H%M%S", now, absl::UTCTimeZone());
  api::Json object = spec::Frame(api::kTikvBackups, commands->ns(), name,
                                 {{api::kClusterLabel, source.meta.name}}, {});
  object["spec"] = api::ToJson(api::BackupSpec{source.meta.name, options.incremental});
  RETURN_IF_ERROR(commands->client()->Create(api::kTikvBackups, object).status());
  if (options.no_wait) return fmt::format("tikvbackup/{} created\n", name);
  api::TikvBackup backup;
  const api::BackupStatus& status = backup.status;
  RETURN_IF_ERROR(FollowJob([&]() -> absl::StatusOr<api::JobStatus> {
    ASSIGN_OR_RETURN(backup, Fetch<api::TikvBackup>(commands, name));
    return api::JobStatus{status.phase, status.message, status.progress};
  }));
  return fmt::format("backup {} is complete: {}, as of {}, {}\n", status.name, status.type,
                     status.time, tikv::HumanBytes(static_cast<uint64_t>(status.bytes)));
}

absl::StatusOr<std::string> Promote(Commands* commands, const std::string& cluster,
                                    const JobOptions& options) {
  ASSIGN_OR_RETURN(api::TikvCluster standby, ManagedCluster(commands, cluster));
  const std::string name = standby.meta.name;
  const api::StandbyStatus& status = standby.status.standby;
  if (status.phase == api::kPromoted) return name + " has been promoted already\n";
  if (!api::IsStandby(standby))
    return tikv::FailedPrecondition("{} is not a standby: it has no spec.bootstrap.standby", name);
  const api::Json patch = PromotionPatch(standby, options);
  RETURN_IF_ERROR(
      commands->client()->Merge({&api::kTikvClusters, commands->ns(), name}, patch).status());
  RETURN_IF_ERROR(FollowJob([&]() -> absl::StatusOr<api::JobStatus> {
    ASSIGN_OR_RETURN(standby, Fetch<api::TikvCluster>(commands, name));
    return PromotionOf(standby);
  }));
  return fmt::format("{} is promoted and accepts writes{}\n{}", name,
                     status.time == api::kNever
                         ? ""
                         : "; it has all commits up to " + api::FormatTime(status.time),
                     status.message.empty() ? "" : "warning: " + status.message + "\n");
}

absl::StatusOr<std::string> RecoverQuorum(Commands* commands, const JobOptions& options,
                                          absl::Time now) {
  ASSIGN_OR_RETURN(const auto store, Fetch<api::TikvStore>(commands, options.lost_stores.front()));
  if (options.confirmed || options.dry_run)
    return RequestRecovery(commands, store.spec.cluster, api::kRecoverQuorum, options, now);
  return tikv::FailedPrecondition(
      "recover-quorum removes these stores for good, and can lose acknowledged writes.\nNothing "
      "was changed; add --dry-run to see the affected ranges, or --yes to proceed.");
}

absl::StatusOr<std::string> RebuildPd(Commands* commands, const std::string& cluster,
                                      const JobOptions& options, absl::Time now) {
  if (options.confirmed) return RequestRecovery(commands, cluster, api::kRebuildPd, options, now);
  return tikv::FailedPrecondition(
      "rebuild-pd starts PD empty and fills it from the stores. All keys stay, but keyspace names "
      "and the settings that are not in the TikvCluster are lost.\nNothing was changed; add --yes "
      "to proceed.");
}

}  // namespace tikv_operator::kubectl
