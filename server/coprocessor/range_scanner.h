// RangeScanner: what a transaction sees in a list of key ranges of one region, a batch at a time.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/coprocessor/exec/handler.h"
#include "server/storage/mvcc/snapshot_read.h"
#include "server/storage/mvcc/version_cursor.h"

namespace tikv::copr {

// [start, end) in plain keys; an empty end is no bound.
struct ScanRange {
  std::string_view start;
  std::string_view end;
};

// Follows the rules of SnapshotRead.  It reads the committed versions first and then the locks of
// just the keys that it has passed, so a page never pays for the deleted locks of a whole range.
// Not thread-safe, but it may move between threads.
class RangeScanner {
 public:
  // What the pointers and views refer to must outlive the scanner.
  struct Source {
    const server::RegionView* view = nullptr;
    server::ReadScheduler* reads = nullptr;
    server::ReadTurn* turn = nullptr;
    const kvrpcpb::Context* context = nullptr;
    uint64_t ts = 0;
    std::vector<ScanRange> ranges;               // None is empty.
    server::KeySpan span;                        // Covers them.
    server::KnownTransactions* known = nullptr;  // As in SnapshotOptions.
  };

  RangeScanner(Source source, ScanOptions options);

  // The next records, valid until the next call.  The work is bounded, so there may be none even
  // though more follow.  After an error, they are those before it.  REQUIRES: !stopped().
  std::span<const Record> Next(size_t max_rows);

  // The ranges are exhausted, or there is an error.
  bool stopped() const { return next_range_ == source_.ranges.size() || conflict_ || failure_; }
  const std::optional<server::KeyError>& conflict() const { return conflict_; }
  server::StorageError& failure() { return failure_; }
  // The border between what has been scanned and what has not.  REQUIRES: !stopped().
  std::string position() const;

  uint64_t rows() const { return rows_; }
  uint64_t bytes() const { return bytes_; }
  uint64_t versions_seen() const { return versions_seen_; }

 private:
  const ScanRange& range() const;
  bool full() const;
  void OpenReader(server::KeySpan span);
  void ReadSingleKey();
  void ReadPartOfRange();
  std::optional<std::string> ReadVersions();
  void ApplyLocks(server::KeySpan window, size_t first_record);
  void Take(std::optional<kvrpcpb::KvPair> pair);
  void Add(std::string_view key, std::string_view value, uint64_t commit_ts);
  // The border just past `key` in the direction of the scan.
  std::string Past(std::string_view key) const;
  bool Before(std::string_view a, std::string_view b) const {
    return options_.reverse ? b < a : a < b;
  }

  const Source source_;
  const ScanOptions options_;
  size_t next_range_ = 0;
  std::optional<std::string> border_;  // Within that range, once it is begun.

  // Single keys share one reader.  Other ranges get their own, whose iterators end with them.
  std::optional<server::MvccReader> reader_;
  std::optional<server::SnapshotRead> read_;
  bool reader_is_shared_ = false;
  std::optional<server::VersionCursor> cursor_;

  // Of the current batch.
  std::vector<Record> records_;
  Arena memory_;
  size_t max_rows_ = 0;
  size_t batch_bytes_ = 0;
  size_t batch_steps_ = 0;

  std::optional<server::KeyError> conflict_;
  server::StorageError failure_;
  uint64_t rows_ = 0;
  uint64_t bytes_ = 0;
  uint64_t versions_seen_ = 0;
};

}  // namespace tikv::copr
