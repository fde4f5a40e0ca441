#include "lib/engine/rocks/blob_gc.h"

#include <algorithm>
#include <optional>

#include "lib/base/status.h"

namespace tikv::engine {
namespace {

bool RefersUpTo(const rocksdb::SstFileMetaData& table, uint64_t last_blob_file) {
  return table.oldest_blob_file_number != 0 && table.oldest_blob_file_number <= last_blob_file;
}

// Of the blob files, and of the table files that have to be rewritten with them.
struct BlobTotals {
  uint64_t bytes = 0, garbage = 0, tables = 0;

  explicit BlobTotals(const rocksdb::ColumnFamilyMetaData& files) {
    for (const rocksdb::BlobMetaData& file : files.blob_files) {
      bytes += file.total_blob_bytes;
      garbage += file.garbage_blob_bytes;
    }
    for (const rocksdb::LevelMetaData& level : files.levels) {
      for (const rocksdb::SstFileMetaData& table : level.files) {
        if (!RefersUpTo(table, UINT64_MAX)) continue;
        bytes += table.size;
        ++tables;
      }
    }
  }

  bool GarbageExceeds(double share) const {
    return static_cast<double>(garbage) > share * static_cast<double>(bytes);
  }
  // With less garbage than this, the store would move fifty bytes for each that it frees.
  bool CrowdsDisk(uint64_t room) const { return garbage > room / 2 && GarbageExceeds(0.02); }
};

// A few adjacent table files that refer to blob files up to `last`.  From the lowest level, whose
// files are narrow; compacting them takes the levels above along.
std::optional<KeyRange> NextTables(const rocksdb::ColumnFamilyMetaData& files, uint64_t last) {
  constexpr int kMaxTables = 4;
  const auto refers = [last](const auto& table) { return RefersUpTo(table, last); };
  for (auto level = files.levels.rbegin(); level != files.levels.rend(); ++level) {
    auto table = std::ranges::find_if(level->files, refers);
    if (table == level->files.end()) continue;
    KeyRange range{table->smallestkey, table->largestkey};
    for (int n = 1; n < kMaxTables && ++table != level->files.end() && refers(*table); ++n) {
      range.end = std::max(range.end, table->largestkey);
    }
    return range;
  }
  return std::nullopt;
}

}  // namespace

absl::StatusOr<bool> BlobGc::Step() {
  Files files;
  db_->GetColumnFamilyMetaData(&files);
  if (!NextTables(files, round_) && RoundIsDue(files)) round_ = PlanRound(files);
  const BlobTotals totals(files);
  urgent_ = totals.CrowdsDisk(room_) || totals.GarbageExceeds(garbage_ratio_ + 0.05);
  return Relocate(files, round_);
}

absl::StatusOr<bool> BlobGc::StepWithin(uint64_t bytes) {
  Files files;
  db_->GetColumnFamilyMetaData(&files);
  const uint64_t last = PlanRound(files);
  const std::optional<KeyRange> range = NextTables(files, last);
  if (!range || !BlobTotals(files).CrowdsDisk(0)) return false;
  uint64_t written = 0;
  for (const rocksdb::BlobMetaData& file : files.blob_files) {
    if (file.blob_file_number <= last) written += file.total_blob_bytes - file.garbage_blob_bytes;
  }
  for (const rocksdb::LevelMetaData& level : files.levels) {
    for (const rocksdb::SstFileMetaData& table : level.files) {
      if (table.largestkey >= range->start && table.smallestkey <= range->end)
        written += table.size;
    }
  }
  return written <= bytes ? Relocate(files, last) : false;
}

absl::Status BlobGc::RewriteAll() {
  std::optional<uint64_t> last;
  for (uint64_t round = 0;;) {
    Files files;
    db_->GetColumnFamilyMetaData(&files);
    if (files.blob_files.empty()) return absl::OkStatus();
    if (!last) last = files.blob_files.back().blob_file_number;
    if (!NextTables(files, round)) round = std::min(*last, PlanRound(files));
    ASSIGN_OR_RETURN(const bool moved, Relocate(files, round));
    if (!moved) return absl::OkStatus();
  }
}

bool BlobGc::RoundIsDue(const Files& files) const {
  const BlobTotals totals(files);
  if (drain_ || totals.GarbageExceeds(garbage_ratio_) || totals.CrowdsDisk(room_)) return true;
  // Each flush with a single large value makes a file.  Rounds merge those, but may themselves
  // leave one for each table file.
  const rocksdb::Options options = db_->GetOptions();
  const uint64_t small = std::min<uint64_t>(options.blob_file_size, options.write_buffer_size) / 8;
  return files.blob_files.size() > 64 + 4 * totals.tables + totals.bytes / (small + 1);
}

uint64_t BlobGc::PlanRound(const Files& files) const {
  uint64_t free = UINT64_MAX;
  db_->GetEnv()->GetFreeSpace(db_->GetName(), &free).PermitUncheckedError();
  const uint64_t limit = std::min(
      std::max<uint64_t>(BlobTotals(files).bytes / 16, db_->GetOptions().write_buffer_size),
      free / 4);
  uint64_t last = 0, live = 0;
  for (const rocksdb::BlobMetaData& file : files.blob_files) {
    live += file.total_blob_bytes - file.garbage_blob_bytes;
    if (last != 0 && live > limit) break;
    last = file.blob_file_number;
  }
  return last;
}

absl::StatusOr<bool> BlobGc::Relocate(const Files& files, uint64_t last) {
  const std::optional<KeyRange> range = NextTables(files, last);
  if (!range) return false;
  const auto old = std::ranges::count_if(
      files.blob_files, [last](const auto& file) { return file.blob_file_number <= last; });
  // RocksDB rounds down.  If the number of files changes meanwhile, it moves a few values too many,
  // or leaves some for the next call.
  const double share =
      (static_cast<double>(old) + 0.5) / static_cast<double>(files.blob_files.size());
  RETURN_IF_ERROR(compactor_->Compact(kBlobFamily, *range, {.relocate = std::min(share, 1.0)}));
  return true;
}

}  // namespace tikv::engine
