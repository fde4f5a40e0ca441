// BackupFileWriter: turns the pairs of one range into the table files of a backup.
#pragma once

#include <array>
#include <memory>
#include <string>
#include <vector>

#include "lib/engine/column_family.h"
#include "server/backup/external_storage.h"
#include "server/storage/raw/checksum.h"

namespace tikv::server {

// What the writers of one request share.  Everything must outlive them.
struct BackupOutput {
  const backup::BackupRequest* request = nullptr;  // For compression, cipher and versions.
  objstore::ObjectStore* store = nullptr;          // Null: only checksums are wanted.
  RateLimiter* limiter = nullptr;
  CancelCheck cancelled;
  Clock* clock = nullptr;
  // Of keys and values, after which the next key begins new files.
  uint64_t max_file_bytes = 0;
};

// Streams the files to the store, so that memory does not grow with them.  After an error it must
// be destroyed.  Blocks.  Not thread-safe.
class BackupFileWriter {
 public:
  // `name_prefix` is "STORE/REGION_VERSION"; `start_key` is a user key.
  BackupFileWriter(const BackupOutput* output, std::string name_prefix, std::string start_key);
  ~BackupFileWriter();

  // Call for each key that is looked at, before its pairs are added.
  absl::Status BeginKey(std::string_view user_key);
  // REQUIRES: data keys ascend within a column family.
  absl::Status Add(engine::Cf cf, std::string_view data_key, std::string_view value);
  // Of the file that the last pair of this column family went to.
  RawDigest& digest(engine::Cf cf);
  // See protocol::kAllVersionsHeader.  REQUIRES: a write record of this key was added.
  void NoteChange(std::string_view user_key, std::optional<std::string_view> before,
                  std::optional<std::string_view> after);
  // False if only checksums are wanted.
  bool writes_files() const { return output_.store != nullptr; }
  // The last call.
  absl::StatusOr<std::vector<backup::File>> Finish(std::string_view end_key);

 private:
  class Table;
  absl::Status CloseFiles(std::string_view end_key);

  const BackupOutput& output_;
  const std::string name_prefix_;
  std::string start_key_;  // Of the open files.
  std::string name_;       // Theirs, up to the column family: BR pairs files by it.
  uint64_t open_bytes_ = 0;
  uint64_t keys_ = 0;
  std::array<std::unique_ptr<Table>, engine::kCfCount> open_;
  std::vector<backup::File> files_;
};

}  // namespace tikv::server
