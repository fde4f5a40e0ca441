// tikv-ctl backup follow, backup status and standby.
#include <fmt/format.h>
#include <unistd.h>

#include <csignal>

#include "backup/log/follow.h"
#include "backup/standby/standby.h"
#include "client/ctl/backup/workspace.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

// The next run resumes from any point.  The first process of a container has no default action.
void ExitOnSignals() {
  for (const int number : {SIGINT, SIGTERM}) std::signal(number, [](int) { _exit(0); });
}

absl::StatusOr<nlohmann::json> ReadPosition(const Common& common, const char* name,
                                            const char* missing) {
  http::Client http(common.Http());
  const PdApi pd{&http, common.Urls(), common.timeout()};
  ASSIGN_OR_RETURN(const nlohmann::json status, pd.Read("/pd/api/v1/backup/status"));
  if (MemberOf(status, name).is_null()) return absl::NotFoundError(missing);
  return MemberOf(status, name);
}

absl::StatusOr<StandbyOptions> StandbyOptionsOf(const BackupCommand& command) {
  StandbyOptions options{.cluster_id = command.cluster_id,
                         .without_access = command.without_access,
                         .reload = command.reload};
  if (command.planned) options.mode = PromotionMode::kSwitchover;
  if (command.accept_loss) options.mode = PromotionMode::kAcceptLoss;
  if (command.detach) options.mode = PromotionMode::kDetach;
  ASSIGN_OR_RETURN(options.max_pause, DurationOption("--max-pause", command.max_pause));
  ASSIGN_OR_RETURN(options.rate_limit, RateOf(command));
  return options;
}

std::string PositionText(const nlohmann::json& position) {
  return fmt::format("all commits up to {}, {} s ago", CellOf(MemberOf(position, "time")),
                     CellOf(MemberOf(position, "lag_seconds")));
}

}  // namespace

absl::StatusOr<std::string> RunBackupFollow(const Common& common, const BackupCommand& command) {
  if (command.stop) {
    if (ReadPosition(common, "standby", "").ok())
      return FailedPrecondition(
          "this cluster is a standby; end the continuous backup at its primary");
    http::Client http(common.Http());
    const PdApi pd{&http, common.Urls(), common.timeout()};
    return pd.Change("DELETE", "/pd/api/v1/backup/log", nullptr, common.json());
  }
  if (command.url.empty()) return InvalidArgument("url is required");
  FollowOptions options{.spill_dir = command.spill_dir};
  ASSIGN_OR_RETURN(options.backup, OptionsOf(command));
  options.backup.kind = BackupOptions::Kind::kIncremental;
  ASSIGN_OR_RETURN(options.interval, DurationOption("--interval", command.interval));
  ASSIGN_OR_RETURN(options.keep_log, DurationOption("--keep-log", command.keep_log));
  ASSIGN_OR_RETURN(options.spill_bytes, SizeOption("--spill-limit", command.spill_limit, 1 << 20));
  if (options.interval > options.backup.hold_gc / 64)
    return InvalidArgument("--hold-gc must be at least 64 times --interval");
  Workspace work;
  if (!work.files.Exists(command.spill_dir + "/."))
    return InvalidArgument("--spill-dir: {} is not a folder", command.spill_dir);
  RETURN_IF_ERROR(work.Open(command));
  ASSIGN_OR_RETURN(const auto cluster, ConnectTo(common, command));
  ExitOnSignals();
  return Replicate(cluster.get(), &*work.repository, options, &work.progress);
}

absl::StatusOr<std::string> RunBackupStatus(const Common& common, const BackupCommand&) {
  WarnIfIncomplete(common);
  ASSIGN_OR_RETURN(const nlohmann::json log,
                   ReadPosition(common, "log", "the cluster has no continuous backup"));
  if (common.json()) return Indented(log);
  const nlohmann::json& coverage = MemberOf(log, "backed_up");  // Null until a writer has looked.
  const auto backed_up = [&](const char* kind) {
    const std::string time = TextAt(coverage, kind);
    return time.empty() ? "no backup is known to have them" : "the backups have them as of " + time;
  };
  return fmt::format(
      "The log has {}.\nIt has PD's settings up to the same time.\n{}.\nThe log has no etcd "
      "keys: {}.\n{}",
      PositionText(log),
      MemberOf(log, "lacks_raw_keys") == true || coverage.is_null() || coverage.contains("raw_keys")
          ? "The log has no raw keys: " + backed_up("raw_keys")
          : "Raw keys, if there are any, are in neither the log nor a backup",
      backed_up("etcd_keys"),
      MemberOf(coverage, "broken") == true
          ? "The log may not restore: the backups before it are missing or damaged. `backup "
            "follow` repairs that with a full backup.\n"
          : "");
}

absl::StatusOr<std::string> RunStandbyFollow(const Common& common, const BackupCommand& command) {
  ASSIGN_OR_RETURN(const StandbyOptions options, StandbyOptionsOf(command));
  Workspace work;
  RETURN_IF_ERROR(work.Open(command));
  ASSIGN_OR_RETURN(const auto cluster, ConnectTo(common, command));
  ExitOnSignals();
  RETURN_IF_ERROR(FollowLog(cluster.get(), &*work.repository, options, &work.progress));
  return common.json() ? Indented({{"following", false}}) : "A promotion has taken over.\n";
}

absl::StatusOr<std::string> RunStandbyStatus(const Common& common, const BackupCommand&) {
  const auto position = ReadPosition(common, "standby", "the cluster is not a standby");
  if (position.ok() || absl::IsNotFound(position.status())) WarnIfRoleIsInDoubt(common);
  ASSIGN_OR_RETURN(const nlohmann::json standby, position);
  if (common.json()) return Indented(standby);
  if (MemberOf(standby, "timestamp") == "0") return "The standby is loading its first backup.\n";
  return fmt::format("The standby has {}. It {}.\n{}", PositionText(standby),
                     MemberOf(standby, "readable") == true
                         ? "serves reads"
                         : "serves no reads until the log advances",
                     MemberOf(standby, "promoting") == true
                         ? "A promotion has begun. If it was interrupted, the standby stands still "
                           "until you repeat it or add --cancel.\n"
                         : "");
}

absl::StatusOr<std::string> RunStandbyPromote(const Common& common, const BackupCommand& command) {
  ASSIGN_OR_RETURN(const StandbyOptions options, StandbyOptionsOf(command));
  Workspace work;
  RETURN_IF_ERROR(work.Open(command));
  ASSIGN_OR_RETURN(const auto cluster, ConnectTo(common, command));
  if (command.cancel) {
    ASSIGN_OR_RETURN(const uint64_t primary,
                     CancelPromotion(cluster.get(), &*work.repository, options, &work.progress));
    if (common.json()) {
      nlohmann::json out = {{"promoting", false}};
      if (primary != 0) out["primary"] = std::to_string(primary);
      return work.JsonOutput(out);
    }
    if (primary == 0) return "The cluster stays a standby.\n";
    return fmt::format(
        "The cluster stays a standby. The primary is cluster {}. If that has paused its writes, "
        "its `backup follow` resumes them. If they stay paused, `tikv-ctl cluster` on the primary "
        "says why.\n",
        primary);
  }
  ASSIGN_OR_RETURN(const RestoreState state,
                   PromoteStandby(cluster.get(), &*work.repository, options, &work.progress));
  if (common.json()) return work.JsonOutput(RestoredJson(state));
  return fmt::format(
      "The cluster takes writes. It has all commits of cluster {} up to {}.\n{}", state.Primary(),
      TimeText(state.ts),
      command.detach
          ? "That cluster is not told of this, so it takes writes too if it is alive or returns.\n"
          : "");
}

}  // namespace tikv::client
