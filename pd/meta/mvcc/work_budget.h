// WorkBudget: how much one request may read, delete and keep in memory.
#pragma once

#include <absl/status/status.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "lib/base/bytes.h"
#include "lib/base/status.h"

namespace tikv::pd::meta {

inline absl::Status ErrTooMuchWork() {
  return InvalidArgument(
      "the request reads or deletes too many keys for one change: read them outside a transaction, "
      "delete them with a plain DeleteRange without prev_kv, or compact the deleted ones");
}

// Counts work in units of about half a microsecond.  It counts only what all members have alike, so
// a command runs out at the same key on each.  That makes the prices part of the log's format.  Not
// thread-safe.
class WorkBudget {
 public:
  static constexpr int64_t kUnlimited = INT64_MAX;

  // Members remove compacted deletions at different times, so those up to `compacted` are free.
  explicit WorkBudget(int64_t units, int64_t compacted = 0, size_t reply_bytes = SIZE_MAX)
      : units_(units), compacted_(compacted), max_reply_bytes_(reply_bytes) {}

  // Call it for each key of a scan, with its newest version.  ErrTooMuchWork if nothing is left.
  absl::Status Visit(std::string_view key, int64_t revision, bool deleted) {
    if (deleted && revision <= compacted_) return absl::OkStatus();
    if (units_ <= 0) {
      stopped_at_ = key;
      return ErrTooMuchWork();
    }
    units_ -= 1;
    CountBytes(key.size());
    return absl::OkStatus();
  }
  void CountSeek() { units_ -= 10; }
  void CountDeletion() { units_ -= 9; }
  void CountBytes(size_t bytes) { units_ -= static_cast<int64_t>(bytes / 256); }
  // The key at which the work ran out, if it has.
  const std::optional<std::string>& stopped_at() const { return stopped_at_; }

  // Call it for each key that is kept for the reply, with the size of key and value.
  absl::Status Keep(size_t bytes) {
    constexpr size_t kOverheadBytes = 128;
    reply_bytes_ += bytes + kOverheadBytes;
    if (reply_bytes_ <= max_reply_bytes_) return absl::OkStatus();
    return InvalidArgument("the reply would exceed {}: read the keys in pages, with a limit",
                           HumanBytes(max_reply_bytes_));
  }

 private:
  int64_t units_;
  const int64_t compacted_;
  const size_t max_reply_bytes_;
  size_t reply_bytes_ = 0;
  std::optional<std::string> stopped_at_;
};

}  // namespace tikv::pd::meta
