#include "lib/engine/rocks/damaged_blobs.h"

#include <absl/cleanup/cleanup.h>
#include <rocksdb/sst_file_reader.h>

#include "lib/base/status.h"
#include "lib/engine/rocks/blob_file.h"
#include "lib/engine/rocks/env.h"
#include "lib/engine/rocks/iterator.h"
#include "lib/engine/rocks/status.h"

namespace tikv::engine {
namespace {

// A damaged record cannot tell its key, and may be garbage anyway.  Only the table files know.
class LostKeySearch {
 public:
  LostKeySearch(BlobFile file, uint64_t number)
      : file_(std::move(file)), number_(number), compression_(file_.Compression()) {
    if (compression_) NarrowBounds();
  }

  absl::Status Visit(rocksdb::Env* env, const rocksdb::SstFileMetaData& table) {
    if (table.oldest_blob_file_number == 0 || table.oldest_blob_file_number > number_ ||
        table.largestkey < first_ || IsPast(table.smallestkey)) {
      return absl::OkStatus();
    }
    const std::string path = table.directory + "/" + table.relative_filename;
    rocksdb::SstFileReader reader(OptionsWith(env));
    RETURN_IF_ERROR(FromRocks(reader.Open(path), "read " + path));
    const std::unique_ptr<rocksdb::Iterator> it = reader.NewTableIterator();
    for (it->Seek(BlobIndex::SeekKey(first_)); it->Valid(); it->Next()) {
      const std::string_view key = UserKeyOf(ToView(it->key()));
      if (IsPast(key)) break;
      if (it->key()[key.size()] == BlobIndex::kEntryType && IsLost(key, ToView(it->value())))
        Add(key);
    }
    return FromRocks(it->status(), "read " + path);
  }

  const std::optional<KeyRange>& lost() const { return lost_; }

 private:
  // To the intact records around the damaged ones.  If there are none, the header's compression
  // type may be wrong, so the bounds include all keys of the file.
  void NarrowBounds() {
    bool damaged = false;
    for (uint64_t at = BlobFile::kHeaderBytes; at < file_.size() - BlobFile::kFooterBytes;) {
      if (const std::optional<BlobFile::Record> record = file_.RecordAt(at)) {
        if (at == BlobFile::kHeaderBytes) first_ = record->key;
        if (!damaged || !last_) last_ = record->key;
        at = record->end;
      } else {
        if (!std::exchange(damaged, true)) first_ = last_.value_or("");
        last_.reset();
        at = file_.FindRecord(at + 1);
      }
    }
  }

  bool IsPast(std::string_view key) const { return last_ && key > *last_; }

  bool IsLost(std::string_view key, std::string_view encoded_index) const {
    const std::optional<BlobIndex> index = BlobIndex::Decode(&encoded_index);
    if (!index || index->file != number_) return false;
    if (compression_ != index->compression) return true;
    const auto record = file_.RecordAt(index->offset - key.size() - BlobFile::kRecordHeaderBytes);
    return !record || record->key != key;
  }

  void Add(std::string_view key) {
    if (!lost_) lost_ = KeyRange{std::string(key), ""};
    if (key < lost_->start) lost_->start = key;
    if (key >= lost_->end) lost_->end = std::string(key) + '\0';
  }

  const BlobFile file_;
  const uint64_t number_;
  const std::optional<char> compression_;
  std::string first_;  // Lost keys lie between these two, both included.
  std::optional<std::string> last_;
  std::optional<KeyRange> lost_;
};

}  // namespace

absl::StatusOr<std::optional<KeyRange>> FindDamagedBlobs(rocksdb::DB* db, uint64_t number) {
  ASSIGN_OR_RETURN(BlobFile file, BlobFile::Open(db->GetEnv(), db->GetName(), number));
  LostKeySearch search(std::move(file), number);
  RETURN_IF_ERROR(FromRocks(db->DisableFileDeletions(), "keep files"));
  const absl::Cleanup release = [db] { db->EnableFileDeletions().PermitUncheckedError(); };
  rocksdb::ColumnFamilyMetaData files;
  db->GetColumnFamilyMetaData(&files);
  for (const rocksdb::LevelMetaData& level : files.levels) {
    for (const auto& table : level.files) RETURN_IF_ERROR(search.Visit(db->GetEnv(), table));
  }
  return search.lost();
}

}  // namespace tikv::engine
