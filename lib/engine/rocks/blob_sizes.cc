#include "lib/engine/rocks/blob_sizes.h"

#include <algorithm>
#include <cmath>

#include "lib/base/bytes.h"
#include "lib/engine/rocks/env.h"
#include "lib/engine/rocks/iterator.h"

namespace tikv::engine {

size_t BlobSizes::Estimate(std::string_view key, absl::FunctionRef<size_t()> read) {
  if (!listed_) ListTables();
  listed_ = OpenTablesUpTo(key);
  const std::optional<BlobIndex> index = listed_ ? NewestIndex(key) : std::nullopt;
  if (!index) return read();
  if (index->compression == 0) return index->size;
  const auto stored = static_cast<double>(index->size);
  SizeClass& like = classes_[static_cast<int>(4 * std::log2(stored + 1))];
  if (like.seen++ < like.next_sample) return static_cast<size_t>(stored * like.plain / like.stored);
  like.next_sample = like.seen + like.seen / 16;
  const size_t plain = read();
  like.stored = like.stored / 2 + stored;
  like.plain = like.plain / 2 + static_cast<double>(plain);
  return plain;
}

void BlobSizes::ListTables() {
  ahead_.clear();
  open_.clear();
  rocksdb::ColumnFamilyMetaData files;
  db_->GetColumnFamilyMetaData(&files);
  for (const rocksdb::LevelMetaData& level : files.levels) {
    for (const rocksdb::SstFileMetaData& file : level.files) {
      if (file.oldest_blob_file_number != 0) ahead_.push_back(file);
    }
  }
  std::ranges::sort(ahead_, std::greater(), &rocksdb::SstFileMetaData::smallestkey);
}

bool BlobSizes::OpenTablesUpTo(std::string_view key) {
  for (; !ahead_.empty() && ahead_.back().smallestkey <= key; ahead_.pop_back()) {
    const rocksdb::SstFileMetaData& file = ahead_.back();
    if (file.largestkey < key) continue;
    auto reader = std::make_unique<rocksdb::SstFileReader>(OptionsWith(db_->GetEnv()));
    const rocksdb::Status opened = reader->Open(file.directory + "/" + file.relative_filename);
    if (opened.IsPathNotFound()) return false;
    if (!opened.ok()) continue;
    std::unique_ptr<rocksdb::Iterator> it = reader->NewTableIterator();
    it->Seek(BlobIndex::SeekKey(key));
    open_.push_back({std::move(reader), std::move(it)});
  }
  return true;
}

std::optional<BlobIndex> BlobSizes::NewestIndex(std::string_view key) {
  std::optional<BlobIndex> index;
  uint64_t newest = 0;
  for (const auto& [reader, it] : open_) {
    while (it->Valid() && UserKeyOf(ToView(it->key())) < key) it->Next();
    if (!it->Valid() || UserKeyOf(ToView(it->key())) != key) continue;
    const std::string_view trailer = ToView(it->key()).substr(key.size());
    if (trailer[0] != BlobIndex::kEntryType || GetLittle64(trailer) < newest) continue;
    newest = GetLittle64(trailer);
    std::string_view encoded = ToView(it->value());
    index = BlobIndex::Decode(&encoded);
  }
  open_.remove_if([](const OpenTable& table) { return !table.it->Valid(); });
  return index;
}

}  // namespace tikv::engine
