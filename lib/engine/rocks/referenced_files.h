// ReferencedFiles: keeps the files that the write-ahead log refers to.  Included by this folder
// only.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/listener.h>

#include <array>
#include <atomic>
#include <memory>
#include <span>
#include <vector>

#include "lib/base/mutex.h"
#include "lib/engine/engine.h"

namespace tikv::engine {

// Holds each file until every log that may refer to it is obsolete, which is when all families have
// been flushed past that log.  Thread-safe.
class ReferencedFiles final : public rocksdb::EventListener {
 public:
  // See RocksOptions::max_referenced_bytes.  It is 0 at first.
  void SetLimit(uint64_t bytes) { limit_ = bytes; }
  // Whether a write may refer to these.
  bool Accepts(std::span<const LoggedChanges> logged) const;
  // After such a write, even a failed one.  Returns the families to flush to keep to the limit.
  std::vector<Cf> Hold(rocksdb::DB* db, std::span<const LoggedChanges> logged);
  uint64_t bytes() const;
  // Whether there are several files, and none is new since the last call.
  bool CheckIdle(rocksdb::DB* db);

  void OnMemTableSealed(const rocksdb::MemTableInfo& memtable) override;
  void OnFlushCompleted(rocksdb::DB* db, const rocksdb::FlushJobInfo& flush) override;

 private:
  static constexpr uint64_t kUnknownLog = UINT64_MAX;

  struct File {
    std::shared_ptr<const void> handle;
    uint64_t bytes = 0;
    // No later write and no later log refers to it.
    uint64_t last_write = 0;
    uint64_t last_log = kUnknownLog;
  };

  void NoteCurrentLog(rocksdb::DB* db) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  std::atomic<uint64_t> limit_{0};
  mutable Mutex mutex_;
  std::vector<File> files_ ABSL_GUARDED_BY(mutex_);
  uint64_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  bool grew_ ABSL_GUARDED_BY(mutex_) = false;  // Since CheckIdle.
  uint64_t writes_ ABSL_GUARDED_BY(mutex_) = 0;
  // For each family, `writes_` when its latest memtable began.
  std::array<uint64_t, kCfCount> sealed_ ABSL_GUARDED_BY(mutex_){};
};

}  // namespace tikv::engine
