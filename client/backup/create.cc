#include "client/backup/create.h"

#include <absl/strings/ascii.h>

#include "client/backup/collector.h"
#include "lib/base/build_info.h"
#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/base/version.h"
#include "lib/encryption/crypto.h"
#include "lib/objstore/backup_protocol.h"

namespace tikv::client {
namespace {

using Kind = BackupOptions::Kind;

// So long, at least, an interrupted backup can be resumed.
constexpr Duration kRunningHold = std::chrono::hours(1);
constexpr char kGapSuffix[] = "-increment";

std::string ShortHash(const std::string& text) {
  return Hex(encryption::Sha256::Of(text).substr(0, 4));
}

absl::Status CheckBackupName(const std::string& name) {
  const auto allowed = [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '-' || c == '_' || c == '.';
  };
  if (name.size() <= 128 && !name.starts_with('.') && std::ranges::all_of(name, allowed))
    return absl::OkStatus();
  return InvalidArgument(
      "a backup's name has up to 128 letters, digits, dashes, underscores and dots, and does not "
      "begin with a dot");
}

class BackupRun {
 public:
  BackupRun(ClusterLink* cluster, Repository* repository, const BackupOptions* options,
            Progress* progress)
      : cluster_(*cluster), repository_(*repository), options_(*options), progress_(*progress) {}

  absl::StatusOr<Manifest> Run() {
    RETURN_IF_ERROR(CheckBackupName(options_.name));
    ASSIGN_OR_RETURN(catalog_, repository_.Load(cluster_.id()));
    if (const Manifest* done = catalog_.Find(options_.name)) {
      progress_.Note(fmt::format("backup {} exists already", done->name));
      return *done;
    }
    if (catalog_.damaged.contains(options_.name))
      return AlreadyExists("there is a damaged backup named {}", options_.name);
    absl::StatusOr<Manifest> backup =
        catalog_.unfinished.contains(options_.name) ? Resume() : Start();
    // Start sees the same obstacle, and makes a full backup.
    if (!absl::IsOutOfRange(backup.status())) return backup;
    progress_.Note(fmt::format("starting over: {}", Message(backup.status())));
    return Start();
  }

 private:
  absl::StatusOr<std::string> UnversionedChange() {
    return cluster_.has_extensions() ? cluster_.ReadItem(objstore::kUnversionedChangeItem) : "";
  }
  std::string Holder(const Manifest& backup) const {
    return "backup-" + ShortHash(repository_.Url() + backup.name);
  }
  absl::Status HoldGc(const Manifest& backup) {
    return cluster_.HoldGc(Holder(backup), backup.incremental() ? backup.parent_ts : backup.ts,
                           kRunningHold);
  }

  absl::StatusOr<Manifest> Resume() {
    const Manifest& backup = catalog_.unfinished.at(options_.name);
    RETURN_IF_ERROR(repository_.CheckKey(backup));
    RETURN_IF_ERROR(repository_.Claim(backup));
    progress_.Note(fmt::format("resuming backup {}, as of {}", backup.name, TimeText(backup.ts)));
    return Finish(backup);
  }

  absl::StatusOr<Manifest> Start() {
    ASSIGN_OR_RETURN(const Manifest full, Describe());
    Manifest increment = full;
    if (options_.kind == Kind::kNewChain) increment.name = TimeName(full.ts) + kGapSuffix;
    if (options_.kind == Kind::kFull || catalog_.complete.empty()) return Write(full);
    if (const absl::Status s = MakeIncremental(&increment); !s.ok()) {
      if (!absl::IsOutOfRange(s)) return s;
      if (options_.kind == Kind::kMigration)
        return FailedPrecondition("the migration must start over with an empty cluster: {}",
                                  Message(s));
      progress_.Note(fmt::format("making a full backup: {}", Message(s)));
      return Write(full);
    }
    if (options_.kind != Kind::kNewChain) return Write(increment);
    increment.parts.erase(kRawPart);
    RETURN_IF_ERROR(HoldGc(full));
    RETURN_IF_ERROR(Write(increment).status());
    return Write(full);
  }

  static std::string TimeName(uint64_t ts) {
    std::string name = TimeText(ts);
    std::erase_if(name, [](char c) { return c == '-' || c == ':'; });
    return name;
  }

  absl::StatusOr<Manifest> Describe() {
    Manifest backup{.cluster_id = cluster_.id(),
                    .api_version = kvrpcpb::APIVersion_Name(cluster_.api()),
                    .key_check = repository_.KeyCheck()};
    ASSIGN_OR_RETURN(backup.unversioned_change, UnversionedChange());
    ASSIGN_OR_RETURN(backup.ts, cluster_.Timestamp());
    backup.name = options_.name.empty() ? TimeName(backup.ts) : options_.name;
    ASSIGN_OR_RETURN(const std::vector<std::string> parts, ChooseParts());
    for (const std::string& part : parts) backup.parts[part];
    if (cluster_.api() == kvrpcpb::V2) {
      ASSIGN_OR_RETURN(const nlohmann::json list, cluster_.rest().Read("/pd/api/v2/keyspaces"));
      backup.keyspaces = MemberOf(list, "keyspaces");
    }
    return backup;
  }

  absl::StatusOr<std::vector<std::string>> ChooseParts() {
    if (!options_.only.empty()) return std::vector{options_.only};
    // Finding out reads a region on each store, which may be more than an increment does.
    const bool continues_txn = options_.kind == Kind::kIncremental && !catalog_.complete.empty() &&
                               catalog_.ByTime().back()->parts.contains(kTxnPart);
    return cluster_.api() == kvrpcpb::V1 && continues_txn ? std::vector<std::string>{kTxnPart}
                                                          : PartsOf(&cluster_);
  }

  // OutOfRange says why the latest backup cannot be continued.
  absl::Status MakeIncremental(Manifest* backup) {
    const Manifest* parent = nullptr;
    for (const Manifest* earlier : catalog_.ByTime()) {
      if (earlier->parts.contains(kTxnPart)) parent = earlier;
    }
    if (parent == nullptr || !backup->parts.contains(kTxnPart))
      return OutOfRange("raw data has no increments");
    if (parent->key_check != backup->key_check) return OutOfRange("the encryption key has changed");
    backup->parent = parent->name;
    backup->parent_ts = parent->ts;
    backup->exact = parent->exact && cluster_.has_extensions();
    RETURN_IF_ERROR(CheckStillPossible(*backup));
    ASSIGN_OR_RETURN(const Chain ancestors, catalog_.ChainOf(*parent));
    for (const Manifest* ancestor : ancestors) RETURN_IF_ERROR(CheckAncestor(*ancestor));
    return absl::OkStatus();
  }

  absl::Status CheckAncestor(const Manifest& ancestor) {
    const absl::Status present = repository_.CheckPresent(ancestor);
    return absl::IsDataLoss(present) ? absl::OutOfRangeError(present.message()) : present;
  }

  absl::Status CheckStillPossible(const Manifest& backup) {
    ASSIGN_OR_RETURN(const std::string change, UnversionedChange());
    // A range deletion hides its keys from every snapshot, so a full backup may lack them too.
    if (change != backup.unversioned_change && change.starts_with("recovery"))
      return OutOfRange("there was a recovery during the backup");
    if (backup.incremental()) {
      if (const auto chain = catalog_.ChainOf(backup); !chain.ok())
        return absl::OutOfRangeError(chain.status().message());
      if (change != catalog_.Find(backup.parent)->unversioned_change)
        return OutOfRange("there was an import, a range deletion or a recovery since backup {}",
                          backup.parent);
    }
    return HoldGc(backup);
  }

  absl::StatusOr<Manifest> Write(const Manifest& backup) {
    RETURN_IF_ERROR(repository_.Claim(backup));
    RETURN_IF_ERROR(repository_.Begin(backup));
    if (options_.name.empty())
      progress_.Note(fmt::format(
          "{} backup as of {}; if it is interrupted, resume it with --name {}",
          backup.incremental() ? "incremental" : "full", TimeText(backup.ts), backup.name));
    return Finish(backup);
  }

  absl::StatusOr<Manifest> Finish(Manifest backup) {
    const absl::Status status = WriteAndCommit(&backup);
    // Nothing of it is worth resuming.
    const bool hopeless = absl::IsOutOfRange(status) || absl::IsDataLoss(status) ||
                          (absl::IsFailedPrecondition(status) && !has_files_);
    if (hopeless) {
      absl::Status claim = repository_.CheckClaim(backup);
      if (absl::IsAlreadyExists(claim))
        return claim;  // The files and the hold are the other run's.
      if (claim.ok()) repository_.Remove(backup).IgnoreError();
    }
    if (status.ok() || hopeless) cluster_.ReleaseGc(Holder(backup));
    RETURN_IF_ERROR(status);
    return backup;
  }

  absl::Status WriteAndCommit(Manifest* backup) {
    RETURN_IF_ERROR(CheckStillPossible(*backup));
    for (auto& [name, part] : backup->parts) {
      ASSIGN_OR_RETURN(backup::BackupMeta meta, CollectPart(*backup, name));
      ASSIGN_OR_RETURN(part, SavePart(*backup, name, std::move(meta)));
    }
    RETURN_IF_ERROR(repository_.CheckPresent(*backup));
    RETURN_IF_ERROR(CheckStillPossible(*backup));
    if (backup->incremental()) RETURN_IF_ERROR(CheckAncestor(*catalog_.Find(backup->parent)));
    RETURN_IF_ERROR(repository_.Commit(*backup));
    if (options_.kind == Kind::kFull || !backup->parts.contains(kTxnPart)) return absl::OkStatus();
    if (const absl::Status s =
            cluster_.HoldGc(ChainHolder(repository_), backup->ts, options_.hold_gc);
        !s.ok()) {
      progress_.Note(fmt::format("cannot hold GC for the next increment: {}", Message(s)));
    }
    return absl::OkStatus();
  }

  Collection PlanCollection(const Manifest& backup, const std::string& part) {
    Collection collection{.request = NewBackupRequest(cluster_, part, backup.ts),
                          .progress = &progress_,
                          .phase = "backing up " + part};
    backup::BackupRequest& request = collection.request;
    *request.mutable_storage_backend() = repository_.LocationOf(backup, part);
    *request.mutable_cipher_info() = repository_.Cipher();
    request.set_rate_limit(options_.rate_limit);
    request.set_compression_type(options_.compression);
    if (part == kTxnPart) request.set_start_version(backup.parent_ts);
    if (backup.incremental() && backup.exact)
      collection.headers.emplace_back(objstore::kAllVersionsHeader, "1");
    if (options_.only.empty() && cluster_.has_extensions())
      collection.headers.emplace_back(objstore::kRefuseRawKeysHeader, "1");
    return collection;
  }

  absl::StatusOr<backup::BackupMeta> CollectPart(const Manifest& backup, const std::string& part) {
    ASSIGN_OR_RETURN(backup::BackupMeta meta, repository_.ReadCheckpoint(backup, part));
    if (meta.end_version() != backup.ts) meta.Clear();  // Of an earlier backup with this name.
    meta.set_end_version(backup.ts);
    Collection collection = PlanCollection(backup, part);
    Clock& clock = cluster_.clock();
    MonotonicTime next_checkpoint = clock.Now() + std::chrono::seconds(1);
    collection.tick = [&] {
      const MonotonicTime begin = clock.Now();
      if (begin < next_checkpoint) return absl::OkStatus();
      // The stores report a failing bucket.
      absl::Status saved = repository_.WriteCheckpoint(backup, part, meta);
      if (absl::IsAlreadyExists(saved)) return saved;
      // Checkpoints grow with the backup, and are to take a small share of the time.
      next_checkpoint =
          clock.Now() + std::clamp<Duration>(50 * (clock.Now() - begin), std::chrono::seconds(2),
                                             kRunningHold / 6);
      return HoldGc(backup);
    };
    const absl::Status status = Collect(&cluster_, collection, &meta);
    has_files_ |= !meta.files().empty();
    if (!meta.files().empty()) repository_.WriteCheckpoint(backup, part, meta).IgnoreError();
    RETURN_IF_ERROR(status);
    if (collection.request.is_raw_kv()) {
      backup::RawRange* range = meta.add_raw_ranges();
      range->set_start_key(collection.request.start_key());
      range->set_end_key(collection.request.end_key());
      range->set_cf(collection.request.cf());
    }
    return meta;
  }

  absl::StatusOr<BackupPart> SavePart(const Manifest& backup, const std::string& name,
                                      backup::BackupMeta meta) {
    const bool changes = backup.incremental() && name == kTxnPart;
    BackupPart part;
    if (changes && backup.exact)
      part.checksum = catalog_.Find(backup.parent)->parts.at(kTxnPart).checksum;
    for (backup::File& file : *meta.mutable_files()) {
      part.size += file.size();
      if (!changes) part.checksum.Add(file);
      if (changes && backup.exact && file.table_metas_size() == 1)
        part.checksum.Add(file.table_metas(0));
      file.clear_table_metas();
    }
    meta.clear_ranges();
    meta.set_cluster_id(backup.cluster_id);
    meta.set_cluster_version(
        cluster_.rest().Read("/pd/api/v1/config/cluster-version").value_or("").dump());
    meta.set_br_version("tikv-ctl " + BuildVersion());
    meta.set_start_version(changes ? backup.parent_ts : 0);
    meta.set_is_raw_kv(name == kRawPart);
    meta.set_is_txn_kv(name == kTxnPart);
    meta.set_api_version(cluster_.api());
    meta.set_ddls("[]");
    ASSIGN_OR_RETURN(part.meta_sha256, repository_.WriteMeta(backup, name, meta));
    return part;
  }

  ClusterLink& cluster_;
  Repository& repository_;
  const BackupOptions& options_;
  Progress& progress_;
  Catalog catalog_;
  bool has_files_ = false;
};

}  // namespace

absl::StatusOr<Manifest> CreateBackup(ClusterLink* cluster, Repository* repository,
                                      const BackupOptions& options, Progress* progress) {
  return BackupRun(cluster, repository, &options, progress).Run();
}

std::string ChainHolder(const Repository& repository) {
  return "backup-chain-" + ShortHash(repository.Url());
}

absl::StatusOr<std::vector<std::string>> PartsOf(ClusterLink* cluster) {
  using Parts = std::vector<std::string>;
  if (cluster->api() == kvrpcpb::V2) return Parts({std::string(kTxnPart), std::string(kRawPart)});
  if (cluster->api() == kvrpcpb::V1TTL) return Parts{kRawPart};
  ASSIGN_OR_RETURN(const bool transactional, HasWriteRecords(cluster));
  return Parts{transactional ? kTxnPart : kRawPart};
}

}  // namespace tikv::client
