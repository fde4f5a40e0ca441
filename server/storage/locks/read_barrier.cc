#include "server/storage/locks/read_barrier.h"

#include <algorithm>
#include <functional>

#include "lib/base/check.h"

namespace tikv::server {

ReadBarrier::Hold::Hold(ReadBarrier* barrier, RegionId region, std::span<const TxnKey> keys,
                        uint64_t own_ts, Timed timed)
    : shard_(&barrier->shards_.Of(region.value)), keys_(keys), timed_(timed), bound_(own_ts) {
  for (const TxnKey& key : keys_) {
    if (first_.empty() || key.encoded < first_) first_ = key.encoded;
    if (key.encoded > last_) last_ = key.encoded;
  }
  shard_->Add(this, region, barrier->floor_);
  if (timed_ == Timed::kByClient) return;
  read_ts_ = barrier->NoteOf(region);
  for (const TxnKey& key : keys_) read_ts_ = std::max(read_ts_, barrier->NoteOf(key).load());
}

ReadBarrier::Hold::~Hold() { shard_->Remove(*this); }

void ReadBarrier::RaiseTo(std::atomic<uint64_t>* value, uint64_t ts) {
  if (ts == kMaxTimestamp) return;
  uint64_t seen = *value;
  while (seen < ts && !value->compare_exchange_weak(seen, ts)) {
  }
}

std::atomic<uint64_t>& ReadBarrier::NoteOf(const TxnKey& key) {
  return (*notes_)[std::hash<std::string>()(key.plain) % notes_->size()];
}

std::atomic<uint64_t>& ReadBarrier::NoteOf(RegionId region) {
  return (*notes_)[region.value % notes_->size()];
}

void ReadBarrier::NoteRead(uint64_t ts, RegionId region, std::span<const TxnKey> keys) {
  constexpr size_t kMaxNotedKeys = 256;  // More would collide with the commits of other regions.
  if (ts <= floor_) return;
  if (keys.size() > kMaxNotedKeys) return NoteRead(ts, region);
  for (const TxnKey& key : keys) RaiseTo(&NoteOf(key), ts);
}

void ReadBarrier::NoteRead(uint64_t ts, RegionId region) { RaiseTo(&NoteOf(region), ts); }

uint64_t ReadBarrier::max_ts() const {
  uint64_t highest = floor_;
  for (const std::atomic<uint64_t>& note : *notes_) highest = std::max(highest, note.load());
  return highest;
}

uint64_t ReadBarrier::BelowHolds(uint64_t ts) {
  CHECK_LE(ts, floor()) << "a later hold could lie below";
  for (size_t i = 0; i < Sharded<Shard>::kCount; ++i) ts = shards_[i].BelowHolds(ts);
  return ts;
}

uint64_t ReadBarrier::Shard::BelowHolds(uint64_t ts) const {
  const MutexLock lock(&mutex_);
  for (const auto& entry : by_region_) ts = std::min(ts, entry.second->bound_);
  return ts;
}

void ReadBarrier::Shard::Add(Hold* hold, RegionId region, const std::atomic<uint64_t>& floor) {
  const MutexLock lock(&mutex_);
  ++holds_;  // First: a reader who misses this has left its note already.
  hold->bound_ = std::max(hold->bound_, floor.load());
  CHECK_NE(hold->bound_, kMaxTimestamp) << "no commit can lie above";
  hold->place_ = by_region_.emplace(region, hold);
  if (hold->timed_ == Timed::kByClient) return;
  for (const TxnKey& key : hold->keys_) held_.emplace(key.encoded, hold->bound_);
}

void ReadBarrier::Shard::Remove(const Hold& hold) {
  const MutexLock lock(&mutex_);
  CHECK_EQ(holds_.load(std::memory_order_relaxed), by_region_.size());
  if (hold.timed_ == Timed::kByStore) {
    for (const TxnKey& key : hold.keys_) held_.erase(key.encoded);
  }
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

std::vector<std::string> ReadBarrier::Shard::Held(uint64_t ts, RegionId region, const KeySpan& span,
                                                  bool seals) const {
  std::vector<std::string> held;
  if (holds_ == 0) return held;
  const MutexLock lock(&mutex_);
  for (auto [it, end] = by_region_.equal_range(region); it != end; ++it) {
    const Hold& hold = *it->second;
    if (hold.timed_ == Timed::kByClient && !seals) continue;
    const bool overlaps =
        hold.last_ >= span.lower && (span.upper.empty() || hold.first_ < span.upper);
    if (overlaps && hold.bound_ < ts) held.emplace_back(hold.first_);
  }
  return held;
}

}  // namespace tikv::server
