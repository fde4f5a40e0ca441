// SnapshotPager: sizes the scans of a watch's snapshot, and cuts their results into batches.
#pragma once

#include <deque>
#include <string>
#include <vector>

#include "client/watcher.h"

namespace tikv::client {

// Stores limit a scan by its pairs, so that limit is estimated from the last page.  Where values
// grow abruptly, one page exceeds the batch size.  Pure; not thread-safe.
class SnapshotPager {
 public:
  SnapshotPager(std::string start, size_t batch_bytes)
      : batch_bytes_(batch_bytes), next_key_(std::move(start)) {}

  // The next scan.  It may end early once its values have reached the batch size.
  const std::string& next_key() const { return next_key_; }
  uint32_t next_limit() const { return next_limit_; }
  void AddPage(std::vector<KeyValue> pairs);
  // Whether the last page has been added.
  bool scanned() const { return scanned_; }

  bool has_rows() const { return !rows_.empty(); }
  // Exceeds the batch size by less than one row.
  std::vector<WatchRow> Take();

 private:
  const size_t batch_bytes_;
  std::string next_key_;
  uint32_t next_limit_ = 4;
  bool scanned_ = false;
  std::deque<WatchRow> rows_;
};

}  // namespace tikv::client
