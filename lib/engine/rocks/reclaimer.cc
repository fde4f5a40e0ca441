#include "lib/engine/rocks/reclaimer.h"

#include <rocksdb/perf_context.h>
#include <rocksdb/perf_level.h>

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/engine/rocks/iterator.h"
#include "lib/engine/rocks/range_estimate.h"
#include "lib/engine/rocks/status.h"

namespace tikv::engine {
namespace {

// A compaction may rewrite this many bytes for each that it gains.
constexpr uint64_t kMaxRewriteRatio = 10;
// Every scan pays for a dead entry however small it is, so removing one from a dense span counts as
// this many bytes more.
constexpr uint64_t kDeadEntryCost = 4 << 10;
// Stepping over so many takes about as much CPU as a small flush.
constexpr uint64_t kDeadEntriesWorthAFlush = 200'000;

// Counts the tombstones that this thread's iterators step over.
class TombstoneCounter {
 public:
  TombstoneCounter() { rocksdb::SetPerfLevel(rocksdb::PerfLevel::kEnableCount); }
  ~TombstoneCounter() { rocksdb::SetPerfLevel(level_); }
  TombstoneCounter(const TombstoneCounter&) = delete;
  TombstoneCounter& operator=(const TombstoneCounter&) = delete;

  uint64_t count() const { return Total() - start_; }

 private:
  static uint64_t Total() { return rocksdb::get_perf_context()->internal_delete_skipped_count; }

  const rocksdb::PerfLevel level_ = rocksdb::GetPerfLevel();
  const uint64_t start_ = Total();
};

// What a scan has met.
struct Census {
  uint64_t dead = 0, live = 0, live_bytes = 0, live_blobs = 0;

  // A handful of tombstones says nothing about their neighborhood.
  bool DenseByCount() const { return dead >= 16 && dead * kMaxRewriteRatio >= live; }

  // Of compacting the range, which takes so many bytes in table and blob files; 0 if its garbage is
  // sparse.  Takes the deleted values for blobs of average size.
  // `plain` is the size of `tables` before compression.
  uint64_t Gain(uint64_t tables, uint64_t plain, uint64_t blobs) const {
    const bool frees_blobs = dead > 0 && dead * kMaxRewriteRatio >= live_blobs;
    return TableGain(tables, plain) + (frees_blobs ? blobs / (dead + live_blobs) * dead : 0);
  }

  uint64_t TableGain(uint64_t stored, uint64_t plain) const {
    const double live_share = static_cast<double>(live_bytes) /
                              static_cast<double>(std::max({stored, plain, live_bytes + 1}));
    const auto dead_bytes = static_cast<uint64_t>(static_cast<double>(stored) * (1 - live_share));
    if (!DenseByCount()) return dead_bytes * kMaxRewriteRatio >= stored ? dead_bytes : 0;
    return std::max(dead_bytes, stored / (dead + live) * dead) + dead * kDeadEntryCost;
  }
};

}  // namespace

absl::StatusOr<ReclaimStep> Reclaimer::Step(uint64_t now, bool expiring,
                                            uint64_t dead_entries_read) {
  constexpr int kMaxFilesPerStep = 64;
  if (pass_.empty()) RETURN_IF_ERROR(BeginPass(now, expiring, dead_entries_read));
  ReclaimStep step;
  for (int i = 0; i < kMaxFilesPerStep && !pass_.empty() && !step.compacted; ++i) {
    const GarbageIndex::File file = std::move(pass_.back());
    pass_.pop_back();
    ASSIGN_OR_RETURN(step.compacted, ReclaimFile(file, now));
  }
  step.more = !pass_.empty();
  // Blobs must not wait for the end of a long pass, whose compactions make more of them garbage.
  if (pass_.empty() || step.compacted) RETURN_IF_ERROR(ReclaimBlobs(now, &step));
  step.idle = db_->GetLatestSequenceNumber() == sequence_;
  for (KeyRange& range : index_->TakeChangedRanges()) step.changed.push_back(std::move(range));
  return step;
}

absl::StatusOr<ReclaimStep> Reclaimer::StepWithin(uint64_t now, uint64_t free_bytes) {
  write_limit_ = free_bytes / 2;
  absl::StatusOr<ReclaimStep> step = Step(now, /*expiring=*/false, dead_entries_read_);
  write_limit_.reset();
  return step;
}

absl::Status Reclaimer::BeginPass(uint64_t now, bool expiring, uint64_t dead_entries_read) {
  if (!std::exchange(indexed_, true)) IndexExistingFiles();
  sequence_ = db_->GetLatestSequenceNumber();
  // Locks do not count, because PD rewrites that of an open transaction each second.
  const std::string& counted = rocksdb::DB::Properties::kNumEntriesActiveMemTable;
  const uint64_t entries = Property(Cf::kDefault, counted) + Property(Cf::kWrite, counted);
  const bool idle = std::exchange(memtable_entries_, entries) == entries;
  // Without compactions, our flushes would pile up in level 0.
  const bool may_flush = std::ranges::none_of(
      kAllCfs, [&](Cf cf) { return db_->GetOptions(Handle(cf)).disable_auto_compactions; });
  const bool slows_reads = dead_entries_read - dead_entries_read_ >= kDeadEntriesWorthAFlush;
  if (!may_flush || !FlushFits() || !MemtablesHoldGarbage(expiring)) {
    unflushed_since_.reset();
  } else if (idle || slows_reads || now >= unflushed_since_.value_or(now) + kMaxFlushDelay) {
    range_deleted_ = false;  // Before the flush, so that none is missed.
    unflushed_since_.reset();
    RETURN_IF_ERROR(engine_->Flush());  // All column families, which frees the write-ahead log too.
  } else if (!unflushed_since_) {
    unflushed_since_ = now;
  }
  if (!unflushed_since_) dead_entries_read_ = dead_entries_read;
  pass_ = index_->Due(now);
  return absl::OkStatus();
}

void Reclaimer::IndexExistingFiles() {
  std::vector<rocksdb::LiveFileMetaData> files;
  db_->GetLiveFilesMetaData(&files);
  for (const rocksdb::LiveFileMetaData& file : files) {
    const std::optional<Cf> cf = CfByName(file.column_family_name);
    CHECK(cf.has_value()) << "checked at open";
    index_->AddExisting({file.directory + "/" + file.relative_filename, *cf});
  }
}

bool Reclaimer::MemtablesHoldGarbage(bool expiring) const {
  const std::string& counted = expiring ? rocksdb::DB::Properties::kNumEntriesActiveMemTable
                                        : rocksdb::DB::Properties::kNumDeletesActiveMemTable;
  return range_deleted_ ||
         std::ranges::any_of(kDataCfs, [&](Cf cf) { return Property(cf, counted) > 0; });
}

absl::Status Reclaimer::ReclaimBlobs(uint64_t now, ReclaimStep* step) {
  rocksdb::ColumnFamilyHandle* const family = Handle(kBlobFamily);
  if (!HasBlobFiles(db_, family) || db_->GetOptions(family).disable_auto_compactions) {
    return absl::OkStatus();
  }
  if (write_limit_) {
    ASSIGN_OR_RETURN(step->urgent, blob_gc_->StepWithin(*write_limit_));
    if (step->urgent) step->compacted = step->more = true;
    return absl::OkStatus();
  }
  // A damaged file that stops one of the two must not stop the other.
  const absl::StatusOr<std::optional<KeyRange>> stale = stale_blobs_.Step(now);
  const absl::StatusOr<bool> moved = blob_gc_->Step();
  step->urgent = blob_gc_->urgent();
  const std::optional<KeyRange> range = stale.value_or(std::nullopt);
  if (range) step->changed.push_back(*range);
  if (range || moved.value_or(false)) step->compacted = step->more = true;
  if (step->compacted) return absl::OkStatus();
  return stale.ok() ? moved.status() : stale.status();
}

absl::StatusOr<bool> Reclaimer::ReclaimFile(const GarbageIndex::File& file, uint64_t now) {
  if (db_->GetOptions(Handle(file.cf)).disable_auto_compactions) return false;
  ASSIGN_OR_RETURN(const auto properties, ReadTableProperties(db_->GetEnv(), file.path));
  const std::vector<GarbageSpan> spans =
      properties == nullptr ? std::vector<GarbageSpan>() : GarbageSpansOf(*properties);
  index_->Update(file.path, spans, now);
  if (spans.empty()) return false;
  // A compaction would keep what an older snapshot can see: the file stays due.
  const uint64_t snapshot = Property(file.cf, rocksdb::DB::Properties::kOldestSnapshotSequence);
  if (snapshot != 0 && snapshot < properties->key_largest_seqno) return false;

  uint64_t due = GarbageIndex::kNever;
  std::vector<Candidate> candidates;
  for (const GarbageSpan& span : spans) {
    if (span.expires_at > now) {
      due = std::min(due, span.expires_at);
      continue;
    }
    ASSIGN_OR_RETURN(std::optional<Candidate> candidate, Measure(file.cf, span));
    if (candidate) candidates.push_back(*std::move(candidate));
  }
  std::vector<KeyRange> ranges = ChooseRanges(file.cf, candidates);
  if (std::erase_if(ranges, [&](const KeyRange& r) { return !CompactionFits(file.cf, r); }) > 0)
    due = now;
  for (const KeyRange& range : ranges) {
    RETURN_IF_ERROR(compactor_->Compact(file.cf, range));
  }
  index_->Update(file.path, spans, due);
  return !ranges.empty();
}

// Nothing if the span is sparse among the live keys of all levels.
absl::StatusOr<std::optional<Reclaimer::Candidate>> Reclaimer::Measure(
    Cf cf, const GarbageSpan& span) const {
  if (span.kind == GarbageSpan::Kind::kTombstones) return MeasureTombstones(cf, span.range);
  const uint64_t stored = FileBytes(cf, span.range.start, span.range.end);
  if (span.kind == GarbageSpan::Kind::kRangeTombstones) {
    return Candidate{span.range, stored + BlobBytes(cf, span.range.start, span.range.end)};
  }
  if (span.bytes * kMaxRewriteRatio < stored) return std::nullopt;
  // Between a quarter and all of it has expired.  Counting less would keep files of large values.
  return Candidate{span.range, span.bytes + span.entries * kDeadEntryCost / 4};
}

// Scans the range as a client would, for as long as a tenth of its entries or bytes are dead.
absl::StatusOr<std::optional<Reclaimer::Candidate>> Reclaimer::MeasureTombstones(
    Cf cf, const KeyRange& range) const {
  constexpr uint64_t kEntryOverhead = 16;  // What a file spends on an entry beside key and value.
  const rocksdb::Slice upper(range.end);
  rocksdb::ReadOptions read;
  read.fill_cache = false;
  read.total_order_seek = true;
  read.iterate_upper_bound = &upper;
  read.allow_unprepared_value = true;  // Blobs are not read, and have no columns.
  const std::unique_ptr<rocksdb::Iterator> it(db_->NewIterator(read, Handle(cf)));
  const auto gain_upto = [&](const Census& census, std::string_view key) {
    const RangeEstimate plain =
        EstimateTables(db_, Handle(cf), range.start, key).value_or(RangeEstimate());
    return census.Gain(FileBytes(cf, range.start, key), plain.bytes,
                       BlobBytes(cf, range.start, key));
  };
  const TombstoneCounter tombstones;
  Census seen, upto_last_tombstone;
  std::string end;
  uint64_t next_check = 16;
  for (it->Seek(range.start);; it->Next()) {
    if (tombstones.count() > seen.dead) {
      seen.dead = tombstones.count();
      upto_last_tombstone = seen;
      end = it->Valid() ? ToView(it->key()) : range.end;
    }
    if (!it->Valid()) break;
    if (seen.live >= next_check && seen.live > seen.dead * kMaxRewriteRatio) {
      if (gain_upto(seen, ToView(it->key())) == 0) break;
      next_check = 2 * seen.live;
    }
    ++seen.live;
    if (it->columns().empty()) ++seen.live_blobs;
    seen.live_bytes += it->key().size() + it->value().size() + kEntryOverhead;
  }
  if (!it->status().ok()) return suspects_->FailRead(it->status(), "iterate");
  const uint64_t gain = gain_upto(upto_last_tombstone, end);
  if (gain == 0) return std::nullopt;
  return Candidate{{range.start, std::move(end)}, gain};
}

// `candidates` are ordered by their first key.
std::vector<KeyRange> Reclaimer::ChooseRanges(Cf cf,
                                              const std::vector<Candidate>& candidates) const {
  const uint64_t file_bytes = db_->GetOptions(Handle(cf)).target_file_size_base;
  std::vector<Candidate> joined;
  for (const Candidate& next : candidates) {
    // Candidates that are less than a file apart are rewritten together anyway.
    if (joined.empty() || FileBytes(cf, joined.back().range.end, next.range.start) > file_bytes) {
      joined.push_back(next);
      continue;
    }
    joined.back().range.end = std::max(joined.back().range.end, next.range.end);
    joined.back().gain += next.gain;
  }
  // Even the smallest compaction rewrites whole files, in several levels.
  const uint64_t overhead =
      std::min(2 * file_bytes, Property(cf, rocksdb::DB::Properties::kLiveSstFilesSize));
  std::vector<KeyRange> ranges;
  for (Candidate& candidate : joined) {
    const uint64_t cost = overhead + FileBytes(cf, candidate.range.start, candidate.range.end);
    const uint64_t budget = candidate.gain * kMaxRewriteRatio;
    // The files may be far smaller than usual: earlier passes leave such remnants.
    if (budget >= cost || budget >= OverlappingFileBytes(cf, candidate.range)) {
      ranges.push_back(std::move(candidate.range));
    }
  }
  return ranges;
}

bool Reclaimer::FlushFits() const {
  uint64_t bytes = 0;
  for (const Cf cf : kAllCfs) bytes += Property(cf, rocksdb::DB::Properties::kCurSizeAllMemTables);
  return bytes <= write_limit_.value_or(UINT64_MAX);
}

// CompactionFitter sees to level 0.  Of a range without live keys, only the files at its ends stay.
bool Reclaimer::CompactionFits(Cf cf, const KeyRange& range) const {
  if (!write_limit_) return true;
  const auto it = engine_->NewIterator(
      cf, {.lower = range.start, .upper = range.end, .fill_cache = false, .keys_only = true});
  it->SeekToFirst();
  const uint64_t dead =
      it->Valid() || !it->status().ok() ? 0 : FileBytes(cf, range.start, range.end);
  return OverlappingFileBytes(cf, range) <= *write_limit_ + dead;
}

// The whole size of the files that overlap `range`; the maximum if one cannot be read.
uint64_t Reclaimer::OverlappingFileBytes(Cf cf, const KeyRange& range) const {
  const rocksdb::Range keys(ToSlice(range.start), ToSlice(range.end));
  rocksdb::TablePropertiesCollection files;
  if (!db_->GetPropertiesOfTablesInRange(Handle(cf), &keys, 1, &files).ok()) return UINT64_MAX;
  uint64_t bytes = 0;
  for (const auto& [path, properties] : files) bytes += properties->data_size;
  return bytes;
}

uint64_t Reclaimer::FileBytes(Cf cf, std::string_view begin, std::string_view end) const {
  if (begin >= end) return 0;
  const rocksdb::Range range(ToSlice(begin), ToSlice(end));
  uint64_t bytes = 0;
  db_->GetApproximateSizes(Handle(cf), &range, 1, &bytes).PermitUncheckedError();
  return bytes;
}

uint64_t Reclaimer::BlobBytes(Cf cf, std::string_view begin, std::string_view end) const {
  return BlobsInRange(db_, Handle(cf), begin, end).stored_bytes();
}

uint64_t Reclaimer::Property(Cf cf, const std::string& name) const {
  uint64_t value = 0;
  CHECK(db_->GetIntProperty(Handle(cf), name, &value)) << name;
  return value;
}

}  // namespace tikv::engine
