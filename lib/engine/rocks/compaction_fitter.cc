#include "lib/engine/rocks/compaction_fitter.h"

#include <algorithm>
#include <sstream>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/engine/rocks/hooks.h"
#include "lib/engine/rocks/status.h"

namespace tikv::engine {
namespace {

size_t BaseLevel(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family) {
  uint64_t level = 0;
  CHECK(db->GetIntProperty(family, rocksdb::DB::Properties::kBaseLevel, &level));
  return level;
}

// The most that a compaction of level 0 reads, in whole MiB.  The exact size would take a list of
// all files, which holds up writes on a large store.
uint64_t Level0CompactionBytes(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family) {
  const size_t base = BaseLevel(db, family);
  std::string table;
  CHECK(db->GetProperty(family, rocksdb::DB::Properties::kLevelStats, &table));
  std::istringstream rows(table.substr(table.rfind('-') + 1));  // Below the heading.
  uint64_t bytes = 0;
  for (uint64_t level = 0, files = 0, mib = 0; rows >> level >> files >> mib;) {
    if (level == 0 && files == 0) return 0;
    if (level <= base) bytes += mib << 20;
  }
  return bytes;
}

// Of the table files that only iterators still use.  Goes through all files.
uint64_t PinnedBytes(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family) {
  uint64_t total = 0, live = 0;
  CHECK(db->GetIntProperty(family, rocksdb::DB::Properties::kTotalSstFilesSize, &total));
  CHECK(db->GetIntProperty(family, rocksdb::DB::Properties::kLiveSstFilesSize, &live));
  return total - std::min(total, live);
}

// The file that rewrites the least of the next level for each byte that it moves there.
std::string CheapestFile(const rocksdb::LevelMetaData& level, const rocksdb::LevelMetaData& next) {
  CHECK(!level.files.empty());
  const auto cost = [&next](const rocksdb::SstFileMetaData& file) {
    uint64_t overlap = 0;
    for (auto it = std::ranges::lower_bound(next.files, file.smallestkey, {},
                                            &rocksdb::SstFileMetaData::largestkey);
         it != next.files.end() && it->smallestkey <= file.largestkey; ++it) {
      overlap += it->size;
    }
    return static_cast<double>(overlap) / static_cast<double>(file.size);
  };
  return std::ranges::min_element(level.files, {}, cost)->relative_filename;
}

// As many as fit into `bytes`, but at least one.
std::vector<std::string> OldestFiles(const rocksdb::LevelMetaData& level0, uint64_t bytes) {
  std::vector<std::string> names;
  uint64_t taken = 0;
  for (auto file = level0.files.rbegin(); file != level0.files.rend(); ++file) {
    taken += file->size;
    if (taken > bytes && !names.empty()) break;
    names.push_back(file->relative_filename);
  }
  return names;
}

}  // namespace

CompactionFitter::CompactionFitter(rocksdb::DB* db, const Handles& handles,
                                   std::function<uint64_t()> free_bytes)
    : db_(db), handles_(handles), free_bytes_(std::move(free_bytes)) {
  for (size_t i = 0; i < kCfCount; ++i)
    families_[i].disabled = db_->GetOptions(handles_[i]).disable_auto_compactions;
}

absl::Status CompactionFitter::Configure(const RocksOptions& options) {
  for (size_t i = 0; i < kCfCount; ++i) {
    {
      const MutexLock lock(&mutex_);
      families_[i].disabled_by_user = options.cf[i].disable_auto_compactions;
      families_[i].level_base_bytes = options.cf[i].level_base_bytes;
    }
    RETURN_IF_ERROR(PauseOrResume(i).status());
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> CompactionFitter::Step(bool may_compact) {
  absl::Status status;  // One family's failure must not stop the others.
  bool compacted = false;
  for (size_t i = 0; i < kCfCount; ++i) {
    const absl::StatusOr<bool> due = PauseOrResume(i);
    status.Update(due.status());
    if (!due.value_or(false) || !may_compact) continue;
    const absl::StatusOr<bool> piece = CompactPiece(handles_[i]);
    status.Update(piece.status());
    compacted |= piece.value_or(false);
  }
  RETURN_IF_ERROR(status);
  return compacted;
}

absl::StatusOr<bool> CompactionFitter::PauseOrResume(size_t family) {
  const MutexLock lock(&mutex_);
  Family& state = families_[family];
  const uint64_t free = FreeBytes();
  const bool oversized = Level0CompactionBytes(db_, handles_[family]) > free / 2;
  const bool nearly_full = oversized || free / 4 < state.level_base_bytes;
  const bool waits =
      state.disabled_by_user || (nearly_full && PinnedBytes(db_, handles_[family]) > free);
  const bool disable = oversized || waits;
  if (std::exchange(state.disabled, std::nullopt) != disable) {
    const rocksdb::Status s = db_->SetOptions(
        handles_[family], {{"disable_auto_compactions", disable ? "true" : "false"}});
    RETURN_IF_ERROR(FromRocks(s, "change options"));
  }
  state.disabled = disable;
  return oversized && !waits;
}

// First shrinks the base level to half of the budget, then fills the rest from level 0.
absl::StatusOr<bool> CompactionFitter::CompactPiece(rocksdb::ColumnFamilyHandle* family) {
  const rocksdb::Options options = db_->GetOptions(family);
  // Small even if there is room, since a store that stops has to wait for the piece.
  const uint64_t budget = std::min(FreeBytes() / 2, 2 * options.max_bytes_for_level_base);
  rocksdb::ColumnFamilyMetaData files;
  db_->GetColumnFamilyMetaData(family, &files);
  if (files.levels[0].files.empty()) return false;
  const rocksdb::LevelMetaData& base = files.levels.at(BaseLevel(db_, family));
  const bool shrinks_base = base.size > budget / 2 && &base != &files.levels.back();
  const int output_level = base.level + (shrinks_base ? 1 : 0);
  const std::vector<std::string> input =
      shrinks_base ? std::vector{CheapestFile(base, files.levels[output_level])}
                   : OldestFiles(files.levels[0], budget - std::min(budget, base.size));
  rocksdb::CompactionOptions compact;
  compact.output_file_size_limit = options.target_file_size_base;
  compact.max_subcompactions = 1;  // See LastBlobFileRead.
  ErrorListener::RetryOnThisThread(true);
  // RocksDB adds the files that overlap these.
  const rocksdb::Status s = db_->CompactFiles(compact, family, input, output_level);
  ErrorListener::RetryOnThisThread(false);
  if (s.IsAborted()) return false;
  RETURN_IF_ERROR(FromRocks(s, "compact"));
  return true;
}

}  // namespace tikv::engine
