#include "lib/engine/rocks/damaged_files.h"

#include <rocksdb/convenience.h>
#include <rocksdb/env.h>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/engine/rocks/blob_file.h"
#include "lib/engine/rocks/damaged_blobs.h"
#include "lib/engine/rocks/lost_tables.h"
#include "lib/engine/rocks/status.h"

namespace tikv::engine {
namespace {

// An error may be a fault of memory that does not recur.  But a file that keeps failing although
// its checksums match, such as one that belongs to another database, counts as damaged throughout.
constexpr int kMaxUnconfirmed = 3;

}  // namespace

absl::Status DamagedFiles::LoadMarks() {
  const std::set<std::string> blob_files = LiveBlobFiles();
  std::vector<std::string> names;
  RETURN_IF_ERROR(FromRocks(db_->GetEnv()->GetChildren(db_->GetName(), &names), "list files"));
  for (const std::string& name : names) {
    if (!name.ends_with(kDamageMarkSuffix)) continue;
    suspects_->Add(name.substr(0, name.rfind('.')), "found before the restart");
  }
  // RocksDB looks only for table files when it opens.
  const std::set<std::string> present(names.begin(), names.end());
  for (const std::string& name : blob_files) {
    if (!present.contains(name)) suspects_->Add(name, PathOf(name) + " is missing");
  }
  if (suspected()) LiftWriteStops();
  return absl::OkStatus();
}

std::vector<DamagedFile> DamagedFiles::Survey() {
  const auto suspects = suspects_->List();
  const auto live = LiveFiles();
  std::erase_if(unconfirmed_, [&](const auto& entry) { return !live.contains(entry.first); });
  for (const auto& [name, error] : suspects) {
    if (name.ends_with(kBlobSuffix)) {
      VerifyBlobs(name, error);
    } else if (!live.contains(name)) {
      Forget(name);
    } else if (!verified_.contains(name)) {
      Verify(live.at(name), error);
    }
  }
  CHECK_LE(verified_.size(), suspects.size());
  verified_.empty() ? RestoreWriteStops() : LiftWriteStops();
  std::vector<DamagedFile> files;
  files.reserve(verified_.size());
  for (const auto& [name, verified] : verified_) files.push_back(verified.file);
  return files;
}

void DamagedFiles::SetOnlyCopy(const std::string& name, bool only_copy) {
  using enum SuspectFiles::Response;
  const auto found = verified_.find(name);
  if (found == verified_.end() || !found->second.file.discardable) return;
  suspects_->SetResponse(name, only_copy ? kFailRead : kRetryElsewhere);
}

absl::StatusOr<bool> DamagedFiles::Discard(const DamagedFile& file) {
  CHECK(file.discardable && verified_.contains(file.name)) << file.name;
  Verified& verified = verified_.at(file.name);
  CHECK(file.range.start == verified.file.range.start && file.range.end == verified.file.range.end);
  // They would miss keys, or see older values, without an error.
  if (!verified.readers) verified.readers = snapshots_->Issued();
  if (!snapshots_->AreBackUpTo(*verified.readers)) return false;

  if (!file.name.ends_with(kBlobSuffix)) {  // A damaged blob is harmless once no key refers to it.
    ASSIGN_OR_RETURN(const bool gone, verified.blankable ? Blank(file) : Drop(file));
    if (!gone) return false;
  }
  Forget(file.name);
  db_->GetEnv()->DeleteFile(PathOf(file.name) + kLostSuffix).PermitUncheckedError();
  // Among the lost entries may be tombstones and newer values, which hid others.
  RETURN_IF_ERROR(engine_->DeleteFilesInRange(file.cf, file.range.start, file.range.end));
  // Moves the rest of a table file off that part of the disk.  Another damaged file may prevent it.
  compactor_->Compact(file.cf, file.range).IgnoreError();
  // That passes over a file with no entry left.
  if (const auto live = LiveFiles(); live.contains(file.name))
    compactor_->Rewrite(file.cf, live.at(file.name)).IgnoreError();
  return true;
}

std::map<std::string, rocksdb::LiveFileMetaData> DamagedFiles::LiveFiles() const {
  std::vector<rocksdb::LiveFileMetaData> files;
  db_->GetLiveFilesMetaData(&files);
  std::map<std::string, rocksdb::LiveFileMetaData> by_name;
  for (const rocksdb::LiveFileMetaData& file : files) by_name.emplace(file.relative_filename, file);
  return by_name;
}

std::set<std::string> DamagedFiles::LiveBlobFiles() const {
  rocksdb::ColumnFamilyMetaData files;
  db_->GetColumnFamilyMetaData(&files);
  std::set<std::string> names;
  for (const auto& file : files.blob_files) names.insert(BlobFileName(file.blob_file_number));
  return names;
}

void DamagedFiles::Verify(const rocksdb::LiveFileMetaData& live, const std::string& error) {
  const std::string& name = live.relative_filename;
  const KeyRange whole{live.smallestkey, live.largestkey + '\0'};
  const auto found = FindDamagedBlocks(db_->GetEnv(), PathOf(name), whole).value_or(std::nullopt);
  if (!found && ++unconfirmed_[name] <= kMaxUnconfirmed) return Forget(name);
  const BlockDamage damage = found.value_or(BlockDamage{.range = whole});

  const std::optional<Cf> cf = CfByName(live.column_family_name);
  CHECK(cf.has_value()) << "checked at open";
  const bool discardable = *cf != Cf::kRaft && (damage.blankable || live.level > 0);
  if (*cf == Cf::kRaft) suspects_->SetResponse(name, SuspectFiles::Response::kStopWrites);
  verified_[name] = {.file = {name, *cf, damage.range, error, discardable},
                     .whole = whole,
                     .blankable = damage.blankable};
  Mark(name);
}

void DamagedFiles::VerifyBlobs(const std::string& name, const std::string& error) {
  if (db_->GetEnv()->FileExists(PathOf(name)).IsNotFound() && !LiveBlobFiles().contains(name))
    return Forget(name);
  if (verified_.contains(name)) return;
  const auto lost = FindDamagedBlobs(db_, BlobFileNumber(name)).value_or(std::nullopt);
  if (!lost) return Forget(name);
  verified_[name] = {.file = {name, kBlobFamily, *lost, error, /*discardable=*/true}};
  Mark(name);
}

// Without the mark, a restarted engine finds the damage when it next reads there.
void DamagedFiles::Mark(const std::string& name) {
  rocksdb::WriteStringToFile(db_->GetEnv(), "", PathOf(name).append(kDamageMarkSuffix))
      .PermitUncheckedError();
}

absl::StatusOr<bool> DamagedFiles::Blank(const DamagedFile& file) {
  // Whatever comes of it, the next Survey has to look at the file anew.
  const auto verified = verified_.extract(file.name);
  return BlankDamagedBlocks(db_->GetEnv(), PathOf(file.name), verified.mapped().whole, file.range);
}

absl::StatusOr<bool> DamagedFiles::Drop(const DamagedFile& file) {
  const rocksdb::Slice begin(file.range.start), end(file.range.end);
  RETURN_IF_ERROR(FromRocks(rocksdb::DeleteFilesInRange(db_, handles_[static_cast<size_t>(file.cf)],
                                                        &begin, &end, /*include_end=*/false),
                            "drop " + file.name));
  return !LiveFiles().contains(file.name);
}

void DamagedFiles::Forget(const std::string& name) {
  verified_.erase(name);
  suspects_->Remove(name);
  db_->GetEnv()->DeleteFile(PathOf(name).append(kDamageMarkSuffix)).PermitUncheckedError();
}

// Compactions that need a damaged file fail, so level 0 grows.  If RocksDB then stopped writes, no
// replica could be removed, and the file would stay for good.  WritePressure still rejects clients.
void DamagedFiles::LiftWriteStops() {
  constexpr int kNever = 1 << 20;
  constexpr char kFiles[] = "level0_stop_writes_trigger";
  constexpr char kBytes[] = "hard_pending_compaction_bytes_limit";
  for (const Cf cf : kDataCfs) {
    rocksdb::ColumnFamilyHandle* family = handles_[static_cast<size_t>(cf)];
    const rocksdb::Options now = db_->GetOptions(family);
    if (now.level0_stop_writes_trigger == kNever) continue;
    lifted_[cf][kFiles] =
        std::to_string(now.level0_stop_writes_trigger);  // It can be reconfigured.
    lifted_[cf].emplace(kBytes, std::to_string(now.hard_pending_compaction_bytes_limit));
    db_->SetOptions(family, {{kFiles, std::to_string(kNever)}, {kBytes, "0"}})
        .PermitUncheckedError();
  }
}

void DamagedFiles::RestoreWriteStops() {
  for (const auto& [cf, options] : lifted_) {
    db_->SetOptions(handles_[static_cast<size_t>(cf)], options).PermitUncheckedError();
  }
  lifted_.clear();
}

}  // namespace tikv::engine
