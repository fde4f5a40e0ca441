#include "pd/cluster/region_cache.h"

#include <google/protobuf/io/coded_stream.h>

#include <algorithm>

#include "lib/base/bytes.h"
#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/engine/engine.h"

namespace tikv::pd {
namespace {

using engine::Cf;

std::string KeyOf(uint64_t id) {
  std::string key = "r";
  PutBig64(&key, id);
  return key;
}

// The descriptor with leader and sizes, as a heartbeat: what the table is made of anyway.
std::string Encode(const RegionInfo& region) {
  pdpb::RegionHeartbeatRequest r;
  *r.mutable_region() = region.meta;
  *r.mutable_leader() = region.leader;
  r.set_approximate_size(region.approximate_size_mib << 20);
  r.set_approximate_keys(region.approximate_keys);
  return r.SerializeAsString();
}

// Encode's output begins with the region, and that with its id and start key.  "" for any other
// record, which is then merely out of order.
std::string_view StartKeyOf(std::string_view record) {
  constexpr uint32_t kRegionTag = 2 << 3 | 2, kIdTag = 1 << 3, kStartKeyTag = 2 << 3 | 2;
  google::protobuf::io::CodedInputStream in(reinterpret_cast<const uint8_t*>(record.data()),
                                            static_cast<int>(record.size()));
  uint64_t value = 0;
  for (const uint32_t tag : {kRegionTag, kIdTag, kStartKeyTag}) {
    if (in.ReadTag() != tag || !in.ReadVarint64(&value)) return {};
  }
  return record.substr(in.CurrentPosition(), value);
}

}  // namespace

void RegionRecords::Add(std::string_view record) {
  constexpr size_t kFirstBlockBytes = 64 << 10, kBlockBytes = 4 << 20;
  if (blocks_.empty() || blocks_.back().size() + record.size() > blocks_.back().capacity()) {
    const size_t bytes = std::max(record.size(), blocks_.empty() ? kFirstBlockBytes : kBlockBytes);
    blocks_.emplace_back().reserve(bytes);
  }
  const std::string_view block = blocks_.back().append(record);
  entries_.push_back({HeadOf(StartKeyOf(record)), block.substr(block.size() - record.size())});
}

void RegionRecords::SortByKey() {
  std::sort(entries_.begin(), entries_.end(), [](const Entry& a, const Entry& b) {
    for (size_t i = 0; i < a.head.size(); ++i) {
      if (a.head[i] != b.head[i]) return a.head[i] < b.head[i];
    }
    return StartKeyOf(a.record) < StartKeyOf(b.record);
  });
}

std::vector<std::shared_ptr<RegionInfo>> RegionRecords::Decode(size_t first, size_t limit) const {
  CHECK_LE(first, size());
  constexpr size_t kAhead = 4, kCacheLine = 64;
  const size_t end = first + std::min(limit, size() - first);
  std::vector<std::shared_ptr<RegionInfo>> regions;
  pdpb::RegionHeartbeatRequest r;
  for (size_t i = first; i < end; ++i) {
    // Sorted records are scattered over the blocks.
    const std::string_view later = entries_[std::min(i + kAhead, end - 1)].record;
    for (size_t at = 0; at < later.size(); at += kCacheLine) __builtin_prefetch(&later[at]);
    const std::string_view record = entries_[i].record;
    if (!r.ParseFromArray(record.data(), static_cast<int>(record.size()))) continue;
    auto region = TakeRegion(&r);
    region->reported = false;
    region->measured_bytes = 0;
    if (region->id() && region->HasValidRange()) regions.push_back(std::move(region));
  }
  return regions;
}

RegionCache::RegionCache(std::unique_ptr<engine::KvEngine> engine) : engine_(std::move(engine)) {}
RegionCache::~RegionCache() { Flush().IgnoreError(); }

void RegionCache::Save(RegionPtr region) {
  MutexLock lock(&mu_);
  const uint64_t id = region->meta.id();
  dirty_[id] = std::move(region);
}

void RegionCache::Remove(RegionId id) {
  MutexLock lock(&mu_);
  dirty_[id.value] = nullptr;
}

size_t RegionCache::unflushed() const {
  MutexLock lock(&mu_);
  return dirty_.size();
}

absl::Status RegionCache::Flush(size_t limit) {
  std::vector<std::pair<uint64_t, RegionPtr>> dirty;
  {
    MutexLock lock(&mu_);
    auto it = dirty_.begin();
    for (; it != dirty_.end() && dirty.size() < limit; ++it) {
      dirty.emplace_back(it->first, std::move(it->second));
    }
    dirty_.erase(dirty_.begin(), it);
  }
  if (dirty.empty()) return absl::OkStatus();
  engine::WriteBatch batch;
  for (const auto& [id, region] : dirty) {
    if (region == nullptr) {
      batch.Delete(Cf::kDefault, KeyOf(id));
    } else {
      batch.Put(Cf::kDefault, KeyOf(id), Encode(*region));
    }
    constexpr size_t kMaxBatchBytes = 1 << 20;
    if (batch.byte_size() > kMaxBatchBytes) RETURN_IF_ERROR(engine_->Write(&batch));
  }
  return engine_->Write(&batch);
}

absl::StatusOr<std::optional<std::string>> RegionCache::Read(const std::string& from, size_t limit,
                                                             RegionRecords* out) {
  CHECK_GT(limit, 0u);
  auto it = engine_->NewIterator(
      Cf::kDefault, {.lower = from.empty() ? "r" : from, .upper = "s", .fill_cache = false});
  for (it->SeekToFirst(); it->Valid() && limit > 0; it->Next(), --limit) out->Add(it->value());
  RETURN_IF_ERROR(it->status());
  return it->Valid() ? std::optional(std::string(it->key())) : std::nullopt;
}

absl::Status RegionCache::Clear() {
  {
    MutexLock lock(&mu_);
    dirty_.clear();
  }
  engine::WriteBatch batch;
  batch.DeleteRange(Cf::kDefault, "r", "s");
  return engine_->Write(&batch);
}

}  // namespace tikv::pd
