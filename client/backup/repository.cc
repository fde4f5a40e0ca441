#include "client/backup/repository.h"

#include <absl/strings/numbers.h>

#include <set>

#include "client/backup/parallel.h"
#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/encryption/crypto.h"

namespace tikv::client {
namespace {

using encryption::KeyStream, encryption::Sha256, encryption::kIvBytes;

constexpr char kManifestFile[] = "/manifest.json", kUnfinishedFile[] = "/unfinished.json";
constexpr char kWriterFile[] = "/writer";
constexpr char kMetaFile[] = "backupmeta", kCheckpointFile[] = "checkpoint";
constexpr size_t kMaxManifestBytes = 64 << 20, kMaxMetaBytes = INT32_MAX;
constexpr size_t kReaders = 16;

std::string PathIn(const Manifest& backup, const std::string& part, std::string_view file) {
  return fmt::format("{}/{}/{}", backup.Folder(), part, file);
}

// A write that stalls may land after another run has taken over, so each keeps its own backupmeta.
std::string MetaCopyPath(const Manifest& backup, const std::string& part, std::string_view sha256) {
  return PathIn(backup, part, fmt::format("meta-{}", sha256));
}

}  // namespace

Repository::Repository(std::unique_ptr<objstore::ObjectStore> store, objstore::Location location,
                       std::string key)
    : store_(std::move(store)),
      location_(std::move(location)),
      key_(std::move(key)),
      writer_id_(Hex(encryption::SecureRandom(8))) {}

backup::CipherInfo Repository::Cipher() const {
  backup::CipherInfo cipher;
  cipher.set_cipher_type(key_.empty() ? encryptionpb::PLAINTEXT : encryptionpb::AES256_CTR);
  cipher.set_cipher_key(key_);
  return cipher;
}

std::string Repository::KeyCheck() const {
  return key_.empty() ? ""
                      : Hex(encryption::HmacSha256(key_, "tikv backup key check").substr(0, 8));
}

absl::Status Repository::CheckKey(const Manifest& backup) const {
  if (backup.key_check == KeyCheck()) return absl::OkStatus();
  if (key_.empty())
    return FailedPrecondition("backup {} is encrypted: pass --encryption-key-file", backup.name);
  return FailedPrecondition(
      "wrong key: backup {} is {}", backup.name,
      backup.key_check.empty() ? "not encrypted" : "encrypted with another one");
}

absl::StatusOr<std::vector<uint64_t>> Repository::Clusters() {
  ASSIGN_OR_RETURN(const auto entries, store_->List(""));
  std::vector<uint64_t> ids;
  for (const objstore::Entry& entry : entries) {
    if (uint64_t id = 0; entry.is_folder && absl::SimpleAtoi(entry.name, &id)) ids.push_back(id);
  }
  std::ranges::sort(ids);
  return ids;
}

absl::StatusOr<Catalog> Repository::Load(uint64_t cluster_id) {
  ASSIGN_OR_RETURN(const auto entries, store_->List(std::to_string(cluster_id)));
  Catalog catalog{.cluster_id = cluster_id};
  Mutex mutex;
  RETURN_IF_ERROR(ParallelFor(entries.size(), kReaders, [&](size_t i) {
    return entries[i].is_folder ? LoadBackup(entries[i].name, &mutex, &catalog) : absl::OkStatus();
  }));
  return catalog;
}

// Begin and Commit may run meanwhile, so the manifest is looked for before and after the other
// file.
absl::Status Repository::LoadBackup(const std::string& name, Mutex* mutex, Catalog* catalog) {
  const std::string folder = fmt::format("{}/{}", catalog->cluster_id, name);
  for (const bool complete : {true, false, true}) {
    const auto text =
        store_->Get(folder + (complete ? kManifestFile : kUnfinishedFile), kMaxManifestBytes);
    if (absl::IsNotFound(text.status())) continue;
    RETURN_IF_ERROR(text.status());
    absl::StatusOr<Manifest> backup = Manifest::Decode(*text);
    if (backup.ok() && backup->Folder() != folder)
      backup = DataLoss("it was moved here from {}", backup->Folder());
    const MutexLock lock(mutex);
    if (backup.ok()) {
      (complete ? catalog->complete : catalog->unfinished)[name] = *std::move(backup);
    } else {
      catalog->damaged[name] = backup.status();
    }
    return absl::OkStatus();
  }
  // Without a backupmeta, it is only what a store wrote after the backup was removed.
  for (const char* part : {kTxnPart, kRawPart}) {
    ASSIGN_OR_RETURN(const auto entries, store_->List(folder + "/" + part));
    const MutexLock lock(mutex);
    if (std::ranges::count(entries, kMetaFile, &objstore::Entry::name) > 0)
      catalog->damaged[name] = DataLoss("its manifest is missing");
  }
  return absl::OkStatus();
}

// As BR does it: the IV, and then the ciphertext.
absl::StatusOr<std::string> Repository::Encode(const backup::BackupMeta& meta) const {
  std::string bytes;
  if (!meta.SerializeToString(&bytes))
    return ResourceExhausted("the backup has too many files; raise backup.sst-max-size");
  if (key_.empty()) return bytes;
  const std::string iv = encryption::SecureRandom(kIvBytes);
  ASSIGN_OR_RETURN(const KeyStream stream,
                   KeyStream::Create(encryption::Method::kAes256, key_, iv));
  stream.Apply(0, bytes, bytes.data());
  return iv + bytes;
}

absl::StatusOr<backup::BackupMeta> Repository::Decode(std::string bytes,
                                                      const std::string& path) const {
  if (!key_.empty()) {
    ASSIGN_OR_RETURN(const KeyStream stream, KeyStream::Create(encryption::Method::kAes256, key_,
                                                               bytes.substr(0, kIvBytes)));
    bytes.erase(0, kIvBytes);
    stream.Apply(0, bytes, bytes.data());
  }
  backup::BackupMeta meta;
  if (!meta.ParseFromString(bytes)) return DataLoss("{} is damaged", path);
  return meta;
}

absl::Status Repository::CheckUncommitted(const Manifest& backup) {
  const absl::Status read =
      store_->Get(backup.Folder() + kManifestFile, kMaxManifestBytes).status();
  if (read.ok()) return AlreadyExists("another run has completed backup {}", backup.name);
  return absl::IsNotFound(read) ? absl::OkStatus() : read;
}

// The latest run wins, so one that resumes a killed run need not wait for a lease to expire.
absl::Status Repository::Claim(const Manifest& backup) {
  RETURN_IF_ERROR(store_->Put(backup.Folder() + kWriterFile, writer_id_));
  return CheckUncommitted(backup);
}

absl::Status Repository::CheckClaim(const Manifest& backup) {
  const auto writer = store_->Get(backup.Folder() + kWriterFile, kMaxManifestBytes);
  if (!writer.ok() && !absl::IsNotFound(writer.status())) return writer.status();
  RETURN_IF_ERROR(CheckUncommitted(backup));
  if (writer.ok() && *writer == writer_id_) return absl::OkStatus();
  return AlreadyExists("another run has {} backup {}", writer.ok() ? "taken over" : "removed",
                       backup.name);
}

absl::Status Repository::Begin(const Manifest& backup) {
  return store_->Put(backup.Folder() + kUnfinishedFile, backup.Encode());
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
  return Decode(bytes->substr(kDigestBytes), path);
}

absl::Status Repository::WriteCheckpoint(const Manifest& backup, const std::string& part,
                                         const backup::BackupMeta& meta) {
  ASSIGN_OR_RETURN(const std::string bytes, Encode(meta));
  RETURN_IF_ERROR(CheckClaim(backup));
  return store_->Put(PathIn(backup, part, kCheckpointFile), Sha256::Of(bytes) + bytes);
}

absl::StatusOr<std::string> Repository::WriteMeta(const Manifest& backup, const std::string& part,
                                                  const backup::BackupMeta& meta) {
  ASSIGN_OR_RETURN(const std::string bytes, Encode(meta));
  std::string sha256 = Hex(Sha256::Of(bytes));
  RETURN_IF_ERROR(store_->Put(MetaCopyPath(backup, part, sha256), bytes));
  RETURN_IF_ERROR(CheckClaim(backup));
  RETURN_IF_ERROR(store_->Put(PathIn(backup, part, kMetaFile), bytes));
  return sha256;
}

absl::Status Repository::Commit(const Manifest& backup) {
  RETURN_IF_ERROR(CheckClaim(backup));
  RETURN_IF_ERROR(store_->Put(backup.Folder() + kManifestFile, backup.Encode()));
  // These do no harm where the credentials allow no deletions.
  store_->Remove(backup.Folder() + kUnfinishedFile).IgnoreError();
  store_->Remove(backup.Folder() + kWriterFile).IgnoreError();
  for (const auto& [part, unused] : backup.parts)
    store_->Remove(PathIn(backup, part, kCheckpointFile)).IgnoreError();
  return absl::OkStatus();
}

absl::Status Repository::Remove(const Manifest& backup) {
  // Removing backups is the way out of a full disk.
  if (absl::Status s = Begin(backup); !s.ok() && !absl::IsResourceExhausted(s)) return s;
  RETURN_IF_ERROR(store_->Remove(backup.Folder() + kManifestFile));
  for (const auto& [part, unused] : backup.parts)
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
  return Decode(*std::move(bytes), path);
}

absl::Status Repository::CheckPresent(const Manifest& backup) {
  for (const auto& [part, unused] : backup.parts) {
    ASSIGN_OR_RETURN(const backup::BackupMeta meta, ReadMeta(backup, part));
    std::set<std::string> listed;
    std::map<std::string, uint64_t> sizes;
    for (const backup::File& file : meta.files()) {
      const std::string path = PathIn(backup, part, file.name());
      if (const std::string folder = path.substr(0, path.rfind('/'));
          listed.insert(folder).second) {
        ASSIGN_OR_RETURN(const auto entries, store_->List(folder));
        for (const objstore::Entry& entry : entries) sizes[folder + "/" + entry.name] = entry.size;
      }
      const auto found = sizes.find(path);
      if (found == sizes.end())
        return DataLoss(
            "{} is missing{}", path,
            location_.has_local() ? "; all stores and tikv-ctl must see the same folder" : "");
      if (found->second != file.size())
        return DataLoss("{} has {} bytes instead of {}", path, found->second, file.size());
    }
  }
  return absl::OkStatus();
}

absl::Status Repository::Verify(const Manifest& backup, Progress* progress) {
  RETURN_IF_ERROR(CheckPresent(backup));
  for (const auto& part : backup.parts) {
    ASSIGN_OR_RETURN(const backup::BackupMeta meta, ReadMeta(backup, part.first));
    RETURN_IF_ERROR(ParallelFor(static_cast<size_t>(meta.files_size()), 4, [&](size_t i) {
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
