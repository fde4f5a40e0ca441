// KeyRing: the data keys of one data directory.  README.md has the formats.
#pragma once

#include <absl/status/statusor.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/mutex.h"
#include "lib/encryption/crypto.h"
#include "lib/env/clock.h"
#include "lib/env/file_system.h"

namespace tikv::encryption {

struct Config;

// A key tag names a file's data key and IV, and is no secret.
inline constexpr size_t kKeyTagBytes = 40;

// How one file is encrypted.
struct FileKey {
  std::string tag;  // To be stored with the file.
  KeyStream stream;
};

// Reads a file of 64 hex digits.  Errors never show its contents.
absl::StatusOr<std::string> ReadKeyFile(FileSystem* fs, const std::string& path);

// For command lines, which open no data.  Fails if encryption is on and its master key cannot be
// read, or if it is off and `required`.
absl::Status CheckMasterKey(FileSystem* fs, const Config& config, bool required);

// Keys are never removed, so every file stays readable.  Thread-safe.
class KeyRing {
 public:
  // Changes no file.  Null if encryption is off and `dir` has never used it.  FailedPrecondition
  // if neither master key fits.  `fs` and `clock` must outlive the ring.
  static absl::StatusOr<std::unique_ptr<KeyRing>> Load(FileSystem* fs, Clock* clock,
                                                       const std::string& dir,
                                                       const Config& config);
  // As Load, for the holder of the directory's lock.  Afterwards the previous master key is not
  // needed.
  static absl::StatusOr<std::unique_ptr<KeyRing>> Open(FileSystem* fs, Clock* clock,
                                                       const std::string& dir,
                                                       const Config& config);

  bool encrypts() const { return method_ != Method::kPlaintext; }
  // For a new file; nullopt unless it encrypts().  Waits for the disk when it rotates the data key.
  absl::StatusOr<std::optional<FileKey>> NewFileKey();
  // The stream of the tag at the front of `bytes`; nullopt if there is no tag.  DataLoss if its key
  // is unknown.
  absl::StatusOr<std::optional<KeyStream>> StreamOf(std::string_view bytes) const;
  size_t size() const;

 private:
  struct DataKey {
    std::string id;
    WallTime created;
    Method method;
    std::string secret;
  };

  KeyRing(FileSystem* fs, Clock* clock, std::string path, const Config& config);
  absl::Status Read(const Config& config);
  absl::Status Decode(std::string_view records);
  absl::Status Save() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::Status RotateIfDue() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  FileSystem* const fs_;
  Clock* const clock_;
  const std::string path_;
  const Method method_;
  const Duration rotation_period_;
  std::string master_key_;
  bool sealed_by_previous_ = false;  // When it was read.

  mutable Mutex mutex_;
  std::vector<DataKey> keys_ ABSL_GUARDED_BY(mutex_);  // The last is current.
};

}  // namespace tikv::encryption
