#include "lib/engine/rocks/iterator.h"

#include <rocksdb/perf_level.h>

#include <optional>
#include <utility>

#include "lib/base/status.h"
#include "lib/engine/rocks/activity.h"
#include "lib/engine/rocks/nonblocking_reads.h"
#include "lib/engine/rocks/summarized_files.h"
#include "lib/engine/rocks/suspect_files.h"

namespace tikv::engine {
namespace {

constexpr uint64_t kMostSkipped = 4096;

// By default RocksDB counts every step of every thread.  Code that needs the counts turns them on.
void TurnOffPerfCountsOnFirstRead() {
  thread_local bool done = false;
  if (!std::exchange(done, true)) rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable);
}

class RocksIterator final : public Iterator {
 public:
  RocksIterator(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* cf, const rocksdb::Snapshot* snapshot,
                IteratorOptions options, Recent* seeks, SuspectFiles* suspects, TableFilter filter)
      : seeks_(seeks),
        suspects_(suspects),
        options_(std::move(options)),
        lower_(ToSlice(options_.lower)),
        upper_(ToSlice(options_.upper)) {
    rocksdb::ReadOptions read;
    read.snapshot = snapshot;
    read.table_filter = std::move(filter);
    if (options_.needs_file != nullptr)
      read.table_filter = std::bind_front(NeedsTable, std::cref(*options_.needs_file));
    read.fill_cache = options_.fill_cache;
    read.total_order_seek = !options_.within_prefix;
    read.prefix_same_as_start = options_.within_prefix;
    read.allow_unprepared_value = options_.keys_only;
    if (options_.cache_only) read.io_timeout = kDoNotWait;
    // A long row of deleted keys keeps the caller as long as a disk does.
    if (options_.cache_only) read.max_skippable_internal_keys = kMostSkipped;
    if (!lower_.empty()) read.iterate_lower_bound = &lower_;
    if (!upper_.empty()) read.iterate_upper_bound = &upper_;
    it_.reset(db->NewIterator(read, cf));
  }

  bool Valid() const override { return it_->Valid(); }
  void SeekToFirst() override {
    const SampledTimer timer(seeks_);
    const NonblockingBlobs blobs(options_.cache_only);
    it_->SeekToFirst();
  }
  void SeekToLast() override {
    const NonblockingBlobs blobs(options_.cache_only);
    it_->SeekToLast();
  }
  void Seek(std::string_view target) override {
    const SampledTimer timer(seeks_);
    const NonblockingBlobs blobs(options_.cache_only);
    it_->Seek(ToSlice(target));
  }
  void SeekForPrev(std::string_view target) override {
    const NonblockingBlobs blobs(options_.cache_only);
    // RocksDB leaves a target at or beyond the upper bound to the caller.
    if (!upper_.empty() && target >= ToView(upper_)) return it_->SeekToLast();
    it_->SeekForPrev(ToSlice(target));
  }
  void Next() override {
    const NonblockingBlobs blobs(options_.cache_only);
    it_->Next();
  }
  void Prev() override {
    const NonblockingBlobs blobs(options_.cache_only);
    it_->Prev();
  }
  std::string_view key() const override { return ToView(it_->key()); }
  std::string_view value() const override { return ToView(it_->value()); }
  size_t ApproximateValueSize() override {
    // A blob that has not been read looks like an empty value.
    if (!options_.keys_only || !it_->value().empty()) return it_->value().size();
    if (unread_++ >= next_sample_) {
      const NonblockingBlobs blobs(options_.cache_only);
      sampled_bytes_ = it_->PrepareValue() ? it_->value().size() : 0;
      // A sample stands for at most 1/256 of the values so far.
      next_sample_ = unread_ + unread_ / 256;
    }
    return sampled_bytes_;
  }
  absl::Status status() const override {
    const rocksdb::Status s = it_->status();
    return s.ok() ? absl::OkStatus() : suspects_->FailRead(s, "iterate");
  }

 private:
  Recent* const seeks_;
  SuspectFiles* const suspects_;
  const IteratorOptions options_;
  const rocksdb::Slice lower_;  // Of options_; RocksDB keeps pointers to both.
  const rocksdb::Slice upper_;
  std::unique_ptr<rocksdb::Iterator> it_;
  size_t unread_ = 0, next_sample_ = 0, sampled_bytes_ = 0;  // Of ApproximateValueSize.
};

}  // namespace

absl::StatusOr<bool> RocksGet(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* cf,
                              const rocksdb::Snapshot* snapshot, std::string_view key,
                              PinnedValue* value, const ReadOptions& options, Activity* activity,
                              SuspectFiles* suspects) {
  TurnOffPerfCountsOnFirstRead();
  const SampledTimer timer(&activity->get);
  std::optional<SampledDisk> disk;
  if (timer.timed()) disk.emplace(activity);
  rocksdb::ReadOptions read;
  read.snapshot = snapshot;
  read.fill_cache = options.fill_cache;
  if (options.cache_only) read.io_timeout = kDoNotWait;
  const NonblockingBlobs blobs(options.cache_only);
  auto* pinned = value->Emplace<rocksdb::PinnableSlice>();
  const rocksdb::Status s = db->Get(read, cf, ToSlice(key), pinned);
  if (s.ok()) {
    if (timer.timed()) activity->read_bytes.Add(pinned->size());
    value->set_view(ToView(*pinned));
    return true;
  }
  value->Reset();
  if (s.IsNotFound()) return false;
  return suspects->FailRead(s, "get");
}

std::unique_ptr<Iterator> NewRocksIterator(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* cf,
                                           const rocksdb::Snapshot* snapshot,
                                           IteratorOptions options, Recent* seeks,
                                           SuspectFiles* suspects, TableFilter filter) {
  TurnOffPerfCountsOnFirstRead();
  return std::make_unique<RocksIterator>(db, cf, snapshot, std::move(options), seeks, suspects,
                                         std::move(filter));
}

}  // namespace tikv::engine
