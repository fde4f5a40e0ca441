#include "pd/cluster/region_cache.h"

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

}  // namespace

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

RegionCache::Page RegionCache::Load(const std::string& from, size_t limit) {
  CHECK_GT(limit, 0u);
  Page page;
  auto it = engine_->NewIterator(
      Cf::kDefault, {.lower = from.empty() ? "r" : from, .upper = "s", .fill_cache = false});
  pdpb::RegionHeartbeatRequest r;
  for (it->SeekToFirst(); it->Valid() && limit > 0; it->Next(), --limit) {
    if (!r.ParseFromArray(it->value().data(), static_cast<int>(it->value().size()))) continue;
    auto region = TakeRegion(&r);
    region->reported = false;
    region->measured_bytes = 0;
    if (region->id() && region->HasValidRange()) page.regions.push_back(std::move(region));
  }
  if (it->Valid()) page.next = std::string(it->key());
  page.status = it->status();
  return page;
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
