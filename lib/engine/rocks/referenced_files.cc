#include "lib/engine/rocks/referenced_files.h"

#include <rocksdb/transaction_log.h>

#include <algorithm>

namespace tikv::engine {

bool ReferencedFiles::Accepts(std::span<const LoggedChanges> logged) const {
  const uint64_t largest = limit_ / 4;
  return !logged.empty() && largest > 0 && std::ranges::all_of(logged, [&](const LoggedChanges& c) {
    return c.file_bytes <= largest;
  });
}

std::vector<Cf> ReferencedFiles::Hold(rocksdb::DB* db, std::span<const LoggedChanges> logged) {
  const MutexLock lock(&mutex_);
  const size_t before = files_.size();
  for (const LoggedChanges& changes : logged) {
    auto file = std::ranges::find(files_.rbegin(), files_.rend(), changes.file, &File::handle);
    if (file == files_.rend()) {
      files_.push_back({changes.file, changes.file_bytes});
      bytes_ += changes.file_bytes;
      file = files_.rbegin();
    }
    file->last_write = ++writes_;
    file->last_log = kUnknownLog;  // Finding out takes a system call.
  }
  if (files_.size() == before) return {};
  grew_ = true;
  NoteCurrentLog(db);
  if (bytes_ <= limit_) return {};
  const auto oldest = std::ranges::min_element(files_, {}, &File::last_write);
  std::vector<Cf> behind;
  for (const Cf cf : kAllCfs) {
    // The second condition covers a `last_log` that was noted late.
    if (sealed_[static_cast<size_t>(cf)] <= oldest->last_write || bytes_ > 2 * limit_)
      behind.push_back(cf);
  }
  return behind;
}

bool ReferencedFiles::CheckIdle(rocksdb::DB* db) {
  const MutexLock lock(&mutex_);
  NoteCurrentLog(db);
  return !std::exchange(grew_, false) && files_.size() > 1;
}

uint64_t ReferencedFiles::bytes() const {
  const MutexLock lock(&mutex_);
  return bytes_;
}

void ReferencedFiles::OnMemTableSealed(const rocksdb::MemTableInfo& memtable) {
  const std::optional<Cf> cf = CfByName(memtable.cf_name);
  const MutexLock lock(&mutex_);
  if (cf) sealed_[static_cast<size_t>(*cf)] = writes_;
}

void ReferencedFiles::OnFlushCompleted(rocksdb::DB* db, const rocksdb::FlushJobInfo& flush) {
  uint64_t first_live = 0;  // As the MANIFEST has it.
  db->GetIntProperty(rocksdb::DB::Properties::kMinLogNumberToKeep, &first_live);
  const MutexLock lock(&mutex_);
  NoteCurrentLog(db);
  std::erase_if(files_, [&](const File& file) { return file.last_log < first_live; });
  bytes_ = 0;
  for (const File& file : files_) bytes_ += file.bytes;
}

void ReferencedFiles::NoteCurrentLog(rocksdb::DB* db) {
  std::unique_ptr<rocksdb::WalFile> log;
  if (files_.empty() || !db->GetCurrentWalFile(&log).ok()) return;
  for (File& file : files_) file.last_log = std::min(file.last_log, log->LogNumber());
}

}  // namespace tikv::engine
