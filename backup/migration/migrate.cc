#include "backup/migration/migrate.h"

#include "backup/cluster/collector.h"
#include "backup/cluster/source_checks.h"
#include "backup/restore/restore.h"
#include "backup/settings/access_restorer.h"
#include "backup/settings/settings.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

class Migration {
 public:
  Migration(ClusterLink* from, ClusterLink* to, Repository* repository, RestoreClaim* claim,
            const MigrationOptions* options, Progress* progress)
      : from_(*from),
        to_(*to),
        repository_(*repository),
        claim_(*claim),
        options_(*options),
        progress_(*progress),
        restorer_(to, repository, claim, /*rate_limit=*/0, progress) {}

  absl::StatusOr<MigrationResult> Run() {
    if (from_.id() == to_.id()) return InvalidArgument("--from and --to are the same cluster");
    RETURN_IF_ERROR(DetectTtl(&from_));
    ASSIGN_OR_RETURN(const std::vector<std::string> parts,
                     ChooseParts(&from_, options_.backup.only));
    ASSIGN_OR_RETURN(const RecordedSettings first, ReadSourceSettings());
    RETURN_IF_ERROR(AccessRestorer(&to_, &progress_).Check(first.access));
    RETURN_IF_ERROR(ClaimCluster(
        &to_, {.job = fmt::format("migration from cluster {}", from_.id()), .source = from_.id()},
        kvrpcpb::APIVersion_Name(from_.api()), &claim_));
    if (claim_.state().sealed) {
      RETURN_IF_ERROR(claim_.Finish());
      from_.ReleaseGc(ChainHolder(repository_));
      return AlreadyExists(
          "an earlier run has verified the migration, and the cluster is now open");
    }
    // The grants come at the end, since they may change until then.
    RETURN_IF_ERROR(AccessRestorer(&to_, &progress_).AddMode(first.access));
    const bool has_txn_part = std::ranges::count(parts, kTxnPart) > 0;
    result_.has_raw_part = std::ranges::count(parts, kRawPart) > 0;
    if (has_txn_part && !result_.has_raw_part && from_.api() == kvrpcpb::V1)
      progress_.Note("copying transactional data; under API V1, raw keys are not copied with it");
    if (!has_txn_part && claim_.state().txn_ts != 0)
      return FailedPrecondition(
          "earlier runs have copied transactional data, which this one would leave outdated");
    if (has_txn_part) RETURN_IF_ERROR(CatchUp());
    if (!options_.finish) return result_;

    if (has_txn_part) RETURN_IF_ERROR(CheckNoCommits());  // Early, before the long steps.
    if (result_.has_raw_part) RETURN_IF_ERROR(CopyRaw());
    if (has_txn_part) RETURN_IF_ERROR(VerifyTxn());
    ASSIGN_OR_RETURN(const uint64_t now, from_.Timestamp());
    RETURN_IF_ERROR(to_.RaiseTimestamp(now));
    ASSIGN_OR_RETURN(const RecordedSettings last, ReadSourceSettings());
    RETURN_IF_ERROR(last.Fill(&to_, &progress_));
    RETURN_IF_ERROR(OpenCluster(&to_, result_.ts, &claim_));
    from_.ReleaseGc(ChainHolder(repository_));
    return result_;
  }

 private:
  absl::StatusOr<RecordedSettings> ReadSourceSettings() {
    SettingsNote now;
    ASSIGN_OR_RETURN(now.keyspaces, ReadKeyspaces(&from_));
    ASSIGN_OR_RETURN(now.settings, ReadSettings(&from_));
    if (options_.without_access) now.settings.erase(kAccessSetting);
    return RecordedSettings::Of(now);
  }

  absl::Status PrepareTarget(const Manifest& backup) {
    RETURN_IF_ERROR(RestoreKeyspaces(&to_, backup.keyspaces, &progress_));
    return to_.RaiseTimestamp(backup.ts);
  }

  absl::StatusOr<Checksum> MeasureSource(const std::string& part) {
    const Collection all{.request = NewBackupRequest(from_, part, result_.ts),
                         .progress = &progress_};
    ASSIGN_OR_RETURN(const ChecksumMap checksums, ComputeChecksums(&from_, all));
    return checksums.Total();
  }

  // Until increments are short, or stop getting shorter.  The first round may resume an old backup.
  absl::Status CatchUp() {
    constexpr Duration kShort = std::chrono::seconds(5);
    for (int round = 1;; ++round) {
      const MonotonicTime begin = from_.clock().Now();
      RETURN_IF_ERROR(CopyChanges());
      const Duration before = std::exchange(result_.last_round, from_.clock().Now() - begin);
      if (round > 1 && (result_.last_round < kShort || result_.last_round > before * 9 / 10))
        return absl::OkStatus();
    }
  }

  absl::Status CopyChanges() {
    ASSIGN_OR_RETURN(Catalog catalog, repository_.catalog().Load(from_.id()));
    // A second full copy would not delete what has gone since the first.
    if (catalog.complete.empty() && !claim_.state().part.empty())
      return FailedPrecondition("the earlier files of this migration are not at {}",
                                repository_.Url());
    BackupOptions backup = options_.backup;
    backup.kind = BackupOptions::Kind::kMigration;
    backup.only = kTxnPart;
    backup.name =
        fmt::format("round-{}", catalog.complete.size() - catalog.complete.count(kRawPart) + 1);
    ASSIGN_OR_RETURN(catalog.complete[backup.name],
                     CreateBackup(&from_, &repository_, backup, &progress_));
    ASSIGN_OR_RETURN(const RestorePoint point, catalog.Choose(backup.name, std::nullopt));
    result_.ts = point.ts;
    RETURN_IF_ERROR(PrepareTarget(*point.chain.back()));
    ASSIGN_OR_RETURN(const auto details, repository_.ReadDetails(point.chain));
    return restorer_.LoadTxn(RestorePlan::Of(point, details, {}), {});
  }

  absl::Status CheckNoCommits() {
    ASSIGN_OR_RETURN(const uint64_t now, from_.Timestamp());
    backup::BackupRequest request = NewBackupRequest(from_, kTxnPart, now);
    request.set_start_version(result_.ts);
    ASSIGN_OR_RETURN(const bool written, FindsData(&from_, {request}));
    return written ? FailedPrecondition(
                         "clients still write to the source: stop them, and run this again")
                   : absl::OkStatus();
  }

  absl::Status VerifyTxn() {
    ASSIGN_OR_RETURN(const Checksum source, MeasureSource(kTxnPart));
    if (const absl::Status s = restorer_.Compare(kTxnPart, RangeSet::All(), source); !s.ok()) {
      return absl::IsDataLoss(s) ? DataLoss(
                                       "{}. Imports and range deletions in the source have this "
                                       "effect. Start over with an empty cluster.",
                                       Message(s))
                                 : s;
    }
    result_.verified += source;
    return CheckNoCommits();
  }

  absl::Status CopyRaw() {
    // Writers may have run since an earlier attempt, and raw keys have no versions to show it.
    ASSIGN_OR_RETURN(const Catalog catalog, repository_.catalog().Load(from_.id()));
    for (const auto* backups : {&catalog.complete, &catalog.unfinished}) {
      if (backups->contains(kRawPart)) RETURN_IF_ERROR(repository_.Remove(backups->at(kRawPart)));
    }
    BackupOptions options = options_.backup;
    options.kind = BackupOptions::Kind::kFull;
    options.only = options.name = kRawPart;
    ASSIGN_OR_RETURN(const Manifest backup,
                     CreateBackup(&from_, &repository_, options, &progress_));
    const Checksum& copied = backup.parts.at(kRawPart).checksum;
    ASSIGN_OR_RETURN(const Checksum now, MeasureSource(kRawPart));
    if (from_.api() != kvrpcpb::V1 && now.keys < copied.keys) {
      progress_.Note(
          "raw keys have expired or were deleted during the copy, so it cannot be checked that "
          "their writers had stopped");
    } else if (now != copied) {
      return FailedPrecondition(
          "clients still write raw keys to the source: stop them, and run this again");
    }
    result_.verified += copied;
    RETURN_IF_ERROR(PrepareTarget(backup));
    absl::Status loaded = restorer_.LoadRaw(backup, {});
    if (!absl::IsDataLoss(loaded)) return loaded;
    return DataLoss(
        "{}. Raw keys that were deleted in the source between two attempts have this effect. "
        "Start over with an empty cluster.",
        Message(loaded));
  }

  ClusterLink& from_;
  ClusterLink& to_;
  Repository& repository_;
  RestoreClaim& claim_;
  const MigrationOptions& options_;
  Progress& progress_;
  Restorer restorer_;
  MigrationResult result_;
};

}  // namespace

absl::StatusOr<MigrationResult> Migrate(ClusterLink* from, ClusterLink* to, Repository* repository,
                                        const MigrationOptions& options, Progress* progress) {
  from->AvoidExtensions();
  ASSIGN_OR_RETURN(RestoreClaim claim, RestoreClaim::Read(to, RestoreClaim::Scope::kWhole));
  return Migration(from, to, repository, &claim, &options, progress).Run();
}

}  // namespace tikv::client
