#include "lib/engine/rocks/iterator.h"

#include <rocksdb/perf_level.h>

#include <optional>
#include <utility>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/engine/rocks/activity.h"
#include "lib/engine/rocks/blob_sizes.h"
#include "lib/engine/rocks/nonblocking_reads.h"
#include "lib/engine/rocks/summarized_files.h"
#include "lib/engine/rocks/suspect_files.h"

namespace tikv::engine {
namespace {

// RocksDB stops a move after so many dead entries, and we resume it with a seek.  It must be well
// above the 20 or so that RocksDB spends on one key, or a move would not advance.
constexpr uint64_t kSkipsPerLeg = 96;
// A long row of deleted keys keeps the caller as long as a disk does.
constexpr uint64_t kMaxCacheOnlySkips = 4096;

// By default RocksDB counts every step of every thread.  Code that needs the counts turns them on.
void TurnOffPerfCountsOnFirstRead() {
  thread_local bool done = false;
  if (!std::exchange(done, true)) rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable);
}

class RocksIterator final : public Iterator {
 public:
  RocksIterator(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* cf, const rocksdb::Snapshot* snapshot,
                IteratorOptions options, Activity* activity, SuspectFiles* suspects,
                TableFilter filter)
      : db_(db),
        family_(cf),
        activity_(activity),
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
    read.max_skippable_internal_keys = kSkipsPerLeg;
    if (!lower_.empty()) read.iterate_lower_bound = &lower_;
    if (!upper_.empty()) read.iterate_upper_bound = &upper_;
    it_.reset(db->NewIterator(read, cf));
  }

  bool Valid() const override { return valid_; }
  void SeekToFirst() override {
    const SampledTimer timer(&activity_->seek);
    Move(kForward, [this] { it_->SeekToFirst(); });
  }
  void SeekToLast() override {
    Move(kBackward, [this] { it_->SeekToLast(); });
  }
  void Seek(std::string_view target) override {
    const SampledTimer timer(&activity_->seek);
    Move(kForward, [&] { it_->Seek(ToSlice(target)); });
  }
  void SeekForPrev(std::string_view target) override {
    // RocksDB leaves a target at or beyond the upper bound to the caller.
    if (!upper_.empty() && target >= ToView(upper_)) return SeekToLast();
    Move(kBackward, [&] { it_->SeekForPrev(ToSlice(target)); });
  }
  void Next() override {
    Move(kForward, [this] { it_->Next(); });
  }
  void Prev() override {
    Move(kBackward, [this] { it_->Prev(); });
  }
  bool TryNext() override {
    const NonblockingBlobs blobs(options_.cache_only);
    it_->Next();
    valid_ = it_->Valid();
    if (!StoppedEarly()) return true;
    CountDead(kSkipsPerLeg);
    return false;
  }
  std::string_view key() const override { return ToView(it_->key()); }
  std::string_view value() const override { return ToView(it_->value()); }
  bool LoadValue() override {
    const NonblockingBlobs blobs(options_.cache_only);
    return valid_ = it_->PrepareValue();
  }
  size_t ApproximateValueSize() override {
    if (!it_->columns().empty()) return it_->value().size();  // Only an unread blob has none.
    if (blob_sizes_ == nullptr) blob_sizes_ = std::make_unique<BlobSizes>(db_);
    return blob_sizes_->Estimate(key(), [this] { return LoadValue() ? value().size() : 0; });
  }
  void NoteExpired(uint64_t values) override {
    if (values >= kSkipsPerLeg) CountDead(values);
  }
  absl::Status status() const override {
    const rocksdb::Status s = it_->status();
    return s.ok() ? absl::OkStatus() : suspects_->FailRead(s, "iterate");
  }

 private:
  enum Direction : uint8_t { kForward, kBackward };

  template <class Start>
  void Move(Direction direction, Start start) {
    const NonblockingBlobs blobs(options_.cache_only);
    start();
    valid_ = it_->Valid();
    if (!valid_) Resume(direction);
  }
  bool StoppedEarly() const {
    if (valid_) return false;
    const rocksdb::Status s = it_->status();
    return s.IsIncomplete() && s.ToString().ends_with("Too many internal keys skipped.");
  }
  // RocksDB names the last key that it has begun to look at.  None before it was live.
  void Resume(Direction direction) {
    for (uint64_t skipped = kSkipsPerLeg; StoppedEarly(); skipped += kSkipsPerLeg) {
      if (options_.cache_only && skipped >= kMaxCacheOnlySkips) return;
      CountDead(kSkipsPerLeg);
      std::string at;
      CHECK(it_->GetProperty("rocksdb.iterator.internal-key", &at).ok());
      direction == kForward ? it_->Seek(at) : it_->SeekForPrev(at);
      valid_ = it_->Valid();
    }
  }
  // Background work bypasses the cache, and can wait.  Locks always leave tombstones.
  void CountDead(uint64_t entries) {
    const auto cf = static_cast<Cf>(family_->GetID());
    if (options_.fill_cache && (cf == Cf::kDefault || cf == Cf::kWrite))
      activity_->dead_entries_read.fetch_add(entries, std::memory_order_relaxed);
  }

  rocksdb::DB* const db_;
  const rocksdb::ColumnFamilyHandle* const family_;
  Activity* const activity_;
  SuspectFiles* const suspects_;
  const IteratorOptions options_;
  const rocksdb::Slice lower_;  // Of options_; RocksDB keeps pointers to both.
  const rocksdb::Slice upper_;
  std::unique_ptr<rocksdb::Iterator> it_;
  bool valid_ = false;
  std::unique_ptr<BlobSizes> blob_sizes_;  // Made when needed.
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
                                           IteratorOptions options, Activity* activity,
                                           SuspectFiles* suspects, TableFilter filter) {
  TurnOffPerfCountsOnFirstRead();
  return std::make_unique<RocksIterator>(db, cf, snapshot, std::move(options), activity, suspects,
                                         std::move(filter));
}

}  // namespace tikv::engine
