#include "server/storage/locks/read_barrier.h"

#include <algorithm>

#include "lib/base/check.h"

namespace tikv::server {

ReadBarrier::Hold::Hold(ReadBarrier* barrier, RegionId region, std::span<const TxnKey> keys)
    : shard_(&barrier->shards_.Of(region.value)), keys_(keys) {
  for (const TxnKey& key : keys_) {
    if (first_.empty() || key.encoded < first_) first_ = key.encoded;
    if (key.encoded > last_) last_ = key.encoded;
  }
  shard_->Add(this, region, barrier->max_ts_);
}

ReadBarrier::Hold::~Hold() { shard_->Remove(*this); }

void ReadBarrier::Raise(uint64_t ts) {
  if (ts == kMaxTimestamp) return;
  uint64_t seen = max_ts_;
  while (seen < ts && !max_ts_.compare_exchange_weak(seen, ts)) {
  }
}

uint64_t ReadBarrier::BelowHolds(uint64_t ts) {
  CHECK_LE(ts, max_ts()) << "a later hold could lie below";
  for (size_t i = 0; i < Sharded<Shard>::kCount; ++i) ts = shards_[i].BelowHolds(ts);
  return ts;
}

uint64_t ReadBarrier::Shard::BelowHolds(uint64_t ts) const {
  const MutexLock lock(&mutex_);
  for (const auto& [region, hold] : by_region_) ts = std::min(ts, hold->max_ts_);
  return ts;
}

void ReadBarrier::Shard::Add(Hold* hold, RegionId region, const std::atomic<uint64_t>& max_ts) {
  const MutexLock lock(&mutex_);
  ++holds_;  // First: a reader who misses this has raised max_ts already.
  hold->max_ts_ = max_ts;
  CHECK_NE(hold->max_ts_, kMaxTimestamp) << "no commit can lie above";
  hold->place_ = by_region_.emplace(region, hold);
  for (const TxnKey& key : hold->keys_) held_.emplace(key.encoded, hold->max_ts_);
}

void ReadBarrier::Shard::Remove(const Hold& hold) {
  const MutexLock lock(&mutex_);
  CHECK_EQ(holds_.load(std::memory_order_relaxed), by_region_.size());
  for (const TxnKey& key : hold.keys_) held_.erase(key.encoded);
  by_region_.erase(hold.place_);
  CHECK(!by_region_.empty() || held_.empty()) << "a key is held without a hold";
  --holds_;
}

std::vector<std::string> ReadBarrier::Shard::Held(uint64_t ts, std::span<const TxnKey> keys) const {
  std::vector<std::string> held;
  if (holds_ == 0) return held;
  const MutexLock lock(&mutex_);
  for (const TxnKey& key : keys) {
    const auto it = held_.find(key.encoded);
    if (it != held_.end() && it->second < ts) held.push_back(key.encoded);
  }
  return held;
}

std::vector<std::string> ReadBarrier::Shard::Held(uint64_t ts, RegionId region,
                                                  const KeySpan& span) const {
  std::vector<std::string> held;
  if (holds_ == 0) return held;
  const MutexLock lock(&mutex_);
  for (auto [it, end] = by_region_.equal_range(region); it != end; ++it) {
    const Hold& hold = *it->second;
    const bool overlaps =
        hold.last_ >= span.lower && (span.upper.empty() || hold.first_ < span.upper);
    if (overlaps && hold.max_ts_ < ts) held.emplace_back(hold.first_);
  }
  return held;
}

}  // namespace tikv::server
