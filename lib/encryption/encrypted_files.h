// Files whose contents are encrypted.
#pragma once

#include <memory>
#include <string>

#include "lib/encryption/key_ring.h"
#include "lib/env/file_system_wrapper.h"

namespace tikv::encryption {

// An encrypted file begins with its key tag, padded with zeros so that the data stays aligned.
inline constexpr size_t kFilePrefixBytes = 4096;

// Shows the plaintext of what follows the first `prefix_bytes` of `file`.  Space that was never
// written reads as noise, not as zeros.
std::unique_ptr<File> NewEncryptedFile(std::unique_ptr<File> file, KeyStream stream,
                                       uint64_t prefix_bytes);

// Encrypts the new files whose paths end in `suffix`, and reads them whether they are encrypted or
// not.  Their bytes must be written only once.  RocksDB's files have the same format.
class EncryptedFiles final : public FileSystemWrapper {
 public:
  // Both must outlive it.  Without `keys` it changes nothing.
  EncryptedFiles(FileSystem* files, KeyRing* keys, std::string suffix = "")
      : FileSystemWrapper(files), keys_(keys), suffix_(std::move(suffix)) {}

  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenOptions options) override;
  absl::StatusOr<uint64_t> FileSize(const std::string& path) override;

 private:
  KeyRing* const keys_;
  const std::string suffix_;
};

}  // namespace tikv::encryption
