// ImportWriter: turns the batches of one Write or RawWrite stream, or a download, into a staged
// file.
#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "lib/engine/column_family.h"
#include "proto/import_sstpb_service.pb.h"
#include "server/importer/staging_area.h"
#include "server/storage/raw/raw_codec.h"

namespace tikv::server {

// The name under which the data of `meta` is staged: the same on every replica, and never a prefix
// of another name.  InvalidArgument unless `meta` has a UUID, a region and an epoch.
absl::StatusOr<std::string> StagedName(const import_sstpb::SSTMeta& meta);

// The same for a download, which has one column family.  It begins with the StagedName.
absl::StatusOr<std::string> DownloadedName(const import_sstpb::SSTMeta& meta);

// The store's settings that a writer obeys.
struct ImportWriterOptions {
  ApiVersion api = ApiVersion::kV1;
  size_t max_key_bytes = 8 << 10;
  size_t max_entry_bytes = 8 << 20;  // No chunk makes a larger Raft entry.
  size_t chunk_bytes = 512 << 10;    // Exceeded only by a chunk of one pair.
};

// Keys must ascend across all batches.  Bad input is InvalidArgument; after any error the writer
// must be destroyed, which discards the file.  Blocks on the disk.  Not thread-safe.
class ImportWriter {
 public:
  ImportWriter(import_sstpb::SSTMeta meta, std::unique_ptr<StagingArea::Handle> file,
               ImportWriterOptions options)
      : meta_(std::move(meta)), file_(std::move(file)), options_(options) {}

  // Stages versions that started and committed at the batch's commit_ts.
  absl::Status Add(const import_sstpb::WriteBatch& batch, uint64_t txn_source = 0);
  // Stages raw pairs, whose TTL counts from `now`.
  absl::Status Add(const import_sstpb::RawWriteBatch& batch, WallTime now);

  // Stages a pair in its stored form.  The versions of a key stay in one chunk if they fit, since
  // GC could otherwise remove a deletion before the value that it hides has arrived.
  absl::Status AddStored(engine::Cf cf, std::string_view key, std::string_view value);
  const StagedKeys& keys() const { return keys_; }

  // Seals and closes the file.  Returns what the client passes to Ingest: nothing if there were no
  // pairs.  Must be the last call.
  absl::StatusOr<std::optional<import_sstpb::SSTMeta>> Finish();

 private:
  // Checks a pair and starts a new chunk if its changes, of at most `bytes`, need one.  All changes
  // of a pair share a chunk, so that no reader sees a write record without its value.
  absl::Status BeginPair(const import_sstpb::Pair& pair, const std::string& stored_key,
                         size_t bytes);
  absl::Status Reserve(std::string_view stored_key, size_t bytes, size_t chunk_bytes);
  absl::Status FlushChunk();

  import_sstpb::SSTMeta meta_;
  std::unique_ptr<StagingArea::Handle> file_;
  const ImportWriterOptions options_;

  std::string chunk_;
  size_t chunk_entry_bytes_ = 0;  // At least what `chunk_` takes as a Raft entry.
  StagedKeys keys_;
  uint64_t pairs_ = 0;
  uint64_t pair_bytes_ = 0;
  uint64_t staged_bytes_ = 0;
};

}  // namespace tikv::server
