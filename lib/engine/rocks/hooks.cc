#include "lib/engine/rocks/hooks.h"

#include "lib/engine/rocks/iterator.h"
#include "lib/engine/rocks/status.h"

namespace tikv::engine {
namespace {

class RocksFilter final : public rocksdb::CompactionFilter {
 public:
  RocksFilter(std::unique_ptr<engine::CompactionFilter> filter, bool reads_blobs)
      : filter_(std::move(filter)), reads_blobs_(reads_blobs) {}

  Decision FilterBlobByKey(int, const rocksdb::Slice&, std::string*, std::string*) const override {
    return reads_blobs_ ? Decision::kUndetermined : Decision::kKeep;
  }
  bool Filter(int, const rocksdb::Slice& key, const rocksdb::Slice& value, std::string*,
              bool*) const override {
    return filter_->ShouldDrop(ToView(key), ToView(value));
  }
  const char* Name() const override { return "tikv.RocksFilter"; }

 private:
  const std::unique_ptr<engine::CompactionFilter> filter_;
  const bool reads_blobs_;
};

}  // namespace

std::unique_ptr<rocksdb::CompactionFilter> FilterSwitch::CreateCompactionFilter(
    const rocksdb::CompactionFilter::Context& context) {
  auto filter = factory_ == nullptr ? nullptr : factory_->NewFilter();
  if (filter == nullptr) return nullptr;
  return std::make_unique<RocksFilter>(std::move(filter),
                                       context.is_manual_compaction && blob_readers_ > 0);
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
