#include "backup/repository/repository.h"

#include <algorithm>
#include <set>

#include "backup/repository/write_once.h"
#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/encryption/crypto.h"

namespace tikv::client {
namespace {

using encryption::KeyStream, encryption::Sha256, encryption::kIvBytes;

constexpr char kWriterFile[] = "/writer", kCheckpointFile[] = "checkpoint";
constexpr size_t kMaxMetaBytes = INT32_MAX;

std::string PathIn(const Manifest& backup, const std::string& part, std::string_view file) {
  return fmt::format("{}/{}/{}", backup.Folder(), part, file);
}

// A write that stalls may land after another run has taken over, so each keeps its own backupmeta.
std::string MetaCopyPath(const Manifest& backup, const std::string& part, std::string_view sha256) {
  return PathIn(backup, part, fmt::format("meta-{}", sha256));
}

std::string DetailsPath(const Manifest& backup, std::string_view sha256) {
  return fmt::format("{}/{}{}", backup.Folder(), kDetailsPrefix, sha256);
}

std::string KeyCheckOf(const std::string& key) {
  return key.empty() ? "" : Hex(encryption::HmacSha256(key, "tikv backup key check").substr(0, 8));
}

// As BR does it: the IV, and then the ciphertext.
absl::StatusOr<std::string> Encrypt(const std::string& key, std::string bytes) {
  if (key.empty()) return bytes;
  const std::string iv = encryption::SecureRandom(kIvBytes);
  ASSIGN_OR_RETURN(const KeyStream stream, KeyStream::Create(encryption::Method::kAes256, key, iv));
  stream.Apply(0, bytes, bytes.data());
  return iv + bytes;
}

absl::StatusOr<std::string> Decrypt(const std::string& key, std::string bytes) {
  if (key.empty()) return bytes;
  ASSIGN_OR_RETURN(const KeyStream stream,
                   KeyStream::Create(encryption::Method::kAes256, key, bytes.substr(0, kIvBytes)));
  bytes.erase(0, kIvBytes);
  stream.Apply(0, bytes, bytes.data());
  return bytes;
}

absl::StatusOr<std::string> EncodeMeta(const std::string& key, const backup::BackupMeta& meta) {
  std::string bytes;
  if (meta.SerializeToString(&bytes)) return Encrypt(key, std::move(bytes));
  return ResourceExhausted("the backup has too many files; raise backup.sst-max-size");
}

absl::StatusOr<backup::BackupMeta> DecodeMeta(const std::string& key, std::string bytes,
                                              const std::string& path) {
  ASSIGN_OR_RETURN(bytes, Decrypt(key, std::move(bytes)));
  backup::BackupMeta meta;
  if (!meta.ParseFromString(bytes)) return DataLoss("{} is damaged", path);
  return meta;
}

// Removing backups is the way out of a full disk.
absl::Status AllowFullDisk(const absl::Status& put) {
  return absl::IsResourceExhausted(put) ? absl::OkStatus() : put;
}

// Runs `remove` unless `check` fails, with notices up for both.
absl::Status WithNotices(Repository* repository, std::span<const Manifest> backups,
                         Repository::Step check, Repository::Step remove) {
  RemovalNotices notices = repository->catalog().Removals(backups.front().cluster_id);
  RETURN_IF_ERROR(notices.CheckCanWithdraw());
  const std::string removal = RemovalNotices::NewRemoval(repository->threads().clock().Wall());
  absl::Status status;
  size_t posted = 0;
  while (posted < backups.size() && status.ok())
    status = AllowFullDisk(notices.Post(backups[posted++].name, removal));
  if (status.ok()) status = check();
  if (status.ok()) {
    status = remove();
    if (absl::IsUnavailable(status)) return status;  // A request may still be on its way.
  }
  for (const Manifest& backup : backups.first(posted)) {
    if (const absl::Status s = notices.Withdraw(backup.name, removal); !s.ok())
      return status.ok() ? s : status;
  }
  return status;
}

}  // namespace

Repository::Repository(std::unique_ptr<objstore::ObjectStore> store, objstore::Location location,
                       std::vector<std::string> keys, Threads* threads)
    : store_(std::move(store)),
      location_(std::move(location)),
      keys_(std::move(keys)),
      threads_(*threads),
      writer_id_(Hex(encryption::SecureRandom(8))) {}

std::string Repository::Id(const std::string& backup_name) const {
  return Hex(Sha256::Of(Url() + backup_name).substr(0, 4));
}

std::string Repository::KeyCheck() const { return KeyCheckOf(keys_.front()); }

std::string Repository::KeyOf(const Manifest& backup) const {
  const auto key = std::ranges::find(keys_, backup.key_check, KeyCheckOf);
  return key == keys_.end() ? "" : *key;
}

backup::CipherInfo Repository::Cipher(const Manifest& backup) const {
  backup::CipherInfo cipher;
  cipher.set_cipher_type(backup.key_check.empty() ? encryptionpb::PLAINTEXT
                                                  : encryptionpb::AES256_CTR);
  cipher.set_cipher_key(KeyOf(backup));
  return cipher;
}

absl::Status Repository::CheckKey(const Manifest& backup) const {
  if (std::ranges::count(keys_, backup.key_check, KeyCheckOf) > 0) return absl::OkStatus();
  if (keys_.front().empty())
    return FailedPrecondition("backup {} is encrypted: pass --encryption-key-file", backup.name);
  return FailedPrecondition(
      "wrong key: backup {} is {}", backup.name,
      backup.key_check.empty() ? "not encrypted" : "encrypted with another one");
}

absl::StatusOr<std::string> Repository::Seal(std::string bytes) const {
  return Encrypt(keys_.front(), std::move(bytes));
}

absl::StatusOr<std::string> Repository::Unseal(const Manifest& backup, std::string bytes) const {
  RETURN_IF_ERROR(CheckKey(backup));
  return Decrypt(KeyOf(backup), std::move(bytes));
}

absl::Status Repository::CheckUncommitted(const Manifest& backup) {
  const absl::Status read =
      store_->Get(backup.Folder() + kManifestFile, kMaxManifestBytes).status();
  if (read.ok()) return AlreadyExists("another run has completed backup {}", backup.name);
  return absl::IsNotFound(read) ? absl::OkStatus() : read;
}

absl::Status Repository::CheckNameIsFree(const Manifest& backup) {
  RETURN_IF_ERROR(catalog_.Removals(backup.cluster_id).CheckNone(backup.name));
  return CheckUncommitted(backup);
}

// The latest run wins, so one that resumes a killed run need not wait for a lease to expire.
absl::Status Repository::Claim(const Manifest& backup) {
  RETURN_IF_ERROR(store_->Put(backup.Folder() + kWriterFile, writer_id_));
  return CheckNameIsFree(backup);
}

absl::Status Repository::ClaimUnused(const Manifest& backup) {
  ASSIGN_OR_RETURN(const bool is_first,
                   PutUnlessTaken(store_.get(), backup.Folder() + kWriterFile, writer_id_));
  return is_first ? CheckNameIsFree(backup)
                  : AlreadyExists("another run is writing backup {}", backup.name);
}

absl::Status Repository::CheckClaim(const Manifest& backup) {
  const auto writer = store_->Get(backup.Folder() + kWriterFile, kMaxManifestBytes);
  if (!writer.ok() && !absl::IsNotFound(writer.status())) return writer.status();
  RETURN_IF_ERROR(CheckUncommitted(backup));
  if (writer.ok() && *writer == writer_id_) return absl::OkStatus();
  return AlreadyExists("another run has {} backup {}", writer.ok() ? "taken over" : "removed",
                       backup.name);
}

// The manifest comes last, since another run's commit removes the other two.
bool Repository::WasRemoved(const Manifest& backup) {
  for (const char* file : {kWriterFile, kUnfinishedFile, kManifestFile}) {
    if (!absl::IsNotFound(store_->Get(backup.Folder() + file, kMaxManifestBytes).status()))
      return false;
  }
  return true;
}

absl::Status Repository::Begin(const Manifest& backup) {
  return store_->Put(backup.Folder() + kUnfinishedFile, backup.Encode());
}

absl::Status Repository::CreateFolder(const Manifest& backup, const std::string& part) {
  return store_->CreateFolder(backup.Folder() + "/" + part);
}

// It begins with its SHA-256.  A damaged one only costs the work that it recorded.
absl::StatusOr<backup::BackupMeta> Repository::ReadCheckpoint(const Manifest& backup,
                                                              const std::string& part) {
  constexpr size_t kDigestBytes = 32;
  const std::string path = PathIn(backup, part, kCheckpointFile);
  const absl::StatusOr<std::string> bytes = store_->Get(path, kMaxMetaBytes);
  if (!bytes.ok() && !absl::IsNotFound(bytes.status())) return bytes.status();
  if (!bytes.ok() || bytes->size() < kDigestBytes ||
      !bytes->starts_with(Sha256::Of(std::string_view(*bytes).substr(kDigestBytes))))
    return backup::BackupMeta();
  return DecodeMeta(KeyOf(backup), bytes->substr(kDigestBytes), path)
      .value_or(backup::BackupMeta());
}

absl::Status Repository::WriteCheckpoint(const Manifest& backup, const std::string& part,
                                         const backup::BackupMeta& meta) {
  ASSIGN_OR_RETURN(const std::string bytes, EncodeMeta(KeyOf(backup), meta));
  RETURN_IF_ERROR(CheckClaim(backup));
  return store_->Put(PathIn(backup, part, kCheckpointFile), Sha256::Of(bytes) + bytes);
}

absl::StatusOr<std::string> Repository::WriteMeta(const Manifest& backup, const std::string& part,
                                                  const backup::BackupMeta& meta) {
  ASSIGN_OR_RETURN(const std::string bytes, EncodeMeta(KeyOf(backup), meta));
  std::string sha256 = Hex(Sha256::Of(bytes));
  RETURN_IF_ERROR(store_->Put(MetaCopyPath(backup, part, sha256), bytes));
  RETURN_IF_ERROR(CheckClaim(backup));
  RETURN_IF_ERROR(store_->Put(PathIn(backup, part, kMetaFile), bytes));
  return sha256;
}

absl::StatusOr<std::string> Repository::WriteDetails(const Manifest& backup,
                                                     const BackupDetails& details) {
  ASSIGN_OR_RETURN(const std::string bytes, Encrypt(KeyOf(backup), details.Encode()));
  std::string sha256 = Hex(Sha256::Of(bytes));
  RETURN_IF_ERROR(store_->Put(DetailsPath(backup, sha256), bytes));
  return sha256;
}

absl::Status Repository::Commit(const Manifest& backup) {
  RETURN_IF_ERROR(CheckClaim(backup));
  const std::string path = backup.Folder() + kManifestFile;
  ASSIGN_OR_RETURN(const bool is_first, PutUnlessTaken(store_.get(), path, backup.Encode()));
  if (!is_first) return AlreadyExists("another run has completed backup {}", backup.name);
  RETURN_IF_ERROR(ConfirmCommit(backup));
  // These do no harm where the credentials allow no deletions.
  store_->Remove(backup.Folder() + kUnfinishedFile).IgnoreError();
  store_->Remove(backup.Folder() + kWriterFile).IgnoreError();
  for (const auto& [part, unused] : backup.parts)
    store_->Remove(PathIn(backup, part, kCheckpointFile)).IgnoreError();
  return absl::OkStatus();
}

// The run may have stalled for any time between its check of the claim and its put of the manifest.
absl::Status Repository::ConfirmCommit(const Manifest& backup) {
  ASSIGN_OR_RETURN(const bool closed, catalog_.IsClosed(backup));
  // Before the claim is read, which a removal that has ended since has taken.
  const absl::Status no_removal = catalog_.Removals(backup.cluster_id).CheckNone(backup.name);
  if (store_->Get(backup.Folder() + kWriterFile, kMaxManifestBytes).value_or("") != writer_id_) {
    const absl::Status present = CheckPresent(backup);
    if (absl::IsDataLoss(present)) {
      const auto is_mine = [&] { return catalog_.Read(backup.cluster_id, backup.Id()).status(); };
      const auto take_back = [&] { return store_->Remove(backup.Folder() + kManifestFile); };
      if (is_mine().ok()) WithNotices(this, {&backup, 1}, is_mine, take_back).IgnoreError();
      return AlreadyExists("another run has removed backup {}", backup.name);
    }
    RETURN_IF_ERROR(present);
  }
  if (!closed) return no_removal;
  return AlreadyExists("another run is pruning backup {}, since a later one is complete",
                       backup.name);
}

// Removals that no user has asked for also check before their notice, since a needless one would
// stop the name's new owner.
absl::Status Repository::Remove(const Manifest& backup) {
  const auto check = [&]() -> absl::Status {
    ASSIGN_OR_RETURN(Catalog now, catalog_.Load(backup.cluster_id, backup.name));
    now.complete.merge(now.unfinished);
    const Manifest* found = now.Find(backup.name);
    const bool is_replaced = found != nullptr && found->ts != backup.ts;
    return is_replaced ? AlreadyExists("another backup has the name") : absl::OkStatus();
  };
  absl::Status status = check();
  if (status.ok()) status = RemoveAll({&backup, 1}, check);
  return absl::IsAlreadyExists(status) ? absl::OkStatus() : status;
}

absl::Status Repository::Abandon(const Manifest& backup) {
  RETURN_IF_ERROR(CheckClaim(backup));
  return RemoveAll({&backup, 1}, [&] { return CheckClaim(backup); });
}

absl::Status Repository::RemoveLeftovers(const Manifest& backup) {
  const auto check = [&] {
    return WasRemoved(backup) ? absl::OkStatus() : AlreadyExists("the name is in use");
  };
  RETURN_IF_ERROR(check());
  return WithNotices(this, {&backup, 1}, check,
                     [&] { return store_->RemoveFolder(backup.Folder()); });
}

absl::Status Repository::RemoveAll(std::span<const Manifest> backups, Step check) {
  return WithNotices(this, backups, check, [&]() -> absl::Status {
    for (const Manifest& backup : backups) RETURN_IF_ERROR(RemoveFiles(backup));
    return absl::OkStatus();
  });
}

absl::Status Repository::RemoveFiles(const Manifest& backup) {
  // Another run may be removing the folder too.
  if (absl::Status s = AllowFullDisk(Begin(backup)); !s.ok() && !absl::IsNotFound(s)) return s;
  // A run writes the details, checks its claim, and then puts the manifest.  With the claim and the
  // details going before any data, a manifest that still has its details has all its files.
  RETURN_IF_ERROR(store_->Remove(backup.Folder() + kWriterFile));
  RETURN_IF_ERROR(store_->Remove(backup.Folder() + kManifestFile));
  ASSIGN_OR_RETURN(const auto entries, store_->List(backup.Folder()));
  for (const objstore::Entry& entry : entries) {
    if (entry.name.starts_with(kDetailsPrefix))
      RETURN_IF_ERROR(store_->Remove(backup.Folder() + "/" + entry.name));
  }
  RETURN_IF_ERROR(catalog_.Unmark(backup));
  for (const char* part : {kTxnPart, kRawPart, kChangedPart})
    RETURN_IF_ERROR(store_->RemoveFolder(backup.Folder() + "/" + part));
  return store_->RemoveFolder(backup.Folder());
}

absl::StatusOr<backup::BackupMeta> Repository::ReadMeta(const Manifest& backup,
                                                        const std::string& part) {
  RETURN_IF_ERROR(CheckKey(backup));
  const std::string path = PathIn(backup, part, kMetaFile);
  absl::StatusOr<std::string> bytes = store_->Get(path, kMaxMetaBytes);
  if (!bytes.ok())
    return absl::IsNotFound(bytes.status()) ? DataLoss("{} is missing", path) : bytes.status();
  const std::string& expected = backup.parts.at(part).meta_sha256;
  if (const std::string found = Hex(Sha256::Of(*bytes)); found != expected) {
    bytes = store_->Get(MetaCopyPath(backup, part, found), kMaxMetaBytes);
    const bool of_another_run = bytes.ok();
    if (of_another_run) bytes = store_->Get(MetaCopyPath(backup, part, expected), kMaxMetaBytes);
    if (!bytes.ok() && !absl::IsNotFound(bytes.status())) return bytes.status();
    if (!bytes.ok() || Hex(Sha256::Of(*bytes)) != expected)
      return DataLoss("{} is truncated or altered", path);
  }
  return DecodeMeta(KeyOf(backup), *std::move(bytes), path);
}

absl::StatusOr<BackupDetails> Repository::ReadDetails(const Manifest& backup) {
  RETURN_IF_ERROR(CheckKey(backup));
  if (backup.details_sha256.empty()) {  // Format 1 has one checksum for all keys.
    BackupDetails details;
    if (backup.parts.contains(kTxnPart))
      details.checksums.Add({}, backup.parts.at(kTxnPart).checksum);
    return details;
  }
  const std::string path = DetailsPath(backup, backup.details_sha256);
  absl::StatusOr<std::string> bytes = store_->Get(path, kMaxMetaBytes);
  if (!bytes.ok())
    return absl::IsNotFound(bytes.status()) ? DataLoss("{} is missing", path) : bytes.status();
  if (Hex(Sha256::Of(*bytes)) != backup.details_sha256)
    return DataLoss("{} is truncated or altered", path);
  ASSIGN_OR_RETURN(const std::string text, Decrypt(KeyOf(backup), *std::move(bytes)));
  return BackupDetails::Decode(text);
}

absl::StatusOr<std::vector<BackupDetails>> Repository::ReadDetails(const Chain& chain) {
  std::vector<BackupDetails> all;
  for (const Manifest* backup : chain) {
    ASSIGN_OR_RETURN(all.emplace_back(), ReadDetails(*backup));
    all.back().settings.clear();
    all.back().etcd_keys.clear();
  }
  return all;
}

absl::Status Repository::CheckPresent(const Manifest& backup) {
  RangeSet lost;
  for (const auto& [part, unused] : backup.parts) {
    ASSIGN_OR_RETURN(const backup::BackupMeta meta, ReadMeta(backup, part));
    RETURN_IF_ERROR(CheckFiles(backup, part, meta, &lost));
  }
  return ReadDetails(backup).status();
}

absl::Status Repository::CheckFiles(const Manifest& backup, const std::string& part,
                                    const backup::BackupMeta& meta, RangeSet* lost) {
  std::set<std::string> listed;
  std::map<std::string, uint64_t> sizes;
  absl::Status first_loss;
  for (const backup::File& file : meta.files()) {
    const std::string path = PathIn(backup, part, file.name());
    if (const std::string folder = path.substr(0, path.rfind('/')); listed.insert(folder).second) {
      ASSIGN_OR_RETURN(const auto entries, store_->List(folder));
      for (const objstore::Entry& entry : entries) sizes[folder + "/" + entry.name] = entry.size;
    }
    if (const auto found = sizes.find(path); found != sizes.end() && found->second == file.size())
      continue;
    absl::Status checked = CheckSize(path, file.size());  // The listing may be stale.
    if (checked.ok()) continue;
    if (!absl::IsDataLoss(checked)) return checked;
    first_loss.Update(checked);
    lost->Add({file.start_key(), file.end_key()});
  }
  return first_loss;
}

absl::Status Repository::CheckSize(const std::string& path, uint64_t expected) {
  uint64_t size = 0;
  absl::Status read = store_->Read(path, [&size](std::string_view piece) {
    size += piece.size();
    return absl::OkStatus();
  });
  if (absl::IsNotFound(read))
    return DataLoss(
        "{} is missing{}", path,
        location_.has_local() ? "; all stores and tikv-ctl must see the same folder" : "");
  if (!read.ok() || size == expected) return read;
  return DataLoss("{} has {} bytes instead of {}", path, size, expected);
}

absl::Status Repository::Verify(const Manifest& backup, Progress* progress) {
  RETURN_IF_ERROR(CheckPresent(backup));
  for (const auto& part : backup.parts) {
    ASSIGN_OR_RETURN(const backup::BackupMeta meta, ReadMeta(backup, part.first));
    RETURN_IF_ERROR(threads_.ParallelFor(static_cast<size_t>(meta.files_size()), 4, [&](size_t i) {
      const backup::File& file = meta.files(static_cast<int>(i));
      const std::string path = PathIn(backup, part.first, file.name());
      Sha256 hash;
      RETURN_IF_ERROR(store_->Read(path, [&](std::string_view piece) {
        hash.Add(piece);
        progress->Advance(piece.size(), piece.size());
        return absl::OkStatus();
      }));
      return hash.Finish() == file.sha256()
                 ? absl::OkStatus()
                 : DataLoss("{} was altered: its SHA-256 differs from the backup's record", path);
    }));
  }
  return absl::OkStatus();
}

}  // namespace tikv::client
