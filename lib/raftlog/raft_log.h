// RaftLog: the durable log of all Raft groups of a process.  One batch of changes, for as many
// groups as have some, costs one write and one fdatasync.  On-disk format: format.md.
#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/env/clock.h"
#include "lib/env/executor.h"
#include "lib/env/file_system.h"
#include "lib/env/random.h"

namespace tikv::encryption {
class KeyRing;
}

namespace tikv::raftlog {

using GroupId = uint64_t;

// Raft's term, vote and commit index of a group.
struct HardState {
  uint64_t term = 0;
  uint64_t vote = 0;
  uint64_t commit = 0;
  friend bool operator==(const HardState&, const HardState&) = default;
};

// Changes to append together: all or none survive a crash.  They apply in the order added.
// Serialises as it goes, in the on-disk format; reusable after Clear().  Not thread-safe.
class LogBatch {
 public:
  LogBatch();

  // `data` is opaque (a serialised eraftpb::Entry, say).  Within a group indexes are contiguous;
  // an index that exists already replaces that entry and drops all after it.
  void AppendEntry(GroupId group, uint64_t index, uint64_t term, std::string_view data);
  // The same with data in two parts, so that nobody has to join them first.
  void AppendEntry(GroupId group, uint64_t index, uint64_t term, std::string_view front,
                   std::string_view data);
  void SetHardState(GroupId group, const HardState& state);
  // Small records of the group beside its entries: apply state, region state...
  void Put(GroupId group, std::string_view key, std::string_view value);
  void Delete(GroupId group, std::string_view key);
  // Forgets the entries up to and including `index`, whose term is `term` (Term(index) answers it
  // from then on).  Beyond the last entry, as after a snapshot, the log becomes empty and goes on
  // at index + 1.  Not after the truncation point: ignored.
  void CompactTo(GroupId group, uint64_t index, uint64_t term);
  // The group with all it has.
  void RemoveGroup(GroupId group);
  // All of `other`'s changes after these.
  void Append(const LogBatch& other);

  std::string_view items() const;  // Encoded: the payload of its record.
  bool empty() const;
  size_t byte_size() const;
  void Clear();  // Keeps the memory.

 private:
  friend class RaftLog;
  std::string record_;  // Room for the record header, then the items.
};

// Hears of the log's upkeep, on the appending thread; must be quick.
class UpkeepObserver {
 public:
  virtual ~UpkeepObserver() = default;
  // The log goes on in another segment.
  virtual void OnRotated(Duration took) = 0;
  // Old segments were looked through, and given up where nothing needs them.
  virtual void OnPurged(Duration took) = 0;
  // What lived in an old segment was written again.
  virtual void OnRewritten(uint64_t bytes) = 0;
  // A batch went to the active segment.  `sealed`: what its checksum took; `indexed`: what it took
  // to become visible.  Of one batch in kTimedOneIn, for the clock costs more than most of them.
  virtual void OnAppended(Duration sealed, Duration indexed) = 0;
  static constexpr uint32_t kTimedOneIn = 8;
};

// Where the log is and how much disk and memory it may take.
struct Options {
  std::string dir;                    // Created when missing.
  uint64_t segment_bytes = 64 << 20;  // Preallocated size of a segment file.
  uint64_t cache_bytes = 16 << 20;    // Recent entries kept in memory.
  // What lives in the oldest segment moves to the front when it is a trifle; with more segments
  // than this, also when it is more: the more of them, the more.
  uint32_t max_segments = 16;
  uint32_t spare_segments = 4;  // Emptied files kept for reuse.
  // Both or none, and they must outlive the log.
  UpkeepObserver* observer = nullptr;
  Clock* clock = nullptr;
  encryption::KeyRing* keys = nullptr;  // Must outlive the log.  Null: no encryption.
  // Closes deleted segments.  That frees their blocks, which can take a second on a busy disk.
  // Must outlive the log's last Append.  Null: Append does it.
  TaskRunner* closer = nullptr;
};

// For metrics and tests; counters count from Open.
struct LogStats {
  uint64_t groups = 0;
  uint64_t entries = 0;
  uint64_t segments = 0;
  uint64_t spare_segments = 0;
  uint64_t disk_bytes = 0;
  // Besides: dead segments that were pinned at the last Append, even an empty one.
  uint64_t retired_bytes = 0;
  uint64_t cache_bytes = 0;
  uint64_t evicted_bytes = 0;  // Of the cache.
  uint64_t synced_batches = 0;
  uint64_t written_bytes = 0;
  uint64_t rewritten_bytes = 0;  // Of the above, moved from old segments.
  uint64_t cache_hits = 0;       // Entries read.
  uint64_t cache_misses = 0;
  // Positions only grow, also from one process to the next.
  uint64_t opened_position = 0;   // Where the log ended at Open.
  uint64_t durable_position = 0;  // Where it ended at the last sync; 0 before the first.
};

// Where an entry's data is on disk.
struct EntryPlace {
  uint32_t segment = 0;
  uint32_t offset = 0;
  uint32_t size = 0;
  uint32_t checksum = 0;
};

// While a copy of `file` lives, the data stays at its place, whatever becomes of the entry or its
// group.  After a crash it stays until the log is opened again: see PlaceReader.
struct PinnedEntry {
  EntryPlace place;
  std::shared_ptr<const void> file;
  uint64_t file_bytes = 0;
};

// Thread-safe for readers; one thread at a time appends.  Changes are visible to readers when
// Append is called and durable when it (or a later synced Append, or Sync) has returned OK.
//
// Errors: once a write or sync failed, nobody knows what is on disk; the log has failed for good
// and every later call returns DataLoss.  A full disk (ResourceExhausted, when a new segment is
// needed) changes nothing and may be tried again.
class RaftLog {
 public:
  // Recovers what is in the folder.  A torn tail, as a crash leaves it, is cut off; damage
  // anywhere else is DataLoss with file and offset; a folder in use is Unavailable.
  // `fs` must outlive the log.
  static absl::StatusOr<std::unique_ptr<RaftLog>> Open(FileSystem* fs, Options options,
                                                       Random random);
  ~RaftLog();

  // Writes the batch and clears it.  With `sync`, it and everything before it is durable on
  // return.  CHECKs that entries are contiguous with the group's log.  Dead segments begin to go
  // when a new one is started, or with an empty batch.
  absl::Status Append(LogBatch* batch, bool sync);
  absl::Status Sync();

  // For writing during a sync.  Write is an Append without sync, rotation or cleaning.  It may run
  // beside one Sync, which covers the Writes that had returned before it.  Append may not: of two
  // syncs of a file, only one would hear of a failure.
  bool CanWrite(const LogBatch& batch) const;
  absl::Status Write(LogBatch* batch);  // REQUIRES: CanWrite.

  // Ascending.
  std::vector<GroupId> Groups() const;
  bool Contains(GroupId group) const;
  HardState GetHardState(GroupId group) const;  // Zeros for an unknown group.
  std::optional<std::string> Get(GroupId group, std::string_view key) const;

  // Index of the last forgotten entry (0: none); the first entry is the next one.
  uint64_t TruncatedIndex(GroupId group) const;
  uint64_t FirstIndex(GroupId group) const { return TruncatedIndex(group) + 1; }
  // TruncatedIndex when the log is empty.
  uint64_t LastIndex(GroupId group) const;
  // For indexes in [TruncatedIndex, LastIndex]; OutOfRange below, NotFound above.
  absl::StatusOr<uint64_t> Term(GroupId group, uint64_t index) const;

  // Entries [low, high) in order, until their data exceeds max_bytes (at least one is given).
  // The view lives during the call only; `visit` must not call the log.  OutOfRange below
  // FirstIndex, NotFound above LastIndex; DataLoss when the disk returns something else than was
  // written.
  using EntryVisitor =
      absl::FunctionRef<void(uint64_t index, uint64_t term, std::string_view data)>;
  absl::Status Read(GroupId group, uint64_t low, uint64_t high, uint64_t max_bytes,
                    EntryVisitor visit) const;

  // nullopt unless the log has this entry at a place that is durable.
  std::optional<PinnedEntry> PinEntry(GroupId group, uint64_t index, uint64_t term) const;

  // Whether a Read from `index` on would touch no file.
  bool IsCached(GroupId group, uint64_t index) const;
  // The lowest index after which the group's entries take no more than `bytes`.
  uint64_t IndexBeforeLast(GroupId group, uint64_t bytes) const;

  // Groups that keep segments older than the last `bytes` of the log in use, each with the last of
  // its entries there.  Whoever wants a log of that size compacts them.
  std::vector<std::pair<GroupId, uint64_t>> OlderThan(uint64_t bytes) const;

  LogStats Stats() const;
  // Marks a clean end (so that even damage to the last records is seen at the next start).
  absl::Status Close();

 private:
  class Impl;
  explicit RaftLog(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace tikv::raftlog
