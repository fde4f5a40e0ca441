#include "client/watch/snapshot_pager.h"

#include <algorithm>

#include "client/watch/row_buffer.h"

namespace tikv::client {

void SnapshotPager::AddPage(std::vector<KeyValue> pairs) {
  constexpr size_t kMaxPairs = 256;
  size_t value_bytes = 0;
  size_t largest = 1;
  for (auto& [key, value] : pairs) {
    value_bytes += value.size();
    rows_.push_back({std::move(key), std::move(value)});
    largest = std::max(largest, BytesOf(rows_.back()));
  }
  scanned_ = pairs.size() < next_limit_ && value_bytes < batch_bytes_;
  if (scanned_) return;
  next_key_ = rows_.back().key + '\0';
  next_limit_ = static_cast<uint32_t>(
      std::clamp<size_t>(batch_bytes_ / largest, 1, std::min(2 * pairs.size(), kMaxPairs)));
}

std::vector<WatchRow> SnapshotPager::Take() {
  std::vector<WatchRow> batch;
  for (size_t bytes = 0; !rows_.empty() && bytes < batch_bytes_; rows_.pop_front()) {
    bytes += BytesOf(batch.emplace_back(std::move(rows_.front())));
  }
  return batch;
}

}  // namespace tikv::client
