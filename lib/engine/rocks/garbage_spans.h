// Where a table file holds tombstones or values that will expire.  Included by this folder only.
//
// The spans are stored in the file's property "tikv.garbage", which files of format version 1 may
// lack and older releases ignore.  For each span:
//   1 byte   kind
//   varint   length of `begin`, then `begin`; the same for `end`
//   varint   entries, bytes, expires_at
// Sparse values have no span.  "tikv.expiry" is a varint with the earliest expiry of all values.
#pragma once

#include <rocksdb/table_properties.h>

#include <cstdint>
#include <vector>

#include "lib/engine/rocks/hooks.h"

namespace tikv::engine {

// Entries of one kind that lie close together in one file.  Other files may hold any number of live
// keys between them.
struct GarbageSpan {
  enum class Kind : uint8_t { kTombstones = 1, kRangeTombstones = 2, kExpiringValues = 3 };

  Kind kind = Kind::kTombstones;
  KeyRange range;
  uint64_t entries = 0;
  uint64_t bytes = 0;       // Of their keys and values.
  uint64_t expires_at = 0;  // Unix seconds; a quarter of the bytes has expired.  0 for tombstones.
};

// Each file records the names of the collectors that have seen it.
inline constexpr char kSpanCollectorFactory[] = "tikv.SpanCollectorFactory";

// Records the spans of every file that RocksDB writes.  `filter` tells when values expire.
rocksdb::TablePropertiesCollector* NewSpanCollector(const FilterSwitch& filter);

// Ordered by their first key.  Empty if the file has none, or the property cannot be parsed.
std::vector<GarbageSpan> GarbageSpansOf(const rocksdb::TableProperties& properties);
// No value in the file itself expires before this time, in Unix seconds.
uint64_t EarliestExpiryOf(const rocksdb::TableProperties& properties);

}  // namespace tikv::engine
