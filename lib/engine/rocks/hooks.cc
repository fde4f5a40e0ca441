#include "lib/engine/rocks/hooks.h"

#include <algorithm>

#include "lib/engine/rocks/iterator.h"
#include "lib/engine/rocks/status.h"

namespace tikv::engine {
namespace {

class RocksFilter final : public rocksdb::CompactionFilter {
 public:
  RocksFilter(const engine::CompactionFilterFactory* factory,
              std::unique_ptr<engine::CompactionFilter> filter, std::vector<KeyRange> blob_ranges)
      : factory_(factory), filter_(std::move(filter)), blob_ranges_(std::move(blob_ranges)) {}

  Decision FilterBlobByKey(int, const rocksdb::Slice& slice, std::string*,
                           std::string*) const override {
    const std::string_view key = ToView(slice);
    const bool wanted = std::ranges::any_of(
        blob_ranges_, [key](const KeyRange& range) { return range.Contains(key); });
    return wanted && factory_->MayExpire(key) ? Decision::kUndetermined : Decision::kKeep;
  }
  bool Filter(int, const rocksdb::Slice& key, const rocksdb::Slice& value, std::string*,
              bool*) const override {
    return filter_->ShouldDrop(ToView(key), ToView(value));
  }
  const char* Name() const override { return "tikv.RocksFilter"; }

 private:
  const engine::CompactionFilterFactory* const factory_;
  const std::unique_ptr<engine::CompactionFilter> filter_;
  const std::vector<KeyRange> blob_ranges_;
};

}  // namespace

std::unique_ptr<rocksdb::CompactionFilter> FilterSwitch::CreateCompactionFilter(
    const rocksdb::CompactionFilter::Context& context) {
  auto filter = factory_ == nullptr ? nullptr : factory_->NewFilter();
  if (filter == nullptr) return nullptr;
  std::vector<KeyRange> ranges;
  if (context.is_manual_compaction) {
    const std::lock_guard lock(mutex_);
    for (const KeyRange* range : blob_ranges_) ranges.push_back(*range);
  }
  return std::make_unique<RocksFilter>(factory_.get(), std::move(filter), std::move(ranges));
}

void FilterSwitch::BeginReadingBlobs(const KeyRange* range) {
  const std::lock_guard lock(mutex_);
  blob_ranges_.push_back(range);
}

void FilterSwitch::EndReadingBlobs(const KeyRange* range) {
  const std::lock_guard lock(mutex_);
  std::erase(blob_ranges_, range);
}

absl::Status ErrorListener::status() const {
  std::lock_guard lock(mutex_);
  return status_;
}

void ErrorListener::OnCompactionCompleted(rocksdb::DB*, const rocksdb::CompactionJobInfo& info) {
  RetryOnThisThread(info.base_input_level == 0);
}

void ErrorListener::OnBackgroundError(rocksdb::BackgroundErrorReason reason,
                                      rocksdb::Status* error) {
  const bool retried = retries_level0_ && retries_compaction_ && error->IsNoSpace();
  if (reason == rocksdb::BackgroundErrorReason::kCompaction &&
      (retried || suspects_->Tolerate(*error))) {
    *error = rocksdb::Status::OK();  // It has changed nothing, and is tried again in a second.
    return;
  }
  Set(FromRocks(*error, "background work"));
}

void ErrorListener::OnErrorRecoveryEnd(const rocksdb::BackgroundErrorRecoveryInfo& info) {
  Set(FromRocks(info.new_bg_error, "background work"));
}

void ErrorListener::Set(absl::Status status) {
  std::lock_guard lock(mutex_);
  status_ = std::move(status);
}

// Called by the writer that fills a memtable, without RocksDB's mutex, before the next log takes a
// write.
void SealListener::OnMemTableSealed(const rocksdb::MemTableInfo&) {
  rocksdb::DB* const db = db_;
  if (db == nullptr) return;
  if (const rocksdb::Status s = db->SyncWAL(); !s.ok()) errors_->Set(FromRocks(s, "sync"));
}

}  // namespace tikv::engine
