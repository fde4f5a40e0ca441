// tikv-ctl restore and migrate.
#include <fmt/format.h>

#include "backup/log/demotion.h"
#include "backup/log/forgotten_role.h"
#include "backup/migration/migrate.h"
#include "backup/restore/restore.h"
#include "backup/settings/access_restorer.h"
#include "backup/settings/keyspaces.h"
#include "client/admin/typed_key.h"
#include "client/ctl/backup/remote_cluster.h"
#include "client/ctl/backup/workspace.h"
#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "protocol/backup.h"
#include "protocol/pd_recovery.h"
#include "protocol/reason.h"

namespace tikv::client {
namespace {

using Json = nlohmann::json;
using Scope = RestoreClaim::Scope;

absl::StatusOr<std::optional<KeySelection>> SelectionOf(const BackupCommand& command) {
  KeySelection keys{command.keyspace,
                    command.to_keyspace,
                    command.prefix,
                    command.to_prefix,
                    {command.start, command.end}};
  if ((keys.keyspace + keys.prefix + keys.range.start + keys.range.end).empty())
    return std::nullopt;
  for (std::string* key : {&keys.prefix, &keys.to_prefix, &keys.range.start, &keys.range.end}) {
    constexpr size_t kMaxKeyBytes = 4096;
    ASSIGN_OR_RETURN(*key, ParseTypedKey(*key, command.hex));
    if (key->size() > kMaxKeyBytes)
      return InvalidArgument("a prefix or bound has up to {} bytes", kMaxKeyBytes);
  }
  if (!RangeSet::Before(keys.range.start, keys.range.end))
    return InvalidArgument("--start must be less than --end");
  if (keys.to_keyspace.empty()) keys.to_keyspace = keys.keyspace;
  if (keys.to_prefix.empty()) keys.to_prefix = keys.prefix;
  return keys;
}

AccessChoice AccessChoiceOf(const BackupCommand& command) {
  if (command.without_access) return AccessChoice::kSkip;
  return command.regrant ? AccessChoice::kRegrant : AccessChoice::kRestore;
}

std::string RequestOf(const BackupCommand& command, const std::string& url) {
  std::string request = url;
  for (const auto& [option, value] : {std::pair("cluster-id", command.cluster_id),
                                      {"name", command.name},
                                      {"time", command.time},
                                      {"only", command.only}}) {
    if (!value.empty()) request += fmt::format(" --{} {}", option, value);
  }
  return request;
}

// 0.1.0 has not recorded the request, so what is known of it has to do.
bool WasRequested(const RestoreState& state, const BackupCommand& command,
                  const std::string& request) {
  if (!state.request.empty()) return state.request == request;
  return state.ts != 0 &&
         (command.cluster_id.empty() || command.cluster_id == std::to_string(state.source)) &&
         (command.time.empty() ||
          TimeText(ParseTime(command.time).value_or(0)) == TimeText(state.ts)) &&
         (command.name.empty() || state.job.find("/" + command.name + " ") != std::string::npos);
}

absl::StatusOr<std::string> ReportEarlierRestore(const RestoreState& state,
                                                 const BackupCommand& command,
                                                 const std::string& request, bool json,
                                                 Workspace* work) {
  if (!WasRequested(state, command, request))
    return protocol::WithReason(
        protocol::Reasons::CLUSTER_HAS_DATA,
        FailedPrecondition("the cluster has data from another restore, the {}; use a new cluster",
                           state.job));
  Json out = RestoredJson(state);
  out["already_restored"] = true;
  if (!state.warnings.empty()) work->progress.Warn(state.warnings);
  if (!state.inexact.empty()) out["inexact_ranges"] = RangesJson(state.inexact);
  return json ? work->JsonOutput(out)
              : fmt::format("Nothing was restored: the {} has finished already.\n", state.job);
}

absl::StatusOr<std::string> AbortJob(ClusterLink* cluster, RestoreClaim* claim,
                                     const BackupCommand& command, bool json) {
  const RestoreState state = claim->state();
  if (state.follows() && !command.keep_data)
    return FailedPrecondition(
        "the cluster is a standby: use `tikv-ctl standby promote`, or add --keep-data to open it "
        "with what may be parts of transactions, and without the commits that it has not applied. "
        "If its primary is alive, both then take writes");
  const bool written = !state.part.empty();
  const bool clear = claim->partial() && !command.keep_data;
  if (clear && written && state.had_versions && !state.sealed() && !command.drop_history) {
    return FailedPrecondition(
        "removing the restored keys would also remove the versions of keys that were deleted there "
        "earlier: add --drop-history, or --keep-data");
  }
  if (state.standby) RETURN_IF_ERROR(Demotion::Forget(cluster));
  RETURN_IF_ERROR(claim->Abort(clear));
  // The job may have been given up long ago, and the cluster have been a primary since.
  if (state.phase == RestorePhase::kAborted && !claim->partial() && command.keep_data &&
      cluster->is_current())
    RETURN_IF_ERROR(LiftAllFences(cluster));
  if (json) return Indented({{"aborted", state.job}, {"incomplete", written && !clear}});
  if (state.follows())
    return "The cluster takes writes. Unless it had been promoted, its last transactions may be "
           "incomplete.\nIts PD lacks the etcd keys that a promotion loads; `restore URL "
           "--settings-only --time TIME` adds them.\n";
  return fmt::format("Gave up the {}.{}\n", state.job,
                     written && !clear ? " Clients now see its incomplete data." : "");
}

absl::StatusOr<std::string> AbortRestore(ClusterLink* cluster, const BackupCommand& command,
                                         bool json) {
  for (const Scope scope : {Scope::kPartial, Scope::kWhole}) {
    ASSIGN_OR_RETURN(RestoreClaim claim, RestoreClaim::Read(cluster, scope));
    if (claim.state().unfinished()) return AbortJob(cluster, &claim, command, json);
  }
  if (!command.keep_data || !cluster->is_current())
    return FailedPrecondition(
        "no restore into this cluster is unfinished; if PD has lost its record of one, add "
        "--keep-data. That also opens a standby or a replaced primary, so that two clusters take "
        "writes: read the warnings of `tikv-ctl cluster` first");
  RETURN_IF_ERROR(LiftAllFences(cluster));
  return json ? Indented({{"aborted", ""}}) : "All ranges are open to clients.\n";
}

// Backups that were made since PD was rebuilt may lack what it has lost.  "" if there are none, or
// no earlier ones.
absl::StatusOr<std::string> TimeBeforeRebuild(ClusterLink* cluster, const Catalog& catalog,
                                              Progress* progress) {
  ASSIGN_OR_RETURN(const std::string item, cluster->items().Read(protocol::kRebuildItem));
  const uint64_t rebuilt = LeadingNumber(item);
  uint64_t last = 0;
  bool has_later = false;
  for (const Window& window : catalog.Windows()) {
    if (window.from_ts <= rebuilt) last = std::min(window.to_ts, rebuilt);
    has_later |= window.to_ts > rebuilt;
  }
  if (last == 0 || !has_later) return "";
  progress->Note(
      fmt::format("using the last state before PD was rebuilt at {}; --time chooses another",
                  TimeText(rebuilt)));
  return std::to_string(last);
}

absl::StatusOr<std::string> RestoreOnlySettings(ClusterLink* cluster, BackupCommand command,
                                                bool json, Workspace* work) {
  ASSIGN_OR_RETURN(const Catalog catalog, work->OneCatalog(command));
  ASSIGN_OR_RETURN(RestoreClaim claim, RestoreClaim::Read(cluster, Scope::kWhole));
  const bool is_source =
      catalog.succession.LastTenureOf(cluster->id(), catalog.cluster_id).has_value();
  // Another cluster's keyspace ids would give clients the wrong data.
  if (!is_source && catalog.cluster_id != claim.state().source)
    return FailedPrecondition("the backups are of cluster {}, whose data this one does not hold",
                              catalog.cluster_id);
  if (command.name.empty() && command.time.empty()) {
    // The source may have moved on since this cluster was restored from it.
    ASSIGN_OR_RETURN(command.time, is_source ? TimeBeforeRebuild(cluster, catalog, &work->progress)
                                             : std::to_string(claim.state().ts));
  }
  ASSIGN_OR_RETURN(const RestoreSource source, SourceOf(catalog, command));
  ASSIGN_OR_RETURN(const LogPiece log,
                   LogReader(&*work->repository, catalog.cluster_id, source.generation)
                       .ReadNotes(source.point.ts, source.log_ts));
  ASSIGN_OR_RETURN(RecordedSettings settings, RecordedSettings::Read(&*work->repository, source,
                                                                     log, AccessChoiceOf(command)));
  if (!command.regrant)
    RETURN_IF_ERROR(
        AccessRestorer(cluster, &work->progress).Withhold(&settings.access, /*also_mode=*/true));
  RETURN_IF_ERROR(settings.AddTo(cluster, &work->progress));
  // Regions may still lack a quorum, which must not keep the settings from being restored.
  if (ClusterLink brief = cluster->WithPatience(std::chrono::seconds(5));
      HasUnlistedKeyspaces(&brief).value_or(false))
    work->progress.Warn(
        "the cluster still has data of keyspaces that PD does not list; repeat this with a --time "
        "at which they existed");
  if (json)
    return work->JsonOutput(RestoredJson({.source = catalog.cluster_id, .ts = source.TxnTime()}));
  return fmt::format("Restored keyspaces and settings as of {}.\n", TimeText(source.TxnTime()));
}

// Backups of 0.1.0 do not say whether they were made with --only.
void WarnOfMissingPart(const Catalog& catalog, const RestoreSource& source, Progress* progress) {
  if (source.has_txn && source.raw != nullptr) return;
  const Manifest& last = *source.point.chain.back();
  const bool has_other_kind = std::ranges::any_of(
      catalog.complete, [&](const auto& other) { return other.second.Kind() != last.Kind(); });
  if (!last.only.empty() || last.api_version == "V2" ||
      (last.details_sha256.empty() && has_other_kind))
    progress->Warn(
        fmt::format("backup {} has one kind of data, as with --only {}", last.name, last.Kind()));
}

std::string ReportRestore(const RestoreState& state, const RestoreResult& result, bool partial,
                          bool json, Workspace* work) {
  Json out = RestoredJson(state);
  if (!result.inexact.empty()) out["inexact_ranges"] = RangesJson(result.inexact);
  if (partial) out["keys"] = result.keys;
  if (json) return work->JsonOutput(out);
  return fmt::format("Restored {}cluster {} as of {}.\n",
                     partial ? fmt::format("{} keys of ", result.keys) : "", state.Primary(),
                     TimeText(state.ts));
}

absl::StatusOr<std::string> FirstAllowedLocation(const Common& common, ClusterLink* cluster) {
  ASSIGN_OR_RETURN(const std::vector<metapb::Store> stores, cluster->Stores());
  PdApi status_api = cluster->rest();
  status_api.urls.clear();
  for (const metapb::Store& store : stores)
    status_api.urls.push_back((common.ca.empty() ? "http://" : "https://") +
                              store.status_address());
  const Json allowed = MemberOf(MemberOf(status_api.Read("/config").value_or(nullptr), "backup"),
                                "allowed-locations");
  if (allowed.is_array() && !allowed.empty() && allowed[0].is_string())
    return allowed[0].get<std::string>();
  return FailedPrecondition(
      "the data passes through a folder or bucket: name one with --via, within the target's "
      "backup.allowed-locations");
}

std::string MigrationText(const MigrationResult& result, bool finished, const std::string& url) {
  if (finished) {
    return fmt::format(
        "Migrated and verified {} keys ({}). Point the clients at the new cluster.\n{} is no "
        "longer needed.\n",
        result.verified.keys, HumanBytes(result.verified.bytes), url);
  }
  std::string text;
  if (result.ts != 0)
    text =
        fmt::format("Copied all commits up to {}; the last increment took {:.1f} s.\n",
                    TimeText(result.ts), std::chrono::duration<double>(result.last_round).count());
  if (result.has_raw_part) text += "Raw data is copied only by --finish.\n";
  return text + "Run this again to catch up. To switch over, stop the writers and add --finish.\n";
}

std::string WarningOf(ForgottenFence fence, uint64_t cluster_id) {
  switch (fence) {
    case ForgottenFence::kNone:
      break;
    case ForgottenFence::kUnknown:
      return "PD has not heard from any region since its recovery, so it cannot tell whether they "
             "serve; run this again in a moment";
    case ForgottenFence::kReadOnly:
      return fmt::format(
          "this cluster is read-only for a switchover or failover that its PD has forgotten. Stop "
          "any `standby promote`, and run `standby switchover --cancel` on a standby. Only if that "
          "says \"The primary is cluster {}\", open this cluster with `restore --abort "
          "--keep-data`",
          cluster_id);
    case ForgottenFence::kStandby:
      return "this cluster serves nothing, because it is a standby and its PD has forgotten that: "
             "run `backup follow` on it, which says whether it has been promoted. If not, make a "
             "new standby from an empty cluster";
    case ForgottenFence::kRestore:
      return "some ranges are closed for a restore that this cluster's PD has forgotten. "
             "`restore --abort --keep-data` opens them, but their data may be incomplete";
  }
  return "";
}

void WarnOfForgottenFence(ClusterLink* cluster) {
  const ForgottenFence fence = FindForgottenFence(cluster).value_or(ForgottenFence::kNone);
  if (fence != ForgottenFence::kNone)
    fmt::print(stderr, "warning: {}\n", WarningOf(fence, cluster->id()));
}

// Returns whether it has warned.
bool WarnOfMissedPromotion(ClusterLink* cluster, const RestoreState& state) {
  if (!state.follows() || !WasRecoveredSince(cluster, state).value_or(false)) return false;
  fmt::print(stderr,
             "warning: PD takes this cluster for a standby, but may have missed a promotion, "
             "since there was a recovery; `backup follow` on it says whether it is the primary\n");
  return true;
}

void DescribeJob(ClusterLink* cluster, const RestoreState& state) {
  if (!state.unfinished() || (state.token == 0 && state.part.empty())) return;
  if (WarnOfMissedPromotion(cluster, state)) return;
  if (state.follows()) {
    fmt::print(stderr, "This is a read-only standby of cluster {}, as of {}.\n", state.Primary(),
               TimeText(state.standby.value().position));
  } else if (!state.aborted()) {
    fmt::print(stderr, "warning: this cluster may be incomplete, since the {} has not finished\n",
               state.job);
  } else if (!state.standby || !HasSucceededItsSource(cluster, state).value_or(false)) {
    fmt::print(stderr, "warning: this cluster may be incomplete, since the {} was given up\n",
               state.job);
  }
}

}  // namespace

void WarnIfIncomplete(const Common& common) {
  ClusterLink cluster(NewRemoteCluster(common), std::chrono::seconds(1));
  const absl::StatusOr<DemotionState> demotion = Demotion::Read(&cluster);
  if (!demotion.ok()) return;
  if (demotion->under_way())
    fmt::print(stderr,
               "warning: writes are paused for a switchover, which needs `tikv-ctl backup follow` "
               "to run and to reach the bucket; if that hangs, start another\n");
  WarnOfForgottenFence(&cluster);
  for (const Scope scope : {Scope::kWhole, Scope::kPartial}) {
    auto claim = RestoreClaim::Read(&cluster, scope);
    if (!claim.ok()) return;
    if (scope == Scope::kWhole && demotion->phase == DemotionPhase::kDeposed &&
        !claim->state().fenced())
      fmt::print(stderr, "warning: this cluster is read-only, because a standby has replaced it\n");
    DescribeJob(&cluster, claim->state());
  }
}

void WarnIfRoleIsInDoubt(const Common& common) {
  ClusterLink cluster(NewRemoteCluster(common), std::chrono::seconds(1));
  auto claim = RestoreClaim::Read(&cluster, Scope::kWhole);
  if (claim.ok() && !WarnOfMissedPromotion(&cluster, claim->state()))
    WarnOfForgottenFence(&cluster);
}

absl::StatusOr<std::string> RunRestore(const Common& common, const BackupCommand& command) {
  RestoreOptions options{.access = AccessChoiceOf(command)};
  ASSIGN_OR_RETURN(options.rate_limit, RateOf(command));
  ASSIGN_OR_RETURN(options.selection, SelectionOf(command));
  Workspace work;
  if (!command.abort && command.url.empty()) return InvalidArgument("url is required");
  if (!command.abort) RETURN_IF_ERROR(work.Open(command));
  ASSIGN_OR_RETURN(const auto cluster, ConnectTo(common, command));
  if (command.abort) return AbortRestore(cluster.get(), command, common.json());
  if (command.settings_only)
    return RestoreOnlySettings(cluster.get(), command, common.json(), &work);

  ASSIGN_OR_RETURN(
      RestoreClaim claim,
      RestoreClaim::Read(cluster.get(), options.selection ? Scope::kPartial : Scope::kWhole));
  const RestoreState& state = claim.state();
  options.request = RequestOf(command, work.repository->Url());
  if (command.once && state.finished())
    return ReportEarlierRestore(state, command, options.request, common.json(), &work);
  ASSIGN_OR_RETURN(Catalog catalog, work.OneCatalog(command));
  // "The latest" stays what it was when the restore began.
  if (state.unfinished() && state.source == catalog.cluster_id &&
      WasRequested(state, command, options.request)) {
    if (state.backup_ts != 0 || (command.name.empty() && command.time.empty()))
      catalog.DropAfter(state.backup_ts != 0 ? state.backup_ts : state.ts, state.ts);
    catalog.log = LogIndex(catalog.log.pieces(), state.log_ts);
  }
  ASSIGN_OR_RETURN(options.source, work.SourceToRestore(&catalog, command));
  if (options.source.generation < catalog.succession.promotions.size() && command.name.empty() &&
      command.time.empty())
    work.progress.Warn(fmt::format(
        "cluster {} was promoted and has taken this one's place, and may have later commits",
        catalog.succession.Primary(catalog.cluster_id)));
  const bool has_warned = state.sealed() && state.unfinished() && !state.aborted();
  if (command.only.empty() && !has_warned)
    WarnOfMissingPart(catalog, options.source, &work.progress);
  ASSIGN_OR_RETURN(const RestoreResult result,
                   Restore(cluster.get(), &*work.repository, &claim, options, &work.progress));
  return ReportRestore(state, result, claim.partial(), common.json(), &work);
}

absl::StatusOr<std::string> RunMigrate(const Common& common, const BackupCommand& command) {
  MigrationOptions options{.finish = command.finish, .without_access = command.without_access};
  ASSIGN_OR_RETURN(options.backup, OptionsOf(command));
  Common source = common, target = common;
  source.pd = command.from;
  target.pd = command.to;
  if (!command.from_ca.empty() || command.from.starts_with("http://"))
    std::tie(source.ca, source.cert, source.key) =
        std::tie(command.from_ca, command.from_cert, command.from_key);
  ASSIGN_OR_RETURN(const auto from, ConnectTo(source, command));
  ASSIGN_OR_RETURN(const auto to, ConnectTo(target, command));
  BackupCommand located = command;
  if (located.url.empty()) {
    ASSIGN_OR_RETURN(located.url, FirstAllowedLocation(target, to.get()));
  }
  Workspace work;
  RETURN_IF_ERROR(work.Open(located, fmt::format("migration-to-{}", to->id())));
  ASSIGN_OR_RETURN(const MigrationResult result,
                   Migrate(from.get(), to.get(), &*work.repository, options, &work.progress));
  if (!common.json()) return MigrationText(result, command.finish, work.repository->Url());
  return work.JsonOutput(
      {{"finished", command.finish},
       {"timestamp", std::to_string(result.ts)},
       {"verified_keys", result.verified.keys},
       {"last_increment_seconds", std::chrono::duration<double>(result.last_round).count()}});
}

}  // namespace tikv::client
