// What RocksDB calls back: compaction filters and background errors.  Included by this folder only.
#pragma once

#include <rocksdb/compaction_filter.h>
#include <rocksdb/db.h>
#include <rocksdb/listener.h>

#include <atomic>
#include <memory>
#include <mutex>

#include "lib/engine/engine.h"
#include "lib/engine/rocks/suspect_files.h"

namespace tikv::engine {

// Gives RocksDB our compaction filters, and switches their reading of blobs on and off.
class FilterSwitch final : public rocksdb::CompactionFilterFactory {
 public:
  explicit FilterSwitch(std::shared_ptr<engine::CompactionFilterFactory> factory)
      : factory_(std::move(factory)) {}
  std::shared_ptr<engine::CompactionFilterFactory> Get() const { return factory_; }
  // Only manual compactions that start between these calls read blobs for the filter, and only in
  // `range`, although they may reach far beyond it.  Calls for several ranges may overlap.
  void BeginReadingBlobs(const KeyRange* range);
  void EndReadingBlobs(const KeyRange* range);
  std::unique_ptr<rocksdb::CompactionFilter> CreateCompactionFilter(
      const rocksdb::CompactionFilter::Context& context) override;
  const char* Name() const override { return "tikv.FilterSwitch"; }

 private:
  std::mutex mutex_;
  std::vector<const KeyRange*> blob_ranges_;  // Guarded by the mutex.
  const std::shared_ptr<engine::CompactionFilterFactory> factory_;
};

// Remembers why RocksDB stopped writing, and keeps it from stopping for damage that `suspects`
// tolerates.
class ErrorListener final : public rocksdb::EventListener {
 public:
  // `retries_level0`: a compaction of level 0 that runs out of space is no error either.  RocksDB
  // would then demand twice the room for every compaction, even for those that free space.
  ErrorListener(SuspectFiles* suspects, bool retries_level0)
      : suspects_(suspects), retries_level0_(retries_level0) {}
  absl::Status status() const;
  // Has this thread's compactions count as those of level 0, for calls that RocksDB does not
  // report.
  static void RetryOnThisThread(bool retry) { retries_compaction_ = retry; }
  void OnCompactionCompleted(rocksdb::DB* db, const rocksdb::CompactionJobInfo& info) override;
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override;
  void OnErrorRecoveryEnd(const rocksdb::BackgroundErrorRecoveryInfo& info) override;
  void Set(absl::Status status);

 private:
  SuspectFiles* const suspects_;
  const bool retries_level0_;
  // RocksDB reports a compaction's end and then its error, on the same thread.
  static inline thread_local bool retries_compaction_ = false;
  mutable std::mutex mutex_;
  absl::Status status_;
};

// Syncs a write-ahead log before RocksDB begins the next one.  Nobody else does before the flush,
// and a power cut could take the end of the older file and leave the newer: RocksDB replays both
// and sees no gap, so a state came out that never was.
class SealListener final : public rocksdb::EventListener {
 public:
  explicit SealListener(std::shared_ptr<ErrorListener> errors) : errors_(std::move(errors)) {}
  // nullptr before the database closes.
  void SetDb(rocksdb::DB* db) { db_ = db; }
  void OnMemTableSealed(const rocksdb::MemTableInfo& info) override;

 private:
  const std::shared_ptr<ErrorListener> errors_;
  std::atomic<rocksdb::DB*> db_{nullptr};
};

}  // namespace tikv::engine
