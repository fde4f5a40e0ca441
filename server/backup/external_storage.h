// What backups and downloads share: where files may be, their cipher, and their rate.
#pragma once

#include <absl/status/statusor.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/mutex.h"
#include "lib/encryption/crypto.h"
#include "lib/env/pacer.h"
#include "lib/objstore/connector.h"
#include "proto/import_sstpb_service.pb.h"

namespace tikv::server {

// The port to the files of backups.  Thread-safe.
class ExternalStorage {
 public:
  virtual ~ExternalStorage() = default;
  // Does no I/O.
  virtual absl::StatusOr<std::unique_ptr<objstore::ObjectStore>> Open(
      const objstore::Location& requested, CancelCheck cancelled) const = 0;
};

// Requests name any path or server, so a store opens only what its configuration allows.
class AllowedStorage final : public ExternalStorage {
 public:
  // `connector` must outlive it.  REQUIRES: the URLs are valid.
  AllowedStorage(objstore::Connector* connector, const std::vector<std::string>& allowed_urls);

  // PermissionDenied outside of the allowed locations.
  absl::StatusOr<std::unique_ptr<objstore::ObjectStore>> Open(const objstore::Location& requested,
                                                              CancelCheck cancelled) const override;

 private:
  objstore::Connector* const connector_;
  std::vector<objstore::Location> allowed_;
};

// nullopt if the request asks for no encryption.
absl::StatusOr<std::optional<encryption::KeyStream>> FileCipher(const backup::CipherInfo& cipher,
                                                                std::string_view iv);

// Declares whether a retry may help.  BR tells that from the words.
void SetBackupError(const absl::Status& status, backup::Error* error);
void SetBackupError(const absl::Status& status, import_sstpb::Error* error);

// A rate in bytes that several threads share.  Thread-safe.
class RateLimiter {
 public:
  // 0: no limit.
  RateLimiter(Clock* clock, uint64_t bytes_per_second) : clock_(clock), pacer_(bytes_per_second) {}

  void SetRate(uint64_t bytes_per_second);
  // Blocks until it is the turn of these bytes.
  absl::Status Wait(size_t bytes, const CancelCheck& cancelled);

 private:
  Clock* const clock_;
  Mutex mutex_;
  Pacer pacer_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tikv::server
