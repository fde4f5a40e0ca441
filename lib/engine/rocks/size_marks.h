// How a table file's uncompressed bytes are spread over its keys.  Included by this folder only.
//
// The entries are cut into runs of about equal size: up to 128, and more once they reach 4 MiB.
// The property "tikv.sizes" has these fields for each run; older releases neither write nor read
// it:
//   varint   length of the run's last key, then the key
//   varint   bytes of keys and values, and number of values, from the start of the file
// The first entry is a run of its own, and the last run is left out.
#pragma once

#include <rocksdb/table_properties.h>

#include <string_view>

#include "lib/engine/engine.h"

namespace tikv::engine {

rocksdb::TablePropertiesCollector* NewSizeMarker();

// Of the whole file.
RangeEstimate ContentsOf(const rocksdb::TableProperties& table);

// What a file holds in a range, at least and at most.
struct SizeBounds {
  RangeEstimate least, most;
};
SizeBounds BoundsOf(const rocksdb::TableProperties& table, std::string_view begin,
                    std::string_view end);

}  // namespace tikv::engine
