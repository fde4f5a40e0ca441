#include "lib/engine/rocks/stale_blobs.h"

#include "lib/base/status.h"

namespace tikv::engine {

absl::StatusOr<std::optional<KeyRange>> StaleBlobs::Step(uint64_t now) {
  if (!ListTables()) return std::nullopt;
  const Table* expired = FindExpired(now);
  const Table* table = expired != nullptr ? expired : FindOverwriting();
  if (table == nullptr) return std::nullopt;
  RETURN_IF_ERROR(compactor_->Compact(kBlobFamily, table->range, {.filter = table == expired}));
  return table->range;
}

bool StaleBlobs::ListTables() {
  rocksdb::ColumnFamilyMetaData files;
  db_->GetColumnFamilyMetaData(&files);
  int reads_left = 256;  // A step cannot be interrupted, so the other new tables wait for the next.
  std::map<uint64_t, Table> known = std::exchange(tables_, {});
  for (const rocksdb::LevelMetaData& level : files.levels) {
    for (const rocksdb::SstFileMetaData& file : level.files) {
      if (file.oldest_blob_file_number == 0) continue;
      const auto found = known.find(file.file_number);
      if (found == known.end() && reads_left-- <= 0) continue;
      Table& table = tables_[file.file_number];
      table = found != known.end() ? std::move(found->second) : Describe(file);
      table.in_last_level = &level == &files.levels.back();
    }
  }
  return reads_left >= 0;
}

StaleBlobs::Table StaleBlobs::Describe(const rocksdb::SstFileMetaData& file) const {
  const auto properties =
      ReadTableProperties(db_->GetEnv(), file.directory + "/" + file.relative_filename);
  if (!properties.ok() || *properties == nullptr) return {};  // Damaged or gone.
  const std::vector<BlobSample> samples = BlobSamplesOf(**properties);
  return {.range = {file.smallestkey, file.largestkey + '\0'},
          .blob_bytes = StoredBytes(samples),
          .expires_at = WhenBlobsExpire(*reader_, filter_->Get().get(), samples, 0.25)};
}

uint64_t WhenBlobsExpire(const Reader& reader, const CompactionFilterFactory* filter,
                         std::span<const BlobSample> samples, double share) {
  constexpr uint64_t kReads = 32;
  if (filter == nullptr) return UINT64_MAX;
  std::map<uint64_t, uint64_t> bytes_by_time;
  for (const BlobSample& sample : Condense(samples, kReads)) {
    PinnedValue value;
    if (!filter->MayExpire(sample.key) ||
        !reader.Get(kBlobFamily, sample.key, &value, {.fill_cache = false}).value_or(false)) {
      continue;
    }
    const uint64_t time = filter->ExpiresAt(sample.key, value.view());
    if (time != 0) bytes_by_time[time] += sample.bytes;
  }
  const auto enough = static_cast<uint64_t>(share * static_cast<double>(StoredBytes(samples)));
  uint64_t expired = 0;
  for (const auto& [time, bytes] : bytes_by_time) {
    if ((expired += bytes) >= enough) return time;
  }
  return UINT64_MAX;
}

// The compaction reads the range's blobs in all levels, which a thin file is not worth.
const StaleBlobs::Table* StaleBlobs::FindExpired(uint64_t now) const {
  for (const auto& [number, table] : tables_) {
    if (table.expires_at > now) continue;
    const uint64_t budget = 10 * table.blob_bytes, table_bytes = TableBytes(table.range);
    if (table_bytes > budget) continue;
    const BlobsInRange blobs(db_, db_->DefaultColumnFamily(), table.range.start, table.range.end);
    if (table_bytes + blobs.stored_bytes() <= budget) return &table;
  }
  return nullptr;
}

// Nothing may be overwritten at all, so the compaction has to be cheap.
const StaleBlobs::Table* StaleBlobs::FindOverwriting() const {
  uint64_t upper = 0, last = 0;
  for (const auto& [number, table] : tables_)
    (table.in_last_level ? last : upper) += table.blob_bytes;
  if (4 * upper <= last) return nullptr;
  for (const auto& [number, table] : tables_) {
    if (!table.in_last_level && TableBytes(table.range) < table.blob_bytes) return &table;
  }
  return nullptr;
}

uint64_t StaleBlobs::TableBytes(const KeyRange& range) const {
  const rocksdb::Range keys(range.start, range.end);
  uint64_t bytes = 0;
  db_->GetApproximateSizes(&keys, 1, &bytes).PermitUncheckedError();
  return bytes;
}

}  // namespace tikv::engine
