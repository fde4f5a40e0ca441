// StagingArea: the files that hold imported data between Write and Ingest.
//
// A file is a sequence of chunks (chunk.h), each preceded by its length and checksum (4 bytes each,
// little endian).  Files are never synced, and their index is in memory only: a restart discards
// them, and the client writes them again.
#pragma once

#include <absl/status/statusor.h>

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/env/clock.h"
#include "lib/env/file_system.h"

namespace tikv::server {

// Bounds on what a StagingArea keeps.
struct StagingLimits {
  uint64_t max_bytes = 0;   // Of all files together.
  size_t max_files = 4096;  // Including those still being written.
  Duration max_idle = std::chrono::minutes(30);
};

// The smallest and the largest key of a file, in their stored form.
struct StagedKeys {
  std::string first;
  std::string last;
  bool has_records = false;       // Some are in the write column family.
  uint64_t newest_commit_ts = 0;  // Of those.
};

// Thread-safe.  Calls may block on the disk, and so may destroying a Handle.
class StagingArea {
 public:
  class Handle;

  // `fs` and `clock` must outlive this object, and this object its handles.
  StagingArea(FileSystem* fs, Clock* clock, std::string dir, StagingLimits limits)
      : fs_(fs), clock_(clock), dir_(std::move(dir)), limits_(limits) {}

  // Starts a file, replacing an unused one of the same name.  AlreadyExists if that one is in use;
  // ResourceExhausted if there are too many files.
  absl::StatusOr<std::unique_ptr<Handle>> Create(const std::string& name);
  // Opens a sealed file.  NotFound if there is none; Unavailable if it is in use.
  absl::StatusOr<std::unique_ptr<Handle>> Open(const std::string& name);

  bool Contains(const std::string& name) const;
  // A file without a name, which does not count towards the limits.
  absl::StatusOr<std::unique_ptr<File>> CreateTemporary();
  const StagingLimits& limits() const { return limits_; }

  // Both also remove files that are in use; their handles then fail with NotFound.
  void RemoveByPrefix(std::string_view prefix);
  void RemoveIdle();

  uint64_t bytes() const;
  size_t files() const;

 private:
  struct Entry;
  using Index = std::map<std::string, std::shared_ptr<Entry>, std::less<>>;

  Index::iterator Remove(Index::iterator position);  // REQUIRES: mutex_ is held.
  // Marks the file as recently used, and charges `more_bytes` to it.
  absl::Status Use(Entry* entry, uint64_t more_bytes);
  void Release(Entry* entry);

  FileSystem* const fs_;
  Clock* const clock_;
  const std::string dir_;
  const StagingLimits limits_;

  mutable std::mutex mutex_;  // Guards the fields below.
  Index index_;
  uint64_t bytes_ = 0;
  uint64_t next_file_number_ = 0;
};

// Exclusive access to one file, for one thread at a time.  It holds no file descriptor between
// calls.  Destroying it removes the file, unless that was sealed.
class StagingArea::Handle {
 public:
  Handle(StagingArea* area, std::shared_ptr<Entry> entry) : area_(area), entry_(std::move(entry)) {}
  Handle(const Handle&) = delete;
  Handle& operator=(const Handle&) = delete;
  ~Handle();

  // ResourceExhausted if the area or the disk is full.  REQUIRES: not sealed.
  absl::Status Append(std::string_view chunk);
  // Completes the file, so that Open finds it once this handle is gone.
  absl::Status Seal(StagedKeys keys);

  // The rest REQUIRES: sealed.
  const StagedKeys& keys() const;
  // The first chunk not yet consumed, and those after it that keep the sum within `max_bytes`; none
  // at the end.  DataLoss if one is damaged.
  absl::StatusOr<std::vector<std::string>> Peek(size_t max_bytes);
  // Moves past the chunks that Peek returned.  Later handles of the file continue from there.
  void Consume();
  // Goes back to the first chunk.
  void Rewind();

 private:
  StagingArea* const area_;
  const std::shared_ptr<Entry> entry_;
  uint64_t peeked_bytes_ = 0;
};

}  // namespace tikv::server
