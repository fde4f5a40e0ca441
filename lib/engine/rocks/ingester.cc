#include "lib/engine/rocks/ingester.h"

#include <rocksdb/sst_file_reader.h>
#include <rocksdb/sst_file_writer.h>

#include <cstdlib>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/engine/rocks/env.h"
#include "lib/engine/rocks/iterator.h"
#include "lib/engine/rocks/status.h"

namespace tikv::engine {
namespace {

bool RequiresFlush(const rocksdb::Status& status) {
  return status.IsInvalidArgument() && status.ToString().ends_with("requires flush");
}

absl::StatusOr<uint64_t> UncompressedBytes(rocksdb::Env* env,
                                           const std::vector<std::string>& paths) {
  uint64_t bytes = 0;
  for (const std::string& path : paths) {
    rocksdb::SstFileReader reader(OptionsWith(env));
    RETURN_IF_ERROR(FromRocks(reader.Open(path), "read " + path));
    const auto properties = reader.GetTableProperties();
    bytes += properties->raw_key_size + properties->raw_value_size;
  }
  return bytes;
}

// Adds the entry that `table`, an iterator over internal keys, stands on.
rocksdb::Status AddEntry(const rocksdb::Iterator& table, rocksdb::ColumnFamilyHandle* cf,
                         rocksdb::WriteBatch* batch) {
  constexpr char kDeletion = 0, kValue = 1;
  const rocksdb::Slice key = ToSlice(UserKeyOf(ToView(table.key())));
  const char type = table.key()[key.size()];
  if (type == kValue) return batch->Put(cf, key, table.value());
  if (type == kDeletion) return batch->Delete(cf, key);
  return rocksdb::Status::InvalidArgument("the file has an entry that is no value or deletion");
}

}  // namespace

absl::Status Ingester::Ingest(rocksdb::ColumnFamilyHandle* cf,
                              const std::vector<std::string>& paths) {
  CHECK(!paths.empty());
  rocksdb::Status linked = Link(cf, paths, /*may_flush=*/false);
  if (RequiresFlush(linked)) {
    ASSIGN_OR_RETURN(const uint64_t bytes, UncompressedBytes(db_->GetEnv(), paths));
    if (bytes <= kMaxCopiedBytes) return Copy(cf, paths);
    rocksdb::FlushOptions flush;
    flush.allow_write_stall = true;  // Or it would wait for compactions, without a bound.
    RETURN_IF_ERROR(FromRocks(db_->Flush(flush, cf), "flush"));
    linked = Link(cf, paths, /*may_flush=*/true);  // Only if the range was written to meanwhile.
  }
  return suspects_->Tolerate(linked) ? Copy(cf, paths) : FromRocks(linked, "ingest");
}

bool Ingester::TryDeleteRange(rocksdb::ColumnFamilyHandle* cf, const KeyRange& range) {
  CHECK_LT(range.start, range.end);
  if (!Level0HasRoom(cf) || MemtableHasKeys(cf, range)) return false;
  const MutexLock lock(&tombstone_file_);
  const std::string path = db_->GetName() + "/tombstone.tmp";
  // What a crash left behind may be a link to a live file, which writing to it would destroy.
  db_->GetEnv()->DeleteFile(path).PermitUncheckedError();
  if (!db_->GetEnv()->FileExists(path).IsNotFound()) return false;
  rocksdb::SstFileWriter writer(rocksdb::EnvOptions(), db_->GetOptions(cf), cf);
  const bool deleted = writer.Open(path).ok() && writer.DeleteRange(range.start, range.end).ok() &&
                       writer.Finish().ok() && Link(cf, {path}, /*may_flush=*/false).ok();
  db_->GetEnv()->DeleteFile(path).PermitUncheckedError();
  return deleted;
}

rocksdb::Status Ingester::Link(rocksdb::ColumnFamilyHandle* cf,
                               const std::vector<std::string>& paths, bool may_flush) {
  rocksdb::IngestExternalFileOptions options;
  options.move_files = true;
  options.allow_blocking_flush = may_flush;
  return db_->IngestExternalFile(cf, paths, options);
}

absl::Status Ingester::Copy(rocksdb::ColumnFamilyHandle* cf,
                            const std::vector<std::string>& paths) {
  rocksdb::WriteBatch batch;
  uint64_t bytes = 0;
  for (const std::string& path : paths) {
    rocksdb::SstFileReader reader(OptionsWith(db_->GetEnv()));
    RETURN_IF_ERROR(FromRocks(reader.Open(path), "read " + path));
    const std::unique_ptr<rocksdb::Iterator> it = reader.NewTableIterator();
    for (it->SeekToFirst(); it->Valid(); it->Next()) {
      RETURN_IF_ERROR(FromRocks(AddEntry(*it, cf, &batch), "read " + path));
      bytes += it->key().size() + it->value().size();
      if (bytes <= kMaxCopiedBytes) continue;
      RETURN_IF_ERROR(FromRocks(db_->Write({}, &batch), "write"));
      batch.Clear();
      bytes = 0;
    }
    RETURN_IF_ERROR(FromRocks(it->status(), "read " + path));
  }
  RETURN_IF_ERROR(FromRocks(db_->Write({}, &batch), "write"));
  return FromRocks(db_->SyncWAL(), "sync");
}

bool Ingester::MemtableHasKeys(rocksdb::ColumnFamilyHandle* cf, const KeyRange& range) const {
  const rocksdb::Slice end(range.end);
  rocksdb::ReadOptions read;
  read.read_tier = rocksdb::kMemtableTier;
  read.total_order_seek = true;
  read.iterate_upper_bound = &end;
  const std::unique_ptr<rocksdb::Iterator> it(db_->NewIterator(read, cf));
  it->Seek(range.start);
  return it->Valid();
}

// Each tombstone may become a file there, and a store can lose thousands of regions at once.
bool Ingester::Level0HasRoom(rocksdb::ColumnFamilyHandle* cf) const {
  std::string files;
  CHECK(db_->GetProperty(cf, rocksdb::DB::Properties::kNumFilesAtLevelPrefix + "0", &files));
  return std::strtol(files.c_str(), nullptr, 10) <
         db_->GetOptions(cf).level0_slowdown_writes_trigger / 2;
}

}  // namespace tikv::engine
