#include "lib/engine/rocks/rocks_engine.h"

#include <rocksdb/advanced_cache.h>
#include <rocksdb/convenience.h>
#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/rate_limiter.h>
#include <rocksdb/statistics.h>

#include <algorithm>
#include <atomic>
#include <optional>

#include "lib/base/check.h"
#include "lib/base/cluster_format.h"
#include "lib/base/mutex.h"
#include "lib/base/status.h"
#include "lib/engine/rocks/activity.h"
#include "lib/engine/rocks/blob_gc.h"
#include "lib/engine/rocks/blob_samples.h"
#include "lib/engine/rocks/compaction_fitter.h"
#include "lib/engine/rocks/compactor.h"
#include "lib/engine/rocks/damaged_files.h"
#include "lib/engine/rocks/env.h"
#include "lib/engine/rocks/expiry_sweep.h"
#include "lib/engine/rocks/folder.h"
#include "lib/engine/rocks/hooks.h"
#include "lib/engine/rocks/ingester.h"
#include "lib/engine/rocks/iterator.h"
#include "lib/engine/rocks/lost_tables.h"
#include "lib/engine/rocks/options.h"
#include "lib/engine/rocks/properties.h"
#include "lib/engine/rocks/range_estimate.h"
#include "lib/engine/rocks/reclaimer.h"
#include "lib/engine/rocks/referenced_files.h"
#include "lib/engine/rocks/row_cache.h"
#include "lib/engine/rocks/size_marks.h"
#include "lib/engine/rocks/snapshot.h"
#include "lib/engine/rocks/snapshot_tickets.h"
#include "lib/engine/rocks/sst_writer.h"
#include "lib/engine/rocks/status.h"
#include "lib/engine/rocks/summarized_files.h"
#include "lib/engine/rocks/wal_references.h"
#include "lib/engine/rocks/write_pressure.h"
#include "lib/env/loop_turn.h"

namespace tikv::engine {
namespace {

// RocksDB owns the collectors that `make` returns.
struct CollectorFactory final : rocksdb::TablePropertiesCollectorFactory {
  using Collector = rocksdb::TablePropertiesCollector;
  CollectorFactory(const char* n, std::function<Collector*()> m) : name(n), make(std::move(m)) {}
  Collector* CreateTablePropertiesCollector(Context) override { return make(); }
  const char* Name() const override { return name; }

  const char* const name;
  const std::function<Collector*()> make;
};

class RocksEngine final : public RocksKvEngine {
 public:
  explicit RocksEngine(const RocksOptions& options) : options_(options) {
    for (size_t i = 0; i < kCfCount; ++i) {
      filters_[i] = std::make_shared<FilterSwitch>(options.filters[i]);
    }
  }
  ~RocksEngine() override { Close().IgnoreError(); }

  absl::Status Open();

  absl::StatusOr<bool> Get(Cf cf, std::string_view key, PinnedValue* value,
                           const ReadOptions& options) const override;
  std::unique_ptr<Iterator> NewIterator(Cf cf, IteratorOptions options) const override {
    return NewRocksIterator(db_.get(), Handle(cf), nullptr, std::move(options), activity_.get(),
                            &suspects_);
  }
  std::shared_ptr<const Snapshot> GetSnapshot() const override;
  absl::Status background_error() const override { return errors_->status(); }

  absl::Status Write(WriteBatch* batch, const WriteOptions& options) override;
  absl::Status Sync() override {
    const SampledTimer timer(&activity_->wal_sync);
    return FromRocks(db_->SyncWAL(), "sync");
  }
  absl::Status Flush() override;
  absl::Status DeleteFilesInRange(Cf cf, std::string_view begin, std::string_view end) override;
  absl::Status CompactRange(Cf cf, std::string_view begin, std::string_view end) override;
  absl::StatusOr<std::unique_ptr<SstWriter>> NewSstWriter(Cf cf, const std::string& path) override {
    return NewFileSstWriter(db_->GetOptions(Handle(cf)), Handle(cf), path);
  }
  std::unique_ptr<SstWriter> NewSstStream(Cf cf, ByteSink sink) override {
    return NewStreamSstWriter(db_->GetOptions(Handle(cf)), Handle(cf), std::move(sink));
  }
  absl::Status IngestSst(Cf cf, const std::vector<std::string>& paths) override;
  absl::StatusOr<RangeEstimate> Estimate(Cf cf, std::string_view begin,
                                         std::string_view end) const override;
  std::vector<EngineStat> Stats() const override;
  absl::Status Close() override;
  absl::Status Reconfigure(const RocksOptions& options) override;
  absl::Status UseFormat(int cluster_format) override;
  double WritePressure() const override { return pressure_.Measure(db_.get(), handles_); }
  absl::Status FlushIdleTombstones(Cf cf) override;
  absl::Status ReleaseIdleReferences() override;
  absl::StatusOr<ReclaimStep> ReclaimSpace(uint64_t now, uint64_t room) override {
    blob_gc_->set_room(room);
    const auto is_set = [](const auto& filter) { return filter->Get() != nullptr; };
    return reclaimer_->Step(now, /*expiring=*/std::ranges::any_of(filters_, is_set),
                            activity_->dead_entries_read);
  }
  absl::StatusOr<ReclaimStep> ReclaimWhatFits(uint64_t now) override {
    return reclaimer_->StepWithin(now, options_.free_bytes ? options_.free_bytes() : 0);
  }
  absl::Status RewriteBlobFiles() override { return blob_gc_->RewriteAll(); }
  std::unique_ptr<ExpirySweep> NewExpirySweep(uint64_t now) override {
    return engine::NewExpirySweep(this, db_.get(), &*compactor_,
                                  options_.filters[static_cast<size_t>(kBlobFamily)].get(), now);
  }
  absl::StatusOr<bool> FitCompactions(bool may_compact) override {
    return fitter_->Step(may_compact);
  }
  void EndManualCompactions() override;
  TableFiles* write_files() override { return write_files_.get(); }
  TableDamage* damage() override { return damage_.get(); }

 private:
  rocksdb::ColumnFamilyHandle* Handle(Cf cf) const { return handles_[static_cast<size_t>(cf)]; }
  // A key beyond every key of the range, where a bound is needed and the caller has none.
  absl::StatusOr<std::string> ActualEnd(Cf cf, std::string_view end) const;
  absl::Status DeleteKeys(Cf cf, const KeyRange& range);
  // Does not wait for compactions to make room first.
  absl::Status FlushNow(Cf cf, bool wait);
  absl::Status ApplyBlobOptions() ABSL_EXCLUSIVE_LOCKS_REQUIRED(blob_mutex_);

  RocksOptions options_;  // Reconfigure writes only fields that nothing else reads once open.
  const std::unique_ptr<rocksdb::Env> env_ = NewEnv(options_.keys);
  const std::shared_ptr<rocksdb::Cache> cache_ = NewBlockCache(options_);
  mutable RowCache row_cache_{cache_.get()};
  std::shared_ptr<rocksdb::RateLimiter> rate_limiter_;
  std::shared_ptr<rocksdb::Statistics> statistics_;
  std::array<std::shared_ptr<FilterSwitch>, kCfCount> filters_;
  mutable SuspectFiles suspects_{options_.dir, options_.tolerate_damage};
  std::shared_ptr<ErrorListener> errors_ = std::make_shared<ErrorListener>(
      &suspects_, /*retries_level0=*/options_.free_bytes != nullptr);
  std::shared_ptr<SealListener> seals_ = std::make_shared<SealListener>(errors_);
  std::shared_ptr<Activity> activity_ = std::make_shared<Activity>();
  std::shared_ptr<GarbageIndex> garbage_ = std::make_shared<GarbageIndex>();
  ReferenceExpander expander_{std::exchange(options_.resolve_reference, nullptr)};
  std::shared_ptr<ReferencedFiles> referenced_ = std::make_shared<ReferencedFiles>();
  std::atomic<int> format_{0};
  Mutex blob_mutex_;
  RocksBlobOptions blobs_ ABSL_GUARDED_BY(blob_mutex_) = options_.blobs;
  OptionChanges applied_blobs_ ABSL_GUARDED_BY(blob_mutex_) = ChangeableBlobOptions({});
  mutable PressureGauge pressure_;
  std::array<uint64_t, kCfCount> tombstones_seen_{};  // By FlushIdleTombstones.
  mutable SnapshotTickets snapshots_;
  std::unique_ptr<rocksdb::DB> db_;
  Handles handles_{};
  std::optional<Compactor> compactor_;
  std::optional<CompactionFitter> fitter_;
  std::optional<BlobGc> blob_gc_;
  std::optional<Reclaimer> reclaimer_;
  std::unique_ptr<TableFiles> write_files_;
  std::unique_ptr<Ingester> ingester_;
  std::unique_ptr<DamagedFiles> damage_;
};

absl::Status RocksEngine::Open() {
  rocksdb::DBOptions db_options = ToDbOptions(options_);
  db_options.env = env_.get();
  db_options.listeners.push_back(errors_);
  db_options.listeners.push_back(seals_);
  db_options.listeners.push_back(activity_);
  db_options.listeners.push_back(garbage_);
  db_options.listeners.push_back(referenced_);
  db_options.wal_filter = &expander_;
  referenced_->SetLimit(options_.max_referenced_bytes);
  pressure_.Configure(options_);
  rate_limiter_ = db_options.rate_limiter;
  statistics_ = db_options.statistics;
  row_cache_.SetCapacity(options_.block_cache_bytes, options_.row_cache_ratio);
  RETURN_IF_ERROR(PrepareFolder(options_.dir, db_options));

  std::vector<rocksdb::ColumnFamilyDescriptor> families;
  for (Cf cf : kAllCfs) {
    const auto i = static_cast<size_t>(cf);
    auto cf_options =
        ToCfOptions(cf, options_.cf[i], cache_, cf == Cf::kWrite ? options_.write_prefix : nullptr);
    cf_options.compaction_filter_factory = filters_[i];
    if (options_.free_bytes)
      cf_options.disable_auto_compactions = true;  // Until they are known to fit.
    const auto collect = [&all = cf_options.table_properties_collector_factories](auto... args) {
      all.push_back(std::make_shared<CollectorFactory>(args...));
    };
    if (cf != Cf::kRaft)
      collect(kSpanCollectorFactory, [f = filters_[i]] { return NewSpanCollector(*f); });
    if (cf == Cf::kDefault || cf == Cf::kWrite) collect("tikv.SizeMarkerFactory", NewSizeMarker);
    if (cf == kBlobFamily) collect("tikv.BlobSamplerFactory", NewBlobSampler);
    const auto& summary =
        cf == Cf::kWrite ? options_.write_summarizer : options_.default_summarizer;
    if (summary && (cf == Cf::kWrite || cf == Cf::kDefault))
      collect("tikv.SummaryCollectorFactory", std::bind_front(NewSummaryCollector, summary));
    families.emplace_back(std::string(CfName(cf)), cf_options);
  }
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  rocksdb::DB* db = nullptr;
  const auto open = [&] {
    return rocksdb::DB::Open(db_options, options_.dir, families, &handles, &db);
  };
  const rocksdb::Status s = options_.tolerate_damage
                                ? OpenDespiteLostTables(options_.dir, &db_options, &suspects_, open)
                                : open();
  if (const absl::Status expanded = expander_.Finish(); !expanded.ok()) {
    CHECK(!s.ok()) << "RocksDB skipped a record with references";
    return expanded;
  }
  if (s.IsIOError() && s.ToString().find("lock ") != std::string::npos) {
    return Unavailable("{} is in use by another process ({})", options_.dir, s.ToString());
  }
  RETURN_IF_ERROR(FromRocks(s, "open " + options_.dir));
  db_.reset(db);
  seals_->SetDb(db);
  std::copy(handles.begin(), handles.end(), handles_.begin());
  FilterSwitch* const blob_filter = filters_[static_cast<size_t>(kBlobFamily)].get();
  compactor_.emplace(db, handles_, &row_cache_, blob_filter);
  blob_gc_.emplace(db, &*compactor_).Configure(options_.blobs);
  reclaimer_.emplace(this, db, handles_, garbage_.get(), &suspects_, &*compactor_, blob_filter,
                     &*blob_gc_);
  ingester_ = std::make_unique<Ingester>(db, &suspects_);
  if (options_.tolerate_damage) {
    damage_ =
        std::make_unique<DamagedFiles>(this, db, handles_, &suspects_, &snapshots_, &*compactor_);
    RETURN_IF_ERROR(damage_->LoadMarks());
  }
  if (options_.write_summarizer) {
    write_files_ =
        NewSummarizedFiles(db, handles_, options_.write_summarizer, activity_.get(), &suspects_);
  }
  for (Cf cf : kAllCfs) {
    // Batches name families by number.
    if (Handle(cf)->GetID() != static_cast<uint32_t>(cf)) {
      return FailedPrecondition("{}: column family '{}' has id {}, expected {}", options_.dir,
                                CfName(cf), Handle(cf)->GetID(), static_cast<int>(cf));
    }
  }
  return fitter_.emplace(db, handles_, options_.free_bytes).Configure(options_);
}

absl::StatusOr<bool> RocksEngine::Get(Cf cf, std::string_view key, PinnedValue* value,
                                      const ReadOptions& options) const {
  const auto read = [&] {
    return RocksGet(db_.get(), Handle(cf), nullptr, key, value, options, activity_.get(),
                    &suspects_);
  };
  if (cf != RowCache::kFamily || !row_cache_.enabled()) return read();
  const RowCache::Version version = row_cache_.VersionOf(key);
  if (row_cache_.Find(key, version, value)) {
    statistics_->recordTick(rocksdb::ROW_CACHE_HIT, 1);
    statistics_->recordTick(rocksdb::NUMBER_KEYS_READ, 1);
    statistics_->recordTick(rocksdb::BYTES_READ, value->view().size());
    return true;
  }
  statistics_->recordTick(rocksdb::ROW_CACHE_MISS, 1);
  absl::StatusOr<bool> found = read();
  if (found.value_or(false) && options.fill_cache) row_cache_.Offer(key, version, value->view());
  return found;
}

// Taking and releasing a snapshot both need RocksDB's mutex.  One with the newest sequence number
// is as good as a new one.
std::shared_ptr<const Snapshot> RocksEngine::GetSnapshot() const {
  LoopTurn* const turn = options_.share_snapshots ? LoopTurn::current() : nullptr;
  auto snapshot = turn == nullptr ? nullptr : turn->KeptBy<RocksSnapshot>(this);
  if (snapshot != nullptr && snapshot->sequence() == db_->GetLatestSequenceNumber())
    return snapshot;
  snapshot = std::make_shared<RocksSnapshot>(db_.get(), handles_, &snapshots_, activity_.get(),
                                             &suspects_);
  if (turn != nullptr) turn->Keep(this, snapshot);
  return snapshot;
}

absl::Status RocksEngine::Write(WriteBatch* batch, const WriteOptions& options) {
  rocksdb::WriteOptions write;
  write.sync = options.sync;
  const RowCache::Change change(&row_cache_, *batch);
  const bool deletes_ranges = batch->has_range_deletions();
  const bool refers = format_ >= kWalReferenceFormat && referenced_->Accepts(options.logged);
  LentBatch lent(batch, refers ? options.logged : std::span<const LoggedChanges>());
  rocksdb::Status s;
  {
    const SampledTimer timer(&activity_->write);
    std::optional<SampledDisk> disk;
    if (timer.timed()) {
      activity_->written_bytes.Add(lent.GetDataSize());
      disk.emplace(activity_.get());
    }
    s = db_->Write(write, &lent);
  }
  if (deletes_ranges) reclaimer_->NoteRangeDeletion();
  if (refers) {
    // A flush that fails makes the next write fail.
    for (const Cf cf : referenced_->Hold(db_.get(), options.logged))
      FlushNow(cf, /*wait=*/false).IgnoreError();
  }
  return s.ok() ? absl::OkStatus() : FromRocks(s, "write");
}

absl::Status RocksEngine::Flush() {
  return FromRocks(db_->Flush(rocksdb::FlushOptions(), {handles_.begin(), handles_.end()}),
                   "flush");
}

absl::Status RocksEngine::FlushNow(Cf cf, bool wait) {
  rocksdb::FlushOptions flush;
  flush.wait = wait;
  flush.allow_write_stall = true;
  return FromRocks(db_->Flush(flush, Handle(cf)), "flush");
}

absl::StatusOr<std::string> RocksEngine::ActualEnd(Cf cf, std::string_view end) const {
  if (!end.empty()) return std::string(end);
  auto it = NewIterator(cf, {.fill_cache = false, .keys_only = true});
  it->SeekToLast();
  RETURN_IF_ERROR(it->status());
  return it->Valid() ? std::string(it->key()) + '\0' : std::string(1, '\0');
}

// RocksDB drops files under the feet of snapshots, which then miss keys without a word: a read that
// was granted before its region left this store, or a region on its way to another.  While somebody
// stays for long the files stay too, until a compaction.
absl::Status RocksEngine::DeleteFilesInRange(Cf cf, std::string_view begin, std::string_view end) {
  ASSIGN_OR_RETURN(const std::string actual_end, ActualEnd(cf, end));
  if (begin >= actual_end) return absl::OkStatus();
  // RocksDB would never count the blobs of a dropped file as garbage.
  if (snapshots_.WaitForAll(options_.snapshot_patience) &&
      !BlobsInRange(db_.get(), Handle(cf), begin, actual_end).covers_a_table()) {
    const RowCache::Change change(&row_cache_, cf);
    const rocksdb::Slice first = ToSlice(begin), last = ToSlice(actual_end);
    RETURN_IF_ERROR(FromRocks(rocksdb::DeleteFilesInRange(db_.get(), Handle(cf), &first, &last,
                                                          /*include_end=*/false),
                              "delete files"));
  }
  return DeleteKeys(cf, {std::string(begin), actual_end});
}

// Where it can, it keeps the tombstone out of the memtable: see Ingester.
absl::Status RocksEngine::DeleteKeys(Cf cf, const KeyRange& range) {
  const auto it = NewIterator(
      cf, {.lower = range.start, .upper = range.end, .fill_cache = false, .keys_only = true});
  it->SeekToLast();
  if (it->Valid()) {
    // RocksDB counts a tombstone's end as part of its file, and `range.end` may be in the memtable.
    const KeyRange used{range.start, std::string(it->key()) + '\0'};
    const RowCache::Change change(&row_cache_, cf);
    if (ingester_->TryDeleteRange(Handle(cf), used)) return absl::OkStatus();
  } else if (!absl::IsDataLoss(it->status())) {  // Keys that cannot be read can still be deleted.
    return it->status();
  }
  WriteBatch rest;
  rest.DeleteRange(cf, range.start, range.end);
  return Write(&rest, {});
}

absl::Status RocksEngine::CompactRange(Cf cf, std::string_view begin, std::string_view end) {
  return compactor_->Compact(cf, {std::string(begin), std::string(end)},
                             {.filter = cf == kBlobFamily});
}

absl::Status RocksEngine::IngestSst(Cf cf, const std::vector<std::string>& paths) {
  if (paths.empty()) return absl::OkStatus();
  const RowCache::Change change(&row_cache_, cf);
  RETURN_IF_ERROR(ingester_->Ingest(Handle(cf), paths));
  for (const std::string& path : paths) {
    // Gone already if it was linked, left over if it had to be copied.
    rocksdb::Env::Default()->DeleteFile(path).PermitUncheckedError();
  }
  return absl::OkStatus();
}

absl::StatusOr<RangeEstimate> RocksEngine::Estimate(Cf cf, std::string_view begin,
                                                    std::string_view end) const {
  ASSIGN_OR_RETURN(const std::string actual_end, ActualEnd(cf, end));
  if (begin >= actual_end) return RangeEstimate{};
  return EstimateRange(db_.get(), Handle(cf), begin, actual_end);
}

std::vector<EngineStat> RocksEngine::Stats() const {
  const rocksdb::Cache& rows = row_cache_.rows();
  std::vector<EngineStat> stats = {
      {"block-cache-usage", cache_->GetUsage() + rows.GetUsage()},
      {"block-cache-pinned-usage", cache_->GetPinnedUsage() + rows.GetPinnedUsage()},
      {"block-cache-capacity", row_cache_.capacity()}};
  AddProperties(db_.get(), handles_, &stats);
  for (const auto& [ticker, name] : rocksdb::TickersNameMap) {
    stats.emplace_back(name, statistics_->getTickerCount(ticker));
  }
  activity_->AddTo(&stats);
  pressure_.AddTo(&stats);
  stats.emplace_back("dead-entries-read", activity_->dead_entries_read);
  stats.emplace_back("wal-referenced-bytes", referenced_->bytes());
  return stats;
}

absl::Status RocksEngine::Reconfigure(const RocksOptions& options) {
  for (const RocksCfOptions& cf : options.cf) {
    // Assertions of RocksDB's, which would end the process.
    if (cf.level0_compaction_trigger > cf.level0_slowdown_trigger) {
      return InvalidArgument("level 0: the compaction trigger exceeds the slowdown trigger");
    }
    if (cf.level0_slowdown_trigger > cf.level0_stop_trigger) {
      return InvalidArgument("level 0: the slowdown trigger exceeds the stop trigger");
    }
    if (cf.write_buffer_bytes < 64 << 10)
      return InvalidArgument("the write buffer must be at least 64KiB");
  }
  row_cache_.SetCapacity(options.block_cache_bytes, options.row_cache_ratio);
  rate_limiter_->SetBytesPerSecond(CompactionRate(options));
  // Each of these writes a file: only where something changes.
  const auto db_changes = ChangeableDbOptions(options);
  if (db_changes != ChangeableDbOptions(options_)) {
    RETURN_IF_ERROR(FromRocks(db_->SetDBOptions(db_changes), "change options"));
  }
  for (Cf cf : kAllCfs) {
    const auto i = static_cast<size_t>(cf);
    const auto changes = ChangeableCfOptions(options.cf[i]);
    if (changes == ChangeableCfOptions(options_.cf[i])) continue;
    RETURN_IF_ERROR(FromRocks(db_->SetOptions(Handle(cf), changes), "change options"));
  }
  options_.background_threads = options.background_threads;
  options_.max_open_files = options.max_open_files;
  options_.max_wal_bytes = options.max_wal_bytes;
  options_.cf = options.cf;
  pressure_.Configure(options);
  RETURN_IF_ERROR(fitter_->Configure(options));
  referenced_->SetLimit(options.max_referenced_bytes);
  blob_gc_->Configure(options.blobs);
  const MutexLock lock(&blob_mutex_);
  blobs_ = options.blobs;
  return ApplyBlobOptions();
}

absl::Status RocksEngine::UseFormat(int cluster_format) {
  format_ = cluster_format;
  const MutexLock lock(&blob_mutex_);
  return ApplyBlobOptions();
}

absl::Status RocksEngine::ApplyBlobOptions() {
  if (format_ < kBlobFileFormat) return absl::OkStatus();
  OptionChanges changes = ChangeableBlobOptions(blobs_);
  // A flush or compaction that ends during a change can undo it (README.md).
  const bool undone = db_->GetOptions(Handle(kBlobFamily)).enable_blob_files != blobs_.enabled;
  if (changes == applied_blobs_ && !undone) return absl::OkStatus();
  RETURN_IF_ERROR(FromRocks(db_->SetOptions(Handle(kBlobFamily), changes), "change options"));
  applied_blobs_ = std::move(changes);
  return absl::OkStatus();
}

// One by one: flushes that end together may each keep the log for the other.
absl::Status RocksEngine::ReleaseIdleReferences() {
  if (!referenced_->CheckIdle(db_.get())) return absl::OkStatus();
  for (const Cf cf : kAllCfs) RETURN_IF_ERROR(FlushNow(cf, /*wait=*/true));
  return absl::OkStatus();
}

absl::Status RocksEngine::FlushIdleTombstones(Cf cf) {
  constexpr uint64_t kFewTombstones = 4096;
  uint64_t tombstones = 0;
  db_->GetIntProperty(Handle(cf), rocksdb::DB::Properties::kNumDeletesActiveMemTable, &tombstones);
  const uint64_t before = std::exchange(tombstones_seen_[static_cast<size_t>(cf)], tombstones);
  if (tombstones < kFewTombstones || tombstones > before + kFewTombstones / 64)
    return absl::OkStatus();
  rocksdb::FlushOptions flush;
  flush.wait = false;
  return FromRocks(db_->Flush(flush, Handle(cf)), "flush");
}

void RocksEngine::EndManualCompactions() { db_->DisableManualCompaction(); }

absl::Status RocksEngine::Close() {
  if (db_ == nullptr) return absl::OkStatus();
  absl::Status status;
  if (referenced_->bytes() > 0) {  // A folder that was closed cleanly needs no other files.
    rate_limiter_->SetBytesPerSecond(CompactionRate(RocksOptions()));
    for (const Cf cf : kAllCfs) status.Update(FlushNow(cf, /*wait=*/true));
  }
  seals_->SetDb(nullptr);
  rocksdb::CancelAllBackgroundWork(db_.get(), /*wait=*/true);
  for (auto*& handle : handles_) {
    if (handle != nullptr) db_->DestroyColumnFamilyHandle(handle).PermitUncheckedError();
    handle = nullptr;
  }
  status.Update(FromRocks(db_->Close(), "close"));
  db_.reset();
  return status;
}

}  // namespace

absl::StatusOr<std::unique_ptr<RocksKvEngine>> OpenRocksEngine(const RocksOptions& options) {
  auto engine = std::make_unique<RocksEngine>(options);
  RETURN_IF_ERROR(engine->Open());
  return engine;
}

}  // namespace tikv::engine
