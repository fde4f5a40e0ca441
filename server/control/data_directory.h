// DataDirectory: a store's claim on its directories, and the keys of the files in them.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "lib/config/expected_identity.h"
#include "lib/encryption/encrypted_files.h"
#include "lib/log/logger.h"
#include "lib/metrics/metrics.h"
#include "server/config/config.h"

namespace tikv::server {

// Holds the directory's lock until it is destroyed.  Errors are one sentence for the operator.  The
// steps of a start are called in the order below, by one thread; the rest is thread-safe after
// them.
class DataDirectory {
 public:
  // The pointers must outlive this object.
  DataDirectory(const NodeConfig* config, config::DataIdentity expected, FileSystem* files,
                Clock* clock, const log::Logger* log)
      : config_(*config), expected_(expected), files_(files), clock_(clock), log_(*log) {}

  // Creates and changes nothing, since the directories may be another store's.
  absl::Status CheckExpectedIdentity(const std::string& engine_dir, const std::string& log_dir);
  // Creates the directory if need be.  FailedPrecondition if another process has it, or it is PD's.
  absl::Status Lock();
  // Waits until the disks have `bytes` free.  Cancelled if `interrupted` says so.
  absl::Status AwaitSpace(uint64_t bytes, const std::function<bool()>& interrupted);
  // REQUIRES: Lock has succeeded.
  absl::Status OpenKeys();

  // Null without encryption.
  encryption::KeyRing* keys() const { return keys_.get(); }
  // For users' data outside of the engine and the Raft log.
  FileSystem* user_files() { return &*user_files_; }
  std::string import_dir() const { return JoinPath(config_.storage.data_dir, "import-staging"); }
  void CollectEncryption(metrics::Samples* samples) const;

  // For an error in opening something; `what` says what failed.
  absl::Status ExplainOpen(const absl::Status& status, std::string_view what) const;
  // For an error that says that the Raft log is missing.
  absl::Status ExplainMissingLog(const absl::Status& status) const;
  // Runs no destructor.  What was acknowledged is on disk, and the rest is never answered.
  [[noreturn]] void ExitOnFullDisk(const absl::Status& status) const;
  // Likewise, for any other failure of the disk or of a file.
  [[noreturn]] void ExitOnError(const absl::Status& status) const;

 private:
  // Also to standard error, since the log file may be on the full disk.
  void PrintIfLoggingToFile(std::string_view text) const;

  const NodeConfig& config_;
  const config::DataIdentity expected_;
  FileSystem* const files_;
  Clock* const clock_;
  const log::Logger& log_;
  std::unique_ptr<FileLock> lock_;
  std::unique_ptr<encryption::KeyRing> keys_;
  std::optional<encryption::EncryptedFiles> user_files_;
};

}  // namespace tikv::server
