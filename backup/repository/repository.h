// Repository: the backups at one location.
#pragma once

#include <span>

#include "backup/port/progress.h"
#include "backup/repository/catalog_store.h"
#include "backup/repository/details.h"
#include "lib/objstore/location.h"
#include "lib/objstore/object_store.h"

namespace tikv::client {

// Calls block.  Thread-safe.
class Repository {
 public:
  // `location` is that of `store`, as the cluster's stores are to be told.  The first of `keys`
  // encrypts new chains; "" for none.  Any of them serves for existing ones.
  Repository(std::unique_ptr<objstore::ObjectStore> store, objstore::Location location,
             std::vector<std::string> keys, Threads* threads);

  std::string Url() const { return objstore::Describe(location_); }
  // A short name for the location, or for a backup there.
  std::string Id(const std::string& backup_name = "") const;
  Threads& threads() { return threads_; }
  CatalogStore& catalog() { return catalog_; }
  objstore::Location LocationOf(const Manifest& backup, const std::string& part) const {
    return objstore::Below(location_, backup.Folder() + "/" + part);
  }
  backup::CipherInfo Cipher(const Manifest& backup) const;
  // For Manifest::key_check.
  std::string KeyCheck() const;

  // ---- for the log ----
  objstore::ObjectStore& objects() { return *store_; }
  // That the process is to stay within.  Those who read or write rows each take a share.
  uint64_t memory_limit() const { return memory_limit_; }
  void set_memory_limit(uint64_t bytes) { memory_limit_ = bytes; }  // Before any other use.
  // Random, and new in each run.
  const std::string& writer_id() const { return writer_id_; }
  // Encrypts with the first key, if there is one.
  absl::StatusOr<std::string> Seal(std::string bytes) const;
  // Decrypts with the backup's key.  Fails as CheckKey does.
  absl::StatusOr<std::string> Unseal(const Manifest& backup, std::string bytes) const;

  // ---- writing, in this order ----
  // Takes the backup over from any other run that is writing it.  AlreadyExists if it is complete,
  // or being removed.
  absl::Status Claim(const Manifest& backup);
  // The same, but AlreadyExists if another run is writing it.
  absl::Status ClaimUnused(const Manifest& backup);
  absl::Status Begin(const Manifest& backup);
  absl::Status CreateFolder(const Manifest& backup, const std::string& part);
  // What earlier runs have done of a part; empty if nothing.
  absl::StatusOr<backup::BackupMeta> ReadCheckpoint(const Manifest& backup,
                                                    const std::string& part);
  absl::Status WriteCheckpoint(const Manifest& backup, const std::string& part,
                               const backup::BackupMeta& meta);
  // AlreadyExists if another run has taken the backup over, or has completed it.  Checkpoints,
  // WriteMeta and Commit check this themselves.
  absl::Status CheckClaim(const Manifest& backup);
  // Whether a backup that was claimed is surely gone.
  bool WasRemoved(const Manifest& backup);
  // Returns BackupPart::meta_sha256.
  absl::StatusOr<std::string> WriteMeta(const Manifest& backup, const std::string& part,
                                        const backup::BackupMeta& meta);
  // Returns Manifest::details_sha256.
  absl::StatusOr<std::string> WriteDetails(const Manifest& backup, const BackupDetails& details);
  // AlreadyExists if another run has completed or removed the backup, or is about to prune it.
  absl::Status Commit(const Manifest& backup);

  // ---- removing; however long it stalls, it takes no later backup that was reported complete ----
  // Does nothing if the name has passed to another backup.  What an interruption leaves counts as
  // unfinished, and the name stays taken.
  absl::Status Remove(const Manifest& backup);
  using Step = absl::FunctionRef<absl::Status()>;
  // In this order, unless `check` fails once all have their notices.  REQUIRES: one cluster's.
  absl::Status RemoveAll(std::span<const Manifest> backups, Step check);
  // Removes a backup that this run is writing.  Fails as CheckClaim does.
  absl::Status Abandon(const Manifest& backup);
  // Removes what was written to the folder after its removal, if it WasRemoved.
  absl::Status RemoveLeftovers(const Manifest& backup);

  // ---- reading; DataLoss names the file that is missing, truncated or altered ----
  absl::StatusOr<backup::BackupMeta> ReadMeta(const Manifest& backup, const std::string& part);
  absl::StatusOr<BackupDetails> ReadDetails(const Manifest& backup);
  // Without the settings and etcd keys, which may be large.
  absl::StatusOr<std::vector<BackupDetails>> ReadDetails(const Chain& chain);
  // Checks that all files are there with their sizes.
  absl::Status CheckPresent(const Manifest& backup);
  // The same for one part.  Adds the keys of the files that are not to `lost`.
  absl::Status CheckFiles(const Manifest& backup, const std::string& part,
                          const backup::BackupMeta& meta, RangeSet* lost);
  // Also reads all files, and compares their SHA-256.
  absl::Status Verify(const Manifest& backup, Progress* progress);
  // FailedPrecondition unless a key is that of the backup.
  absl::Status CheckKey(const Manifest& backup) const;

 private:
  absl::Status RemoveFiles(const Manifest& backup);
  absl::Status CheckNameIsFree(const Manifest& backup);
  absl::Status CheckUncommitted(const Manifest& backup);
  absl::Status ConfirmCommit(const Manifest& backup);
  absl::Status CheckSize(const std::string& path, uint64_t expected);
  std::string KeyOf(const Manifest& backup) const;

  const std::unique_ptr<objstore::ObjectStore> store_;
  const objstore::Location location_;
  const std::vector<std::string> keys_;
  Threads& threads_;
  CatalogStore catalog_{store_.get(), &threads_};
  const std::string writer_id_;
  uint64_t memory_limit_ = 512 << 20;
};

}  // namespace tikv::client
