// Repository: the backups at one location.
#pragma once

#include "client/backup/catalog.h"
#include "client/backup/progress.h"
#include "lib/objstore/location.h"
#include "lib/objstore/object_store.h"

namespace tikv::client {

// Calls block.  Thread-safe.
class Repository {
 public:
  // `location` is that of `store`, as the cluster's stores are to be told.  `key` encrypts new
  // backups and decrypts old ones; "" for none.
  Repository(std::unique_ptr<objstore::ObjectStore> store, objstore::Location location,
             std::string key);

  std::string Url() const { return objstore::Describe(location_); }
  objstore::Location LocationOf(const Manifest& backup, const std::string& part) const {
    return objstore::Below(location_, backup.Folder() + "/" + part);
  }
  backup::CipherInfo Cipher() const;
  // For Manifest::key_check.
  std::string KeyCheck() const;

  absl::StatusOr<std::vector<uint64_t>> Clusters();
  absl::StatusOr<Catalog> Load(uint64_t cluster_id);

  // ---- writing, in this order ----
  // Takes the backup over from any other run that is writing it.  AlreadyExists if it is complete.
  absl::Status Claim(const Manifest& backup);
  absl::Status Begin(const Manifest& backup);
  // What earlier runs have done of a part; empty if nothing.
  absl::StatusOr<backup::BackupMeta> ReadCheckpoint(const Manifest& backup,
                                                    const std::string& part);
  absl::Status WriteCheckpoint(const Manifest& backup, const std::string& part,
                               const backup::BackupMeta& meta);
  // AlreadyExists if another run has taken the backup over, or has completed it.  Checkpoints and
  // the next two calls check this themselves.
  absl::Status CheckClaim(const Manifest& backup);
  // Returns BackupPart::meta_sha256.
  absl::StatusOr<std::string> WriteMeta(const Manifest& backup, const std::string& part,
                                        const backup::BackupMeta& meta);
  absl::Status Commit(const Manifest& backup);
  // What an interruption leaves counts as unfinished.
  absl::Status Remove(const Manifest& backup);

  // ---- reading; DataLoss names the file that is missing, truncated or altered ----
  absl::StatusOr<backup::BackupMeta> ReadMeta(const Manifest& backup, const std::string& part);
  // Checks that all files are there with their sizes.
  absl::Status CheckPresent(const Manifest& backup);
  // Also reads them, and compares their SHA-256.
  absl::Status Verify(const Manifest& backup, Progress* progress);
  // FailedPrecondition unless the key is that of the backup.
  absl::Status CheckKey(const Manifest& backup) const;

 private:
  absl::Status CheckUncommitted(const Manifest& backup);
  absl::Status LoadBackup(const std::string& name, Mutex* mutex, Catalog* catalog);
  absl::StatusOr<std::string> Encode(const backup::BackupMeta& meta) const;
  absl::StatusOr<backup::BackupMeta> Decode(std::string bytes, const std::string& path) const;

  const std::unique_ptr<objstore::ObjectStore> store_;
  const objstore::Location location_;
  const std::string key_;
  const std::string writer_id_;
};

}  // namespace tikv::client
