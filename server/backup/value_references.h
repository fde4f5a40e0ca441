// ValueReferences: which long values the records that a download has kept refer to.
//
// The list is a staged file, which is removed together with that of the records.  Its chunks hold
// the values' keys as they are in the backup, ascending, each after its length as a varint.
#pragma once

#include "proto/import_sstpb.pb.h"
#include "server/importer/staging_area.h"

namespace tikv::server {

// Holds one chunk in memory.  Blocks on the disk.  Not thread-safe.
class ValueReferences {
 public:
  // For the download of a write file: call Add for ascending keys, then Seal.
  static absl::StatusOr<ValueReferences> Create(StagingArea* staging,
                                                const import_sstpb::SSTMeta& meta);
  absl::Status Add(std::string_view key);
  absl::Status Seal();

  // For the download of the default file.  Unavailable if the store does not have the list.
  static absl::StatusOr<ValueReferences> Open(StagingArea* staging,
                                              const import_sstpb::SSTMeta& meta);
  // The current key; empty at the end.
  const std::string& key() const { return key_; }
  absl::Status Next();

 private:
  explicit ValueReferences(std::unique_ptr<StagingArea::Handle> file) : file_(std::move(file)) {}

  std::unique_ptr<StagingArea::Handle> file_;
  std::string chunk_;
  size_t offset_ = 0;  // Of the next key in the chunk.
  std::string key_;
};

}  // namespace tikv::server
