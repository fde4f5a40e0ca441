#include "lib/engine/rocks/range_estimate.h"

#include <rocksdb/table_properties.h>

#include <algorithm>

#include "lib/base/status.h"
#include "lib/engine/rocks/blob_samples.h"
#include "lib/engine/rocks/iterator.h"
#include "lib/engine/rocks/status.h"

namespace tikv::engine {
namespace {

// RocksDB knows the range's bytes in files; the properties of the files it touches tell how many
// keys and uncompressed bytes stand behind one of them.
absl::StatusOr<RangeEstimate> EstimateFiles(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* cf,
                                            const rocksdb::Range& range) {
  rocksdb::SizeApproximationOptions size_options;
  size_options.include_memtables = false;
  size_options.include_files = true;
  uint64_t in_range = 0;
  RETURN_IF_ERROR(
      FromRocks(db->GetApproximateSizes(size_options, cf, &range, 1, &in_range), "estimate"));
  if (in_range == 0) return RangeEstimate{};
  rocksdb::TablePropertiesCollection files;
  RETURN_IF_ERROR(FromRocks(db->GetPropertiesOfTablesInRange(cf, &range, 1, &files), "estimate"));
  double file_bytes = 0, raw_bytes = 0, keys = 0;
  for (const auto& [name, p] : files) {
    file_bytes += static_cast<double>(p->data_size);
    raw_bytes += static_cast<double>(p->raw_key_size + p->raw_value_size) -
                 8.0 * static_cast<double>(p->num_entries);  // Sequence number and type.
    keys += static_cast<double>(p->num_entries - p->num_deletions);
  }
  if (file_bytes == 0) return RangeEstimate{};
  const double part = std::min(1.0, static_cast<double>(in_range) / file_bytes);
  return RangeEstimate{.bytes = static_cast<uint64_t>(raw_bytes * part),
                       .keys = static_cast<uint64_t>(keys * part)};
}

}  // namespace

absl::StatusOr<RangeEstimate> EstimateRange(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* cf,
                                            std::string_view begin, std::string_view end) {
  const rocksdb::Range range(ToSlice(begin), ToSlice(end));
  ASSIGN_OR_RETURN(RangeEstimate total, EstimateFiles(db, cf, range));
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
