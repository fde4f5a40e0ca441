// VersionCursor: the committed values of a range at one timestamp, without a copy per key.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "server/codec/write_view.h"
#include "server/storage/mvcc/mvcc_reader.h"

namespace tikv::server {

// Stops once at each key that has versions, even if all are deleted or too new, so that the caller
// can bound its work.  It does not look at locks.  Failures go to the reader.  Not thread-safe.
class VersionCursor {
 public:
  // `reader` must outlive the cursor, and its span must contain `span`.
  VersionCursor(MvccReader* reader, KeySpan span, engine::ReadOptions options, uint64_t ts,
                bool reverse);

  // Moves to the next key, at first to the first.  False at the end and after a failure.
  bool Next();

  // The views last until the next move.
  std::string_view key() const { return {plain_.data(), plain_size_}; }
  bool exists() const { return commit_ts_ != 0; }
  uint64_t commit_ts() const { return commit_ts_; }  // REQUIRES: exists().
  std::string_view value();                          // REQUIRES: exists().
  bool has_newer_version() const { return has_newer_version_; }
  // Records that the cursor has stepped over.
  uint64_t versions_seen() const { return versions_seen_; }

 private:
  bool Load();
  bool EnterKey();
  bool InKey() const { return valid_ && entry_.starts_with(prefix()); }
  bool AtVersion() const { return entry_.size() == prefix_size_ + kTimestampBytes; }
  std::string_view prefix() const { return {prefix_.data(), prefix_size_}; }
  void LeaveKeyForward();
  void ReadForward();
  void ReadBackward();
  bool TakeChange(uint64_t commit_ts);
  void ReadBySeeking();
  std::string_view LongValue();

  MvccReader* const reader_;
  const KeySpan span_;
  const engine::ReadOptions options_;
  const uint64_t ts_;
  const bool reverse_;
  const std::unique_ptr<engine::Iterator> writes_;
  std::unique_ptr<engine::Iterator> values_;  // Made for the first long value.
  bool started_ = false;
  uint64_t versions_seen_ = 0;
  uint64_t deleted_in_a_row_ = 0;

  // Where `writes_` is.
  bool valid_ = false;
  std::string_view entry_;
  bool at_visible_version_ = false;  // Saves comparing keys.

  // The current key, as a data key and decoded.  The strings only grow.
  std::string prefix_;
  size_t prefix_size_ = 0;
  std::string plain_;
  size_t plain_size_ = 0;

  // Its visible version.
  uint64_t commit_ts_ = 0;
  WriteView write_;
  std::string value_copy_;
  bool has_newer_version_ = false;
};

}  // namespace tikv::server
