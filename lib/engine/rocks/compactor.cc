#include "lib/engine/rocks/compactor.h"

#include "lib/base/status.h"
#include "lib/engine/rocks/status.h"

namespace tikv::engine {

absl::Status Compactor::Compact(Cf cf, const KeyRange& range, BlobWork blobs) {
  rocksdb::CompactRangeOptions compact;
  compact.exclusive_manual_compaction = false;
  // Without this the last level, where dead values sit, would be left alone.
  compact.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  if (blobs.relocate > 0) {
    compact.blob_garbage_collection_policy = rocksdb::BlobGarbageCollectionPolicy::kForce;
    compact.blob_garbage_collection_age_cutoff = blobs.relocate;
  }
  // The thread that reads a damaged blob must be the one that reports it: see LastBlobFileRead.
  if (cf == kBlobFamily) compact.max_subcompactions = 1;

  const rocksdb::Slice begin(range.start), end(range.end);
  if (blobs.filter) blob_filter_->BeginReadingBlobs(&range);
  const rocksdb::Status s =
      db_->CompactRange(compact, handles_[static_cast<size_t>(cf)],
                        begin.empty() ? nullptr : &begin, end.empty() ? nullptr : &end);
  if (blobs.filter) blob_filter_->EndReadingBlobs(&range);
  // For what a filter dropped.  Only now: readers ignore that anyway, and this may take hours.
  const RowCache::Change change(rows_, cf);
  return FromRocks(s, "compact");
}

absl::StatusOr<bool> Compactor::Rewrite(Cf cf, const rocksdb::LiveFileMetaData& file) {
  rocksdb::CompactionOptions compact;
  compact.max_subcompactions = 1;
  ErrorListener::RetryOnThisThread(true);
  const rocksdb::Status s = db_->CompactFiles(compact, handles_[static_cast<size_t>(cf)],
                                              {file.relative_filename}, file.level);
  ErrorListener::RetryOnThisThread(false);
  if (s.IsAborted() || s.IsInvalidArgument()) return false;
  RETURN_IF_ERROR(FromRocks(s, "compact"));
  return true;
}

}  // namespace tikv::engine
