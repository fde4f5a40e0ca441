#include "server/storage/locks/read_barrier.h"

namespace tikv::server {

ReadBarrier::Hold::Hold(ReadBarrier* barrier, RegionId region, std::span<const TxnKey> keys)
    : barrier_(barrier), keys_(keys) {
  const std::lock_guard lock(barrier_->mutex_);
  ++barrier_->holds_;  // First: a reader who misses this has raised max_ts already.
  max_ts_ = barrier_->max_ts_;
  place_ = barrier_->by_region_.emplace(region, this);
  for (const TxnKey& key : keys_) {
    barrier_->held_.emplace(key.encoded, max_ts_);
    if (first_.empty() || key.encoded < first_) first_ = key.encoded;
    if (key.encoded > last_) last_ = key.encoded;
  }
}

ReadBarrier::Hold::~Hold() {
  const std::lock_guard lock(barrier_->mutex_);
  for (const TxnKey& key : keys_) barrier_->held_.erase(key.encoded);
  barrier_->by_region_.erase(place_);
  --barrier_->holds_;
}

void ReadBarrier::Raise(uint64_t ts) {
  if (ts == kMaxTimestamp) return;
  uint64_t seen = max_ts_;
  while (seen < ts && !max_ts_.compare_exchange_weak(seen, ts)) {
  }
}

std::vector<std::string> ReadBarrier::Held(uint64_t ts, std::span<const TxnKey> keys) const {
  std::vector<std::string> held;
  if (holds_ == 0) return held;
  const std::lock_guard lock(mutex_);
  for (const TxnKey& key : keys) {
    const auto it = held_.find(key.encoded);
    if (it != held_.end() && it->second < ts) held.push_back(key.encoded);
  }
  return held;
}

std::vector<std::string> ReadBarrier::Held(uint64_t ts, RegionId region,
                                           const KeySpan& span) const {
  std::vector<std::string> held;
  if (holds_ == 0) return held;
  const std::lock_guard lock(mutex_);
  for (auto [it, end] = by_region_.equal_range(region); it != end; ++it) {
    const Hold& hold = *it->second;
    const bool overlaps =
        hold.last_ >= span.lower && (span.upper.empty() || hold.first_ < span.upper);
    if (overlaps && hold.max_ts_ < ts) held.emplace_back(hold.first_);
  }
  return held;
}

}  // namespace tikv::server
