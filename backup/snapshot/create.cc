#include "backup/snapshot/create.h"

#include <algorithm>

#include "backup/cluster/history.h"
#include "backup/cluster/log_writer_record.h"
#include "backup/cluster/source_checks.h"
#include "backup/settings/settings.h"
#include "backup/snapshot/backup_writer.h"
#include "backup/snapshot/continuation.h"
#include "lib/base/status.h"
#include "protocol/backup.h"

namespace tikv::client {
namespace {

using Kind = BackupOptions::Kind;

std::string TimeName(uint64_t ts) {
  std::string name = TimeText(ts);
  std::erase_if(name, [](char c) { return c == '-' || c == ':'; });
  return name;
}

// Decides what to write, and commits it.  Throughout, OutOfRange says why a backup cannot be
// resumed or continued.
class BackupRun {
 public:
  BackupRun(ClusterLink* cluster, Repository* repository, const BackupOptions* options,
            Progress* progress)
      : cluster_(*cluster), repository_(*repository), options_(*options), progress_(*progress) {}

  absl::StatusOr<Manifest> Run() {
    ASSIGN_OR_RETURN(tenure_, FindTenure(&cluster_, &repository_));
    RETURN_IF_ERROR(catalog_.CheckNotPromoted(tenure_.folder, tenure_.generation));
    RETURN_IF_ERROR(DecideWhetherToCloseChain());
    const std::string& name = options_.name;
    if (name.empty()) return Start();
    RETURN_IF_ERROR(CheckBackupName(name));
    ASSIGN_OR_RETURN(const Catalog named, catalog_.Load(tenure_.folder, name));
    RETURN_IF_ERROR(catalog_.Removals(tenure_.folder).CheckNone(name));
    if (const Manifest* done = named.Find(name)) {
      if (!options_.once)
        return AlreadyExists("backup {} exists already: another run has completed it as of {}",
                             name, TimeText(done->ts));
      absl::Status present = CheckParent(&catalog_, *done);
      if (present.ok()) present = repository_.CheckPresent(*done);
      if (absl::IsDataLoss(present) || absl::IsUnavailable(present))
        return Annotate(present, fmt::format("backup {} exists already, but fails a check", name));
      progress_.Note(fmt::format("backup {} exists already", name));
      return *done;
    }
    if (named.damaged.contains(name))
      return AlreadyExists("cannot use the name of backup {}: {}", name,
                           Message(named.damaged.at(name)));
    if (!named.unfinished.contains(name)) return Start();
    absl::StatusOr<Manifest> backup = Resume(named.unfinished.at(name));
    if (!absl::IsOutOfRange(backup.status())) return backup;
    progress_.Note(fmt::format("starting over: {}", Message(backup.status())));
    return Start();
  }

 private:
  // Later increments build on a full backup, so the times before it are left to the log.  If that
  // is interrupted, a standby can get past them only by an increment that closes the old chain.
  absl::Status DecideWhetherToCloseChain() {
    if (options_.kind != Kind::kFull || options_.only == kRawPart) return absl::OkStatus();
    ASSIGN_OR_RETURN(const auto latest, catalog_.Latest(tenure_.folder));
    if (!latest.contains(kTxnPart)) return absl::OkStatus();
    const bool is_followed = MayHaveStandby().value_or(true);
    holds_gc_ |= is_followed;
    // While this runs, a standby may begin with the pieces of a log that was stopped.
    if (is_followed || catalog_.LoadLog(tenure_.folder, 0).value_or(LogIndex()).End() != 0)
      kind_ = Kind::kNewChain;
    return absl::OkStatus();
  }

  // One that cannot write to the bucket has no pin, so a log here counts until it is stopped.
  absl::StatusOr<bool> MayHaveStandby() {
    ASSIGN_OR_RETURN(const std::vector<StandbyPin> pins, catalog_.Pins(tenure_.folder));
    const auto is_live = [&](const StandbyPin& pin) { return pin.IsLive(cluster_.clock().Wall()); };
    if (std::ranges::any_of(pins, is_live)) return true;
    ASSIGN_OR_RETURN(const std::string item, cluster_.items().Read(protocol::kLogWriterItem));
    LogWriterRecord log;
    return DecodeJson(item, &log) && log.location == repository_.Id();
  }

  bool WantsFullBackup() const { return kind_ == Kind::kFull || kind_ == Kind::kNewChain; }

  absl::StatusOr<Manifest> Resume(const Manifest& backup) {
    RETURN_IF_ERROR(repository_.CheckKey(backup));
    if (backup.generation != tenure_.generation) return OutOfRange("an earlier primary began it");
    if (backup.only != options_.only) return OutOfRange("--only has changed");
    std::optional<Manifest> parent;
    if (backup.incremental()) {
      if (WantsFullBackup()) return OutOfRange("the unfinished backup is an increment");
      ASSIGN_OR_RETURN(parent, ReadAncestor(&repository_, tenure_.folder, backup.ParentId()));
    }
    RETURN_IF_ERROR(repository_.Claim(backup));
    progress_.Note(fmt::format("resuming backup {}, as of {}", backup.name, TimeText(backup.ts)));
    return Finish(backup, parent ? &*parent : nullptr);
  }

  // The default name is that of a millisecond, in which another run may have begun too.
  absl::StatusOr<Manifest> Start() {
    constexpr int kAttempts = 20;
    for (int attempt = 1;; ++attempt) {
      absl::StatusOr<Manifest> backup = TryToStart();
      if (!std::exchange(name_is_taken_, false) || attempt == kAttempts) return backup;
      cluster_.threads().Sleep(std::chrono::milliseconds(100));
    }
  }

  absl::StatusOr<Manifest> TryToStart() {
    ASSIGN_OR_RETURN(latest_, catalog_.Latest(tenure_.folder));
    RETURN_IF_ERROR(PrepareToFollow());
    ASSIGN_OR_RETURN(Manifest full, Describe());
    if (kind_ == Kind::kFull || latest_.empty()) return Write(full, nullptr);
    full.requested = WantsFullBackup();
    absl::StatusOr<Manifest> increment = WriteIncrement(full);
    if (increment.ok())
      return increment->name == full.name ? increment : WriteAfter(*increment, full);
    const absl::Status& failure = increment.status();
    if (absl::IsAlreadyExists(failure) || absl::IsCancelled(failure)) return failure;
    // Whoever asks only for a full backup gets one, whatever state the old chain is in.
    if (!absl::IsOutOfRange(failure) && options_.kind != Kind::kFull) return failure;
    if (kind_ == Kind::kMigration)
      return FailedPrecondition("the migration must start over with an empty cluster: {}",
                                Message(failure));
    // The cause may be that the cluster has become a standby meanwhile.
    RETURN_IF_ERROR(catalog_.CheckNotPromoted(tenure_.folder, tenure_.generation));
    // Or that another run has begun a new chain, which this one can continue.
    if (absl::IsOutOfRange(failure) && latest_.contains(kTxnPart) && full.Kind() == kTxnPart)
      RETURN_IF_ERROR(AnnounceNewestChain(&catalog_, latest_.at(kTxnPart)));
    ASSIGN_OR_RETURN(const auto latest, catalog_.Latest(tenure_.folder));
    if (latest_.contains(kTxnPart) && latest.contains(kTxnPart) &&
        latest.at(kTxnPart).Id() != latest_.at(kTxnPart).Id() &&
        !std::exchange(has_started_over_, true))
      return TryToStart();
    progress_.Note(fmt::format("making a full backup: {}", Message(failure)));
    ASSIGN_OR_RETURN(Manifest substitute, Describe());
    substitute.requested = full.requested;
    return Write(substitute, nullptr);
  }

  absl::Status PrepareToFollow() {
    if (latest_.empty()) return absl::OkStatus();
    const Manifest& last = std::ranges::max_element(latest_, {}, [](const auto& of_kind) {
                             return of_kind.second.ts;
                           })->second;
    if (!last.key_check.empty() && repository_.KeyCheck().empty() && !options_.allow_plain) {
      return FailedPrecondition(
          "backup {} is encrypted: pass --encryption-key-file, or --allow-plain to go on without "
          "encryption",
          last.name);
    }
    if (!cluster_.has_extensions()) return absl::OkStatus();
    // A PD that was put back from a copy may be behind, and the new backup must be the latest.
    ASSIGN_OR_RETURN(const LogIndex log, catalog_.LoadLog(tenure_.folder, last.ts));
    return cluster_.RaiseTimestamp(std::max(last.ts, log.End()));
  }

  absl::StatusOr<Manifest> Describe() {
    Manifest backup{.cluster_id = tenure_.folder,
                    .api_version = kvrpcpb::APIVersion_Name(cluster_.api()),
                    .key_check = repository_.KeyCheck(),
                    .only = options_.only,
                    .primary = cluster_.id(),
                    .generation = tenure_.generation};
    RETURN_IF_ERROR(DescribeHistory(&cluster_, &backup));
    ASSIGN_OR_RETURN(backup.ts, cluster_.Timestamp());
    backup.name = options_.name.empty() ? TimeName(backup.ts) : options_.name;
    ASSIGN_OR_RETURN(const std::vector<std::string> parts, Parts());
    for (const std::string& part : parts) backup.parts[part];
    ASSIGN_OR_RETURN(backup.keyspaces, ReadKeyspaces(&cluster_));
    return backup;
  }

  // Finding out reads a region on each store, which may be more than an increment does.
  absl::StatusOr<std::vector<std::string>> Parts() {
    const bool continues_txn = kind_ == Kind::kIncremental && options_.only.empty() &&
                               cluster_.api() == kvrpcpb::V1 && !latest_.contains(kRawPart) &&
                               latest_.contains(kTxnPart) && latest_.at(kTxnPart).Keys() > 0;
    if (kind_ == Kind::kMigration) return std::vector<std::string>{kTxnPart};
    if (continues_txn) return PartsWithTransactions(&cluster_);
    if (options_.only == kRawPart && cluster_.api() != kvrpcpb::V2 &&
        absl::IsFailedPrecondition(CheckOtherFamilies(&cluster_)))
      progress_.Warn("raw keys in the column families lock and write are left out");
    return ChooseParts(&cluster_, options_.only);
  }

  // If a full backup is to follow, the increment closes its chain under a name of its own.
  absl::StatusOr<Manifest> WriteIncrement(Manifest full) {
    if (full.Kind() != kTxnPart || !latest_.contains(kTxnPart))
      return OutOfRange("raw data has no increments");
    const Manifest& parent = latest_.at(kTxnPart);
    if (!repository_.CheckKey(parent).ok())
      return OutOfRange(
          "the encryption key has changed; {} would have avoided a gap",
          parent.key_check.empty() ? "--allow-plain" : "--previous-encryption-key-file");
    RETURN_IF_ERROR(parent.generation < tenure_.generation ? CheckInherited(parent)
                                                           : registry_.Check(parent));
    Manifest increment = full;
    increment.requested = true;
    increment.parent = parent.name;
    increment.parent_ts = parent.ts;
    increment.base = parent.BaseId();
    increment.exact = parent.exact && cluster_.has_extensions();
    increment.key_check = parent.key_check;
    ASSIGN_OR_RETURN(increment.check_next, CheckAncestors(&repository_, parent));
    if (!WantsFullBackup() && parent.key_check == full.key_check) return Write(increment, &parent);
    increment.name = TimeName(full.ts) + "-increment";
    increment.parts.erase(kRawPart);
    return Write(increment, &parent);
  }

  absl::Status CheckInherited(const Manifest& backup) {
    ASSIGN_OR_RETURN(const protocol::HistoryEpoch epoch, ReadEpoch(&cluster_));
    if (backup.exact && epoch.Resume(backup.Epoch().id, backup.ts).ok()) return absl::OkStatus();
    return OutOfRange("there was a recovery or a restore since backup {} began", backup.name);
  }

  // Both are of one timestamp, so this compares the old chain with the cluster at no cost.
  absl::StatusOr<Manifest> WriteAfter(const Manifest& increment, const Manifest& full) {
    ASSIGN_OR_RETURN(Manifest written, Write(full, nullptr));
    if (!increment.exact) return written;
    ASSIGN_OR_RETURN(const BackupDetails chain, repository_.ReadDetails(increment));
    ASSIGN_OR_RETURN(BackupDetails source, repository_.ReadDetails(written));
    source.changes.insert(source.changes.end(), chain.changes.begin(), chain.changes.end());
    if (chain.checksums.Matches(source.checksums, source.ChangedAfter(full.ts))) return written;
    progress_.Warn(fmt::format(
        "the chain of backup {} adds up to {}, but the cluster has {}: do not rely on its "
        "increments, "
        "and run `tikv-ctl check`",
        increment.base.name, chain.checksums.Total().Text(), source.checksums.Total().Text()));
    RETURN_IF_ERROR(repository_.Remove(increment));
    return written;
  }

  absl::StatusOr<Manifest> Write(const Manifest& backup, const Manifest* parent) {
    const absl::Status claimed =
        backup.name == options_.name ? repository_.Claim(backup) : repository_.ClaimUnused(backup);
    name_is_taken_ = backup.name != options_.name && absl::IsAlreadyExists(claimed);
    RETURN_IF_ERROR(claimed);
    RETURN_IF_ERROR(
        registry_.Add(backup, latest_.contains(kTxnPart) ? latest_.at(kTxnPart).ts : 0));
    RETURN_IF_ERROR(repository_.Begin(backup));
    if (parent != nullptr) RETURN_IF_ERROR(GiveWayToNewChain(backup, *parent));
    if (backup.incremental() && WantsFullBackup()) {
      progress_.Note(
          fmt::format("ending the old chain with an increment as of {}", TimeText(backup.ts)));
    } else if (options_.name.empty()) {
      progress_.Note(fmt::format(
          "{} backup as of {}; if it is interrupted, resume it with --name {}",
          backup.incremental() ? "incremental" : "full", TimeText(backup.ts), backup.name));
    }
    return Finish(backup, parent);
  }

  // A run that begins a chain prunes the old one, unless it sees an increment under way there.  If
  // it has closed the parent already, it may have looked too early to see this one.
  absl::Status GiveWayToNewChain(const Manifest& increment, const Manifest& parent) {
    ASSIGN_OR_RETURN(const bool closed, catalog_.IsClosed(parent));
    ASSIGN_OR_RETURN(auto backups, catalog_.Latest(tenure_.folder));
    if (!closed && backups[kTxnPart].BaseId() == increment.base) return absl::OkStatus();
    RETURN_IF_ERROR(repository_.Abandon(increment));
    return OutOfRange("another run has deleted the chain or begun a new one");
  }

  absl::StatusOr<Manifest> Finish(Manifest backup, const Manifest* parent) {
    BackupWriter writer(&cluster_, &repository_, &options_, parent, &backup, &progress_);
    absl::Status status = CheckHistory(backup, parent);
    if (status.ok()) status = writer.Write();
    std::optional<Manifest> replaced;
    if (status.ok()) status = Commit(backup, parent, &replaced);
    // `backup delete` does not wait for a running increment.
    if (status.ok()) {
      status = CheckParent(&catalog_, backup);
      if (absl::IsDataLoss(status)) {
        writer.ReleaseGc();
        RETURN_IF_ERROR(repository_.Remove(backup));
        return AsEndOfChain(status);
      }
    }
    if (status.ok() && replaced) PrepareNextIncrement(backup, *replaced);
    if (!status.ok() && !absl::IsUnavailable(status) && repository_.WasRemoved(backup)) {
      // No pruning would find what this run has written since.
      repository_.RemoveLeftovers(backup).IgnoreError();
      writer.ReleaseGc();
      return AlreadyExists("another run has removed backup {}", backup.name);
    }
    if (absl::IsAlreadyExists(status)) return status;  // The files and the hold are another run's.
    // Nothing of it is worth resuming.
    const bool hopeless = absl::IsOutOfRange(status) || absl::IsDataLoss(status) ||
                          (absl::IsFailedPrecondition(status) && !writer.has_files());
    if (hopeless) {
      absl::Status abandoned = repository_.Abandon(backup);
      if (absl::IsAlreadyExists(abandoned)) return abandoned;
    }
    // Nothing else keeps the versions until the full backup begins.  This hold soon expires.
    if (status.ok() && parent != nullptr && !holds_gc_) return backup;
    // Increments that keep failing must not hold GC at their parent for ever.
    if (status.ok() || hopeless || parent != nullptr) writer.ReleaseGc();
    RETURN_IF_ERROR(status);
    return backup;
  }

  absl::Status CheckHistory(const Manifest& backup, const Manifest* parent) {
    RETURN_IF_ERROR(registry_.Check(backup));
    return parent != nullptr ? CheckChangesKnown(&cluster_, *parent) : absl::OkStatus();
  }

  // If it becomes the latest backup, `replaced` is the one that was.
  absl::Status Commit(const Manifest& backup, const Manifest* parent,
                      std::optional<Manifest>* replaced) {
    RETURN_IF_ERROR(CheckHistory(backup, parent));
    // Other runs may have removed the parent, or committed later backups.
    RETURN_IF_ERROR(AsEndOfChain(CheckParent(&catalog_, backup)));
    ASSIGN_OR_RETURN(auto latest, catalog_.Latest(tenure_.folder));
    const BackupId previous = latest[backup.Kind()].Id();
    const bool leads = backup.ts >= previous.ts || (parent == nullptr && kind_ == Kind::kNewChain &&
                                                    backup.ts > latest[backup.Kind()].BaseId().ts);
    RETURN_IF_ERROR(repository_.CheckClaim(backup));
    RETURN_IF_ERROR(catalog_.CheckNotPromoted(tenure_.folder, tenure_.generation));
    if (leads) RETURN_IF_ERROR(catalog_.Announce(backup, previous));
    if (parent == nullptr && backup.requested) catalog_.DropSummary(tenure_.folder);
    RETURN_IF_ERROR(repository_.Commit(backup));
    if (leads) *replaced = latest[backup.Kind()];
    return absl::OkStatus();
  }

  void PrepareNextIncrement(const Manifest& backup, const Manifest& replaced) {
    registry_.Remove(replaced.ParentId());
    if (!holds_gc_ || backup.Kind() != kTxnPart) return;
    absl::Status held = cluster_.HoldGc(ChainHolder(repository_), backup.ts, options_.hold_gc);
    // Another run may just have begun a new chain at an earlier time, whose hold this has replaced.
    if (const auto latest = catalog_.Latest(tenure_.folder);
        latest.ok() && latest->contains(kTxnPart)) {
      const uint64_t ts = latest->at(kTxnPart).ts;
      if (ts < backup.ts) held = cluster_.HoldGc(ChainHolder(repository_), ts, options_.hold_gc);
    }
    if (!held.ok())
      progress_.Warn(fmt::format("cannot hold GC for the next increment: {}", Message(held)));
  }

  ClusterLink& cluster_;
  Repository& repository_;
  const BackupOptions& options_;
  Progress& progress_;
  CatalogStore& catalog_ = repository_.catalog();
  BackupRegistry registry_{&cluster_, repository_.Id()};
  Kind kind_ = options_.kind;
  bool holds_gc_ = kind_ != Kind::kFull || options_.always_hold_gc;  // For the next increment.
  Tenure tenure_;
  std::map<std::string, Manifest> latest_;  // When this run began.
  bool has_started_over_ = false;
  bool name_is_taken_ = false;  // The last one that this run has made up.
};

}  // namespace

absl::StatusOr<Manifest> CreateBackup(ClusterLink* cluster, Repository* repository,
                                      const BackupOptions& options, Progress* progress) {
  return BackupRun(cluster, repository, &options, progress).Run();
}

absl::StatusOr<Manifest> CreateOrResume(const std::string& name, ClusterLink* cluster,
                                        Repository* repository, BackupOptions options,
                                        Progress* progress) {
  ASSIGN_OR_RETURN(const Tenure tenure, FindTenure(cluster, repository));
  ASSIGN_OR_RETURN(const Catalog named, repository->catalog().Load(tenure.folder, name));
  ASSIGN_OR_RETURN(const auto being_removed, repository->catalog().Removals(tenure.folder).List());
  const bool usable =
      named.complete.empty() && named.damaged.empty() && !being_removed.contains(name) &&
      (named.unfinished.empty() || repository->CheckKey(named.unfinished.at(name)).ok());
  options.name = usable ? name : "";
  return CreateBackup(cluster, repository, options, progress);
}

std::string ChainHolder(const Repository& repository) {
  return protocol::kChainGcHolderPrefix + repository.Id();
}

}  // namespace tikv::client
