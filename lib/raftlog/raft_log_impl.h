// The inside of RaftLog, split over raft_log.cc (appending), cleaning.cc and reading.cc.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "lib/raftlog/log_index.h"
#include "lib/raftlog/raft_log.h"
#include "lib/raftlog/segment.h"
#include "lib/raftlog/shared_mutex.h"
#include "lib/raftlog/tail_cache.h"

namespace tikv::raftlog {

// Only the appending thread changes the log, and only it takes the mutex exclusively.  Nobody holds
// the mutex during a file operation: readers must not wait for a disk, and the simulator runs other
// tasks inside one.
class RaftLog::Impl {
 public:
  Impl(FileSystem* fs, Options options, Random random)
      : fs_(fs), options_(std::move(options)), random_(random), cache_(options_.cache_bytes) {}

  absl::Status Open();
  absl::Status Append(LogBatch* batch, bool sync);
  absl::Status Sync();
  bool CanWrite(const LogBatch& batch) const;
  absl::Status Write(LogBatch* batch) ABSL_LOCKS_EXCLUDED(mutex_);
  absl::Status Close();
  absl::StatusOr<uint64_t> Term(GroupId id, uint64_t index) const;
  absl::Status Read(GroupId id, uint64_t low, uint64_t high, uint64_t max_bytes,
                    EntryVisitor visit) const ABSL_LOCKS_EXCLUDED(mutex_);
  bool IsCached(GroupId id, uint64_t index) const;
  std::optional<PinnedEntry> PinEntry(GroupId id, uint64_t index, uint64_t term) const;
  std::vector<GroupId> Ids() const;
  std::vector<std::pair<GroupId, uint64_t>> OlderThan(uint64_t bytes) const;
  LogStats Stats() const;

  // The answer of `ask` for the group, or `otherwise` when it is unknown.
  template <class T, class Ask>
  T OfGroup(GroupId id, T otherwise, Ask ask) const {
    const ReaderLock lock(&mutex_);
    const Group* group = index_.Find(id);
    return group == nullptr ? otherwise : ask(*group);
  }
  absl::Status failed() const {
    const ReaderLock lock(&mutex_);
    return failed_;
  }

 private:
  class DiskRead;

  MonotonicTime Now() const {
    return options_.clock == nullptr ? MonotonicTime() : options_.clock->Now();
  }
  Segment& active() const { return *segments_.rbegin()->second; }

  // Appending.
  absl::Status Fail(const absl::Status& cause) ABSL_LOCKS_EXCLUDED(mutex_);
  absl::Status WriteRecord(LogBatch* batch) ABSL_LOCKS_EXCLUDED(mutex_);
  absl::Status SyncActive() ABSL_LOCKS_EXCLUDED(mutex_);

  // Cleaning.
  bool HasRoom(uint64_t bytes) const {
    return end_ + bytes <= active().file_size && !needs_new_segment_;
  }
  absl::Status EnsureRoom(uint64_t bytes) ABSL_LOCKS_EXCLUDED(mutex_);
  absl::Status StartSegment(uint64_t bytes) ABSL_LOCKS_EXCLUDED(mutex_);
  absl::StatusOr<bool> DropDeadSegments(uint32_t most) ABSL_LOCKS_EXCLUDED(mutex_);
  absl::Status RecycleRetired(bool all) ABSL_LOCKS_EXCLUDED(mutex_);
  absl::Status Recycle(std::shared_ptr<Segment> dead) ABSL_LOCKS_EXCLUDED(mutex_);
  void EarnRewriteCredit(uint64_t segments);
  absl::Status Clean(uint64_t budget) ABSL_LOCKS_EXCLUDED(mutex_);
  bool IsWorthEmptying(uint32_t segment) const ABSL_LOCKS_EXCLUDED(mutex_);
  absl::StatusOr<uint64_t> RewriteSome(uint32_t segment) ABSL_LOCKS_EXCLUDED(mutex_);
  absl::Status AddImage(GroupId id, LogBatch* batch) const ABSL_LOCKS_EXCLUDED(mutex_);

  // Reading.
  absl::StatusOr<const Group*> FindRange(GroupId id, uint64_t low, uint64_t high) const
      ABSL_SHARED_LOCKS_REQUIRED(mutex_);
  std::string_view InMemory(const EntryRef& ref) const ABSL_SHARED_LOCKS_REQUIRED(mutex_);
  uint32_t OldestWithin(uint64_t bytes) const ABSL_LOCKS_EXCLUDED(mutex_);

  FileSystem* const fs_;
  const Options options_;

  // Of the appending thread.
  Random random_;
  std::unique_ptr<FileLock> lock_;
  bool appended_ = false;           // Since Open.
  bool needs_new_segment_ = false;  // Before the next record.
  uint32_t records_ = 0;            // Since Open; see UpkeepObserver::OnAppended.
  std::vector<std::string> spare_paths_;
  // Dead segments that were pinned or being read.  They have the names of spares already.
  std::vector<std::shared_ptr<Segment>> retired_;
  uint32_t emptying_ = 0;        // The segment at which the next Append goes on cleaning; 0: none.
  uint64_t rewrite_credit_ = 0;  // What rewriting may cost (see Pin) until more is appended.

  mutable SharedMutex mutex_;
  absl::Status failed_ ABSL_GUARDED_BY(mutex_);
  LogIndex index_ ABSL_GUARDED_BY(mutex_);
  TailCache cache_ ABSL_GUARDED_BY(mutex_);
  // The record that is in the index but not yet in the active segment, and where it goes there.
  std::string_view unwritten_ ABSL_GUARDED_BY(mutex_);
  uint64_t unwritten_offset_ ABSL_GUARDED_BY(mutex_) = 0;
  LogStats stats_ ABSL_GUARDED_BY(mutex_);
  // The last is active.  Guarded by the mutex, except that the appending thread reads it without.
  // A reader shares ownership of the segments it is reading from.
  std::map<uint32_t, std::shared_ptr<Segment>> segments_;

  // Of the active segment; a Sync beside a Write shares them.
  std::atomic<uint64_t> end_ = 0;  // Where the next record goes.
  std::atomic<uint64_t> durable_end_ = 0;
  // All before this place is durable: a segment in the upper half, and an offset in the lower.
  std::atomic<uint64_t> durable_place_ = 0;

  // Counters that do not justify an exclusive lock.
  std::atomic<uint64_t> synced_batches_ = 0;
  mutable std::atomic<uint64_t> cache_hits_ = 0;
  mutable std::atomic<uint64_t> cache_misses_ = 0;
};

}  // namespace tikv::raftlog
