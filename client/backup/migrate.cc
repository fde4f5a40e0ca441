#include "client/backup/migrate.h"

#include "client/backup/collector.h"
#include "client/backup/restore.h"
#include "lib/base/memcomparable.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

class Migration {
 public:
  Migration(ClusterLink* from, ClusterLink* to, Repository* repository,
            const MigrationOptions* options, Progress* progress)
      : from_(*from),
        to_(*to),
        repository_(*repository),
        options_(*options),
        progress_(*progress),
        restorer_(to, repository, /*rate_limit=*/0, progress) {}

  absl::StatusOr<MigrationResult> Run() {
    if (from_.id() == to_.id()) return InvalidArgument("--from and --to are the same cluster");
    RETURN_IF_ERROR(restorer_.Begin(
        {.job = fmt::format("migration from cluster {}", from_.id()), .source = from_.id()},
        kvrpcpb::APIVersion_Name(from_.api())));
    std::vector<std::string> parts = {options_.backup.only};
    if (options_.backup.only.empty()) {
      ASSIGN_OR_RETURN(parts, PartsOf(&from_));
      if (from_.api() == kvrpcpb::V1 && parts.front() == kTxnPart) RETURN_IF_ERROR(CheckNotMixed());
    }
    const bool has_txn_part = std::ranges::count(parts, kTxnPart) > 0;
    result_.has_raw_part = std::ranges::count(parts, kRawPart) > 0;
    if (has_txn_part) RETURN_IF_ERROR(CatchUp());
    if (!options_.finish) return result_;

    if (has_txn_part) RETURN_IF_ERROR(CheckNoCommits());  // Early, before the long steps.
    if (result_.has_raw_part) RETURN_IF_ERROR(CopyRaw());
    if (has_txn_part) RETURN_IF_ERROR(VerifyTxn());
    ASSIGN_OR_RETURN(const uint64_t now, from_.Timestamp());
    RETURN_IF_ERROR(to_.RaiseTimestamp(now));
    RETURN_IF_ERROR(restorer_.Finish());
    from_.ReleaseGc(ChainHolder(repository_));
    return result_;
  }

 private:
  // Upstream stores cannot be asked for raw keys alone, so this is a sample.
  absl::Status CheckNotMixed() {
    ASSIGN_OR_RETURN(const std::vector<std::string> keys, from_.SampleDefaultCf());
    for (std::string_view key : keys) {
      if (DecodeMemcomparable(&key) && key.size() == sizeof(uint64_t)) continue;
      return FailedPrecondition(
          "the source has both raw and transactional data; under API V1, choose one with --only");
    }
    progress_.Note("copying transactional data; under API V1, raw keys are not copied with it");
    return absl::OkStatus();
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
    ASSIGN_OR_RETURN(Catalog catalog, repository_.Load(from_.id()));
    ASSIGN_OR_RETURN(const RestoreState state, RestoreState::Read(&to_));
    // A second full copy would not delete what has gone since the first.
    if (catalog.complete.empty() && !state.part.empty())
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
    return restorer_.LoadTxn(point);
  }

  absl::Status CheckNoCommits() {
    ASSIGN_OR_RETURN(const uint64_t now, from_.Timestamp());
    backup::BackupRequest request = NewBackupRequest(from_, kTxnPart, now);
    request.set_start_version(result_.ts);
    ASSIGN_OR_RETURN(const bool written, FindsData(&from_, request));
    return written ? FailedPrecondition(
                         "clients still write to the source: stop them, and run this again")
                   : absl::OkStatus();
  }

  absl::Status VerifyTxn() {
    ASSIGN_OR_RETURN(
        const Checksum source,
        ComputeChecksum(&from_, NewBackupRequest(from_, kTxnPart, result_.ts), &progress_));
    if (const absl::Status s = restorer_.Compare(kTxnPart, source); !s.ok()) {
      return absl::IsDataLoss(s) ? DataLoss(
                                       "{} Imports and range deletions in the source have this "
                                       "effect too. Start over with an empty cluster.",
                                       Message(s))
                                 : s;
    }
    Count(source);
    return CheckNoCommits();
  }

  absl::Status CopyRaw() {
    // Writers may have run since an earlier attempt, and raw keys have no versions to show it.
    ASSIGN_OR_RETURN(const Catalog catalog, repository_.Load(from_.id()));
    for (const auto* backups : {&catalog.complete, &catalog.unfinished}) {
      if (backups->contains(kRawPart)) RETURN_IF_ERROR(repository_.Remove(backups->at(kRawPart)));
    }
    BackupOptions options = options_.backup;
    options.kind = BackupOptions::Kind::kFull;
    options.only = options.name = kRawPart;
    ASSIGN_OR_RETURN(const Manifest backup,
                     CreateBackup(&from_, &repository_, options, &progress_));
    const Checksum& copied = backup.parts.at(kRawPart).checksum;
    ASSIGN_OR_RETURN(const Checksum now,
                     ComputeChecksum(&from_, NewBackupRequest(from_, kRawPart, 0), &progress_));
    if (from_.api() != kvrpcpb::V1 && now.keys < copied.keys) {
      progress_.Note(
          "raw keys have expired or were deleted during the copy, so it cannot be checked that "
          "their writers had stopped");
    } else if (now != copied) {
      return FailedPrecondition(
          "clients still write raw keys to the source: stop them, and run this again");
    }
    Count(copied);
    absl::Status loaded = restorer_.LoadRaw(backup);
    if (!absl::IsDataLoss(loaded)) return loaded;
    return DataLoss(
        "{} Raw keys that were deleted in the source between two attempts have this effect too. "
        "Start over with an empty cluster.",
        Message(loaded));
  }

  void Count(const Checksum& part) {
    result_.verified.keys += part.keys;
    result_.verified.bytes += part.bytes;
  }

  ClusterLink& from_;
  ClusterLink& to_;
  Repository& repository_;
  const MigrationOptions& options_;
  Progress& progress_;
  Restorer restorer_;
  MigrationResult result_;
};

}  // namespace

absl::StatusOr<MigrationResult> Migrate(ClusterLink* from, ClusterLink* to, Repository* repository,
                                        const MigrationOptions& options, Progress* progress) {
  from->AvoidExtensions();
  return Migration(from, to, repository, &options, progress).Run();
}

}  // namespace tikv::client
