#include "lib/engine/rocks/row_cache.h"

#include <algorithm>

#include "lib/engine/rocks/iterator.h"

namespace tikv::engine {
namespace {

constexpr RowCache::Version kOneBegun = 1 << 24;

// The value's bytes follow, in the same allocation.
struct Row {
  RowCache::Version version;
  size_t size;

  char* bytes() { return reinterpret_cast<char*>(this + 1); }
};

void DeleteRow(void* row, rocksdb::MemoryAllocator*) { ::operator delete(row); }
const rocksdb::Cache::CacheItemHelper kRowHelper(rocksdb::CacheEntryRole::kMisc, DeleteRow);

struct PinnedRow {
  ~PinnedRow() { rows->Release(handle); }

  rocksdb::Cache* rows;
  rocksdb::Cache::Handle* handle;
};

}  // namespace

RowCache::Change::Change(RowCache* cache, const WriteBatch& batch) : cache_(cache) {
  batch.ForEach(this);
}

RowCache::Change::Change(RowCache* cache, Cf cf) : cache_(cache) { DeleteRange(cf, "", ""); }

RowCache::Change::~Change() {
  for (std::atomic<Version>* version : begun_) --*version;
}

void RowCache::Change::Put(Cf cf, std::string_view key, std::string_view) { Delete(cf, key); }

void RowCache::Change::Delete(Cf cf, std::string_view key) {
  if (cf == kFamily) Begin(&cache_->stripes_[StripeOf(key)]);
}

void RowCache::Change::DeleteRange(Cf cf, std::string_view, std::string_view) {
  if (cf == kFamily) Begin(&cache_->family_);
}

// A batch with more keys than there are stripes counts as a change of all: so neither this list nor
// a version's lower bits grow with it.
void RowCache::Change::Begin(std::atomic<Version>* version) {
  if (begun_.size() > kStripes) return;
  if (begun_.size() == kStripes) version = &cache_->family_;
  *version += kOneBegun + 1;
  begun_.push_back(version);
}

void RowCache::SetCapacity(size_t bytes, double ratio) {
  rows_->SetCapacity(static_cast<size_t>(static_cast<double>(bytes) * ratio));
  enabled_ = ratio > 0;
  capacity_ = bytes;
  LeaveRestToBlocks();
}

void RowCache::LeaveRestToBlocks() {
  std::lock_guard lock(sizing_);
  const size_t both = capacity_;
  blocks_->SetCapacity(both - std::min(both, rows_->GetUsage()));
}

size_t RowCache::StripeOf(std::string_view key) {
  return std::hash<std::string_view>()(key) % kStripes;
}

// Counts of what was begun only grow, so the sum is the same only while both are.
RowCache::Version RowCache::VersionOf(std::string_view key) const {
  return family_ + stripes_[StripeOf(key)];
}

bool RowCache::Find(std::string_view key, Version version, PinnedValue* value) {
  rocksdb::Cache::Handle* handle = rows_->Lookup(ToSlice(key));
  if (handle == nullptr) return false;
  auto* row = static_cast<Row*>(rows_->Value(handle));
  if (row->version != version) {
    rows_->Release(handle, /*erase_if_last_ref=*/true);
    return false;
  }
  auto* pinned = value->Emplace<PinnedRow>();
  pinned->rows = rows_.get();
  pinned->handle = handle;
  value->set_view({row->bytes(), row->size});
  return true;
}

void RowCache::Offer(std::string_view key, Version version, std::string_view value) {
  constexpr unsigned kOffersPerSizing = (1 << 20) / kMaxRowBytes * kOffersPerRow;
  const bool changing = version % kOneBegun != 0;
  if (changing || key.size() + value.size() > kMaxRowBytes) return;
  const unsigned offer = ++offers_;
  if (offer % kOffersPerRow != 0) return;
  const size_t size = sizeof(Row) + value.size();
  auto* row = new (::operator new(size)) Row{version, value.size()};
  std::ranges::copy(value, row->bytes());
  // A row that finds no room is deleted by the cache.
  rows_->Insert(ToSlice(key), row, &kRowHelper, size).PermitUncheckedError();
  if (offer % kOffersPerSizing == 0) LeaveRestToBlocks();
}

}  // namespace tikv::engine
