#include "backup/migration/migrate.h"

#include "backup/cluster/collector.h"
#include "backup/cluster/history.h"
#include "backup/cluster/source_checks.h"
#include "backup/migration/repair.h"
#include "backup/repository/deletion.h"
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
    RETURN_IF_ERROR(ClaimCluster(&to_,
                                 {.phase = RestorePhase::kLoading,
                                  .job = fmt::format("migration from cluster {}", from_.id()),
                                  .source = from_.id(),
                                  .history = NewEpoch(&to_, "migration", 0).Encode()},
                                 kvrpcpb::APIVersion_Name(from_.api()), &claim_));
    if (claim_.state().sealed()) {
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
    if (!options_.finish) {
      // So that little is left to repair while the writers are stopped.
      if (has_txn_part) RETURN_IF_ERROR(Repair().status());
      return result_;
    }

    if (has_txn_part) RETURN_IF_ERROR(CheckNoCommits());  // Early, before the long steps.
    if (result_.has_raw_part) RETURN_IF_ERROR(CopyRaw());
    if (has_txn_part) RETURN_IF_ERROR(VerifyTxn());
    ASSIGN_OR_RETURN(const uint64_t now, from_.Timestamp());
    RETURN_IF_ERROR(to_.RaiseTimestamp(now));
    ASSIGN_OR_RETURN(const RecordedSettings last, ReadSourceSettings());
    RETURN_IF_ERROR(last.Fill(claim_, &progress_));
    RETURN_IF_ERROR(OpenCluster(&to_, result_.ts, &claim_));
    from_.ReleaseGc(ChainHolder(repository_));
    return result_;
  }

 private:
  absl::StatusOr<RecordedSettings> ReadSourceSettings() {
    ASSIGN_OR_RETURN(RecordedSettings now, RecordedSettings::OfCluster(&from_));
    if (options_.without_access) now.access = {};
    absl::StatusOr<EtcdKeys> keys = ReadEtcdKeys(&from_);
    if (absl::IsUnavailable(keys.status()) || absl::IsDeadlineExceeded(keys.status()))
      return keys.status();
    if (!keys.ok())
      now.warning =
          fmt::format("the source's etcd keys were not copied: {}", Message(keys.status()));
    now.etcd_keys = std::move(keys).value_or(EtcdKeys());
    return now;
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

  absl::StatusOr<Checksum> Repair() {
    return RepairDifferences(
        {&from_, &to_, &repository_, &claim_, &restorer_, &options_.backup, &progress_},
        result_.ts);
  }

  absl::Status VerifyTxn() {
    ASSIGN_OR_RETURN(const Checksum source, Repair());
    result_.verified += source;
    return CheckNoCommits();
  }

  // Writers may have run since an earlier attempt, and raw keys have no versions to show it.
  absl::StatusOr<Manifest> BackUpRaw(const std::string& name) {
    ASSIGN_OR_RETURN(const Catalog catalog, repository_.catalog().Load(from_.id()));
    RETURN_IF_ERROR(
        DeleteBackup(&repository_, catalog, {.name = name, .forget_removal = true}, &progress_)
            .status());
    BackupOptions options = options_.backup;
    options.kind = BackupOptions::Kind::kFull;
    options.only = kRawPart;
    options.name = name;
    return CreateBackup(&from_, &repository_, options, &progress_);
  }

  absl::Status ReplaceRaw(const Manifest& backup) {
    RETURN_IF_ERROR(PrepareTarget(backup));
    // Older stores would delete the long values of transactions too.
    if (to_.can_hand_over())
      RETURN_IF_ERROR(ClearKeys(&to_, kRawPart, RangeSet::All(), claim_.fence()));
    return restorer_.LoadRaw(backup, {});
  }

  absl::Status CopyRaw() {
    const MonotonicTime begin = from_.clock().Now();
    ASSIGN_OR_RETURN(const Manifest backup, BackUpRaw(kRawPart));
    const Checksum& copied = backup.parts.at(kRawPart).checksum;
    ASSIGN_OR_RETURN(const Checksum now, MeasureSource(kRawPart));
    if (now != copied && (from_.api() == kvrpcpb::V1 || now.keys >= copied.keys))
      return RawWritersRun();
    RETURN_IF_ERROR(ReplaceRaw(backup));
    if (now != copied) return CheckOnlyExpired(from_.clock().Now() - begin);
    result_.verified += copied;
    return absl::OkStatus();
  }

  // The source has fewer keys than were copied.  A second copy must have the same keys as the
  // first, apart from those that expire before this check ends.
  absl::Status CheckOnlyExpired(Duration copy_time) {
    if (!to_.can_hand_over())
      return FailedPrecondition(
          "raw keys expire or are deleted in the source; telling that from a writer needs the "
          "cluster format of 0.3.0 in the target");
    progress_.Note(
        "raw keys have expired during the copy; copying again to check that nobody writes");
    const WallTime horizon = to_.clock().Wall() + 3 * copy_time + std::chrono::seconds(10);
    const auto measure = [&] {
      return restorer_.MeasureRawKeys(RangeSet::All(), static_cast<uint64_t>(horizon.seconds()));
    };
    ASSIGN_OR_RETURN(const Checksum first, measure());
    ASSIGN_OR_RETURN(const Manifest again, BackUpRaw(kRawPart));
    RETURN_IF_ERROR(ReplaceRaw(again));
    ASSIGN_OR_RETURN(const Checksum second, measure());
    result_.verified += second;
    return first == second ? absl::OkStatus() : RawWritersRun();
  }

  static absl::Status RawWritersRun() {
    return FailedPrecondition(
        "clients still write raw keys to the source: stop them, and run this again");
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
