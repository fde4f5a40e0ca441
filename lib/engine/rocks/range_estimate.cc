#include "lib/engine/rocks/range_estimate.h"

#include <rocksdb/table_properties.h>

#include <algorithm>

#include "lib/base/status.h"
#include "lib/engine/rocks/blob_samples.h"
#include "lib/engine/rocks/iterator.h"
#include "lib/engine/rocks/size_marks.h"
#include "lib/engine/rocks/status.h"

namespace tikv::engine {

// RocksDB knows the range's bytes in files; the properties of the files it touches tell how many
// keys and uncompressed bytes stand behind one of them.  Their size marks correct that where some
// parts compress far better than others.
absl::StatusOr<RangeEstimate> EstimateTables(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* cf,
                                             std::string_view begin, std::string_view end) {
  if (begin >= end) return RangeEstimate{};
  const rocksdb::Range range(ToSlice(begin), ToSlice(end));
  rocksdb::SizeApproximationOptions size_options;
  size_options.include_memtables = false;
  size_options.include_files = true;
  uint64_t in_range = 0;
  RETURN_IF_ERROR(
      FromRocks(db->GetApproximateSizes(size_options, cf, &range, 1, &in_range), "estimate"));
  if (in_range == 0) return RangeEstimate{};
  rocksdb::TablePropertiesCollection files;
  RETURN_IF_ERROR(FromRocks(db->GetPropertiesOfTablesInRange(cf, &range, 1, &files), "estimate"));
  uint64_t file_bytes = 0;
  RangeEstimate whole, least, most;
  const auto add = [](const RangeEstimate& part, RangeEstimate* sum) {
    sum->bytes += part.bytes;
    sum->keys += part.keys;
  };
  for (const auto& [name, table] : files) {
    file_bytes += table->data_size;
    const SizeBounds bounds = BoundsOf(*table, begin, end);
    add(ContentsOf(*table), &whole);
    add(bounds.least, &least);
    add(bounds.most, &most);
  }
  if (file_bytes == 0) return RangeEstimate{};
  const double part =
      std::min(1.0, static_cast<double>(in_range) / static_cast<double>(file_bytes));
  const auto estimate = [&](uint64_t RangeEstimate::*field) {
    return std::clamp(static_cast<uint64_t>(static_cast<double>(whole.*field) * part), least.*field,
                      most.*field);
  };
  return RangeEstimate{estimate(&RangeEstimate::bytes), estimate(&RangeEstimate::keys)};
}

absl::StatusOr<RangeEstimate> EstimateRange(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* cf,
                                            std::string_view begin, std::string_view end) {
  const rocksdb::Range range(ToSlice(begin), ToSlice(end));
  ASSIGN_OR_RETURN(RangeEstimate total, EstimateTables(db, cf, begin, end));
  const RangeEstimate blobs = BlobsInRange(db, cf, begin, end).Estimate();
  total.bytes += blobs.bytes;
  total.keys = std::max(total.keys, blobs.keys);  // The range may lie within one block of indexes.
  uint64_t keys = 0, bytes = 0;
  db->GetApproximateMemTableStats(cf, range, &keys, &bytes);
  total.keys += keys;
  total.bytes += bytes;
  return total;
}

}  // namespace tikv::engine
