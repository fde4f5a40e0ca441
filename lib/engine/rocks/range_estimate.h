// How much a range holds.  Included by this folder only.
#pragma once

#include <rocksdb/db.h>

#include <string_view>

#include "lib/engine/engine.h"

namespace tikv::engine {

// See KvEngine::Estimate.  REQUIRES: begin < end.
absl::StatusOr<RangeEstimate> EstimateRange(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* cf,
                                            std::string_view begin, std::string_view end);
// The part of that which is in table files.
absl::StatusOr<RangeEstimate> EstimateTables(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* cf,
                                             std::string_view begin, std::string_view end);

}  // namespace tikv::engine
