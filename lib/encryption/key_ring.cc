#include "lib/encryption/key_ring.h"

#include <algorithm>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/encryption/config.h"

namespace tikv::encryption {
namespace {

constexpr std::string_view kRingMagic = "TIKVKEY1";
// No plain file can begin like this: as a varint it overflows, and it is no type of log record.
constexpr std::string_view kTagMagic = "\xff\xff\xff\xff\xff\xff\xff\xffTIKVENC1";
constexpr size_t kKeyIdBytes = 8;
constexpr size_t kKeyHeadBytes = kKeyIdBytes + 8 + 1;  // Id, creation time and method.
static_assert(kTagMagic.size() + kKeyIdBytes + kIvBytes == kKeyTagBytes);

// Whether some list of keys is sealed into so many bytes.  Secrets have 16, 24 or 32.
bool IsSizeOfSealedKeys(size_t bytes) {
  constexpr size_t kNonceAndTagBytes = 12 + 16;
  for (size_t keys = 1;; ++keys) {
    const size_t least = kNonceAndTagBytes + keys * (kKeyHeadBytes + 16);
    if (bytes < least) return false;
    if ((bytes - least) % 8 == 0 && bytes - least <= keys * 16) return true;
  }
}

}  // namespace

absl::StatusOr<std::string> ReadKeyFile(FileSystem* fs, const std::string& path) {
  ASSIGN_OR_RETURN(std::string text, ReadFile(fs, path, 4096));
  text.erase(text.find_last_not_of(" \t\r\n") + 1);
  if (text.starts_with("\xef\xbb\xbf")) text.erase(0, 3);
  const std::optional<std::string> key = Unhex(text);
  if (!key || key->size() != kMasterKeyBytes) {
    return InvalidArgument(
        "{} must hold a key of 64 hex digits, such as `openssl rand -hex 32` prints", path);
  }
  return *key;
}

absl::Status CheckMasterKey(FileSystem* fs, const Config& config, bool required) {
  if (config.method() != Method::kPlaintext)
    return Annotate(ReadKeyFile(fs, config.master_key.path).status(), "security.encryption");
  if (!required) return absl::OkStatus();
  return InvalidArgument(
      "--require-encryption is set, but security.encryption.data-encryption-method is plaintext");
}

KeyRing::KeyRing(FileSystem* fs, Clock* clock, std::string path, const Config& config)
    : fs_(fs),
      clock_(clock),
      path_(std::move(path)),
      method_(config.method()),
      rotation_period_(config.data_key_rotation_period) {}

absl::StatusOr<std::unique_ptr<KeyRing>> KeyRing::Load(FileSystem* fs, Clock* clock,
                                                       const std::string& dir,
                                                       const Config& config) {
  std::unique_ptr<KeyRing> ring(new KeyRing(fs, clock, JoinPath(dir, "key.dict"), config));
  if (!ring->encrypts() && !fs->Exists(ring->path_)) return nullptr;
  if (config.master_key.type != "file") {
    return FailedPrecondition(
        "{} holds encrypted data: set security.encryption.master-key to its master key", dir);
  }
  RETURN_IF_ERROR(Annotate(ring->Read(config), "security.encryption"));
  return ring;
}

absl::StatusOr<std::unique_ptr<KeyRing>> KeyRing::Open(FileSystem* fs, Clock* clock,
                                                       const std::string& dir,
                                                       const Config& config) {
  ASSIGN_OR_RETURN(std::unique_ptr<KeyRing> ring, Load(fs, clock, dir, config));
  if (ring == nullptr) return ring;
  // A killed process may have replaced the file without making that durable.
  RETURN_IF_ERROR(fs->SyncDir(dir));
  if (ring->sealed_by_previous_) {
    KeyRing& opened = *ring;
    const MutexLock lock(&opened.mutex_);
    // The old master key and a copy of the old file must not open later files, even if encryption
    // is only turned on again later.  One write makes both changes, so no crash separates them.
    const Method method = opened.encrypts() ? opened.method_ : opened.keys_.back().method;
    opened.keys_.push_back(
        {SecureRandom(kKeyIdBytes), clock->Wall(), method, SecureRandom(KeyBytes(method))});
    RETURN_IF_ERROR(opened.Save());
  }
  return ring;
}

absl::Status KeyRing::Read(const Config& config) {
  ASSIGN_OR_RETURN(master_key_, ReadKeyFile(fs_, config.master_key.path));
  const absl::StatusOr<std::string> file = ReadFile(fs_, path_);
  if (!file.ok()) return absl::IsNotFound(file.status()) ? absl::OkStatus() : file.status();
  if (!file->starts_with(kRingMagic))
    return DataLoss("{} is damaged, or was written by another program", path_);
  const std::string_view sealed = std::string_view(*file).substr(kRingMagic.size());
  if (!IsSizeOfSealedKeys(sealed.size()))
    return DataLoss("{} is truncated or damaged: no list of keys has {} bytes", path_,
                    file->size());
  std::optional<std::string> records = Unseal(master_key_, sealed);
  if (!records && config.previous_master_key.type == "file") {
    ASSIGN_OR_RETURN(const std::string previous, ReadKeyFile(fs_, config.previous_master_key.path));
    records = Unseal(previous, sealed);
    sealed_by_previous_ = true;
  }
  if (records) return Decode(*records);
  return FailedPrecondition(
      "wrong master key: {} does not open {}; to change keys, name the old one as "
      "previous-master-key; if the key is right, the file is damaged",
      config.master_key.path, path_);
}

absl::Status KeyRing::Decode(std::string_view records) {
  const MutexLock lock(&mutex_);
  while (records.size() > kKeyHeadBytes) {
    const auto method = static_cast<Method>(records[kKeyHeadBytes - 1]);
    const size_t bytes = KeyBytes(method);
    if (bytes == 0 || records.size() < kKeyHeadBytes + bytes) break;
    keys_.push_back({std::string(records.substr(0, kKeyIdBytes)),
                     WallTime{static_cast<int64_t>(GetBig64(records.substr(kKeyIdBytes)))}, method,
                     std::string(records.substr(kKeyHeadBytes, bytes))});
    records.remove_prefix(kKeyHeadBytes + bytes);
  }
  return records.empty() ? absl::OkStatus() : DataLoss("{} has a key of an unknown kind", path_);
}

absl::Status KeyRing::Save() const {
  std::string records;
  for (const DataKey& key : keys_) {
    PutBig64(&records.append(key.id), static_cast<uint64_t>(key.created.nanos));
    records.append(1, static_cast<char>(key.method)).append(key.secret);
  }
  return WriteFileAtomic(fs_, path_, std::string(kRingMagic) + Seal(master_key_, records));
}

// A key is durable before any file uses it.
absl::Status KeyRing::RotateIfDue() {
  const WallTime now = clock_->Wall();
  const bool usable = !keys_.empty() && keys_.back().method == method_;
  if (usable && std::chrono::abs(now - keys_.back().created) < rotation_period_)
    return absl::OkStatus();
  keys_.push_back({SecureRandom(kKeyIdBytes), now, method_, SecureRandom(KeyBytes(method_))});
  const absl::Status saved = Save();
  if (!saved.ok()) keys_.pop_back();
  return usable ? absl::OkStatus() : saved;  // A full disk only delays a rotation.
}

absl::StatusOr<std::optional<FileKey>> KeyRing::NewFileKey() {
  if (!encrypts()) return std::nullopt;
  const std::string iv = SecureRandom(kIvBytes);
  const MutexLock lock(&mutex_);
  RETURN_IF_ERROR(RotateIfDue());
  ASSIGN_OR_RETURN(KeyStream stream, KeyStream::Create(method_, keys_.back().secret, iv));
  return FileKey{std::string(kTagMagic) + keys_.back().id + iv, std::move(stream)};
}

absl::StatusOr<std::optional<KeyStream>> KeyRing::StreamOf(std::string_view bytes) const {
  if (bytes.size() < kKeyTagBytes || !bytes.starts_with(kTagMagic)) return std::nullopt;
  const std::string_view id = bytes.substr(kTagMagic.size(), kKeyIdBytes);
  const MutexLock lock(&mutex_);
  const auto key = std::ranges::find(keys_, id, &DataKey::id);
  if (key == keys_.end()) return DataLoss("its data key {} is not in {}", Hex(id), path_);
  return KeyStream::Create(key->method, key->secret,
                           bytes.substr(kKeyTagBytes - kIvBytes, kIvBytes));
}

size_t KeyRing::size() const {
  const MutexLock lock(&mutex_);
  return keys_.size();
}

}  // namespace tikv::encryption
