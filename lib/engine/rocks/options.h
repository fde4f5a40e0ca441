// Our options as RocksDB's.  Included by this folder's sources only.
#pragma once

#include <rocksdb/options.h>

#include <cstdint>
#include <string>
#include <unordered_map>

#include "lib/engine/rocks/rocks_engine.h"

namespace tikv::engine {

std::shared_ptr<rocksdb::Cache> NewBlockCache(const RocksOptions& options);
rocksdb::DBOptions ToDbOptions(const RocksOptions& options);
rocksdb::ColumnFamilyOptions ToCfOptions(Cf cf, const RocksCfOptions& options,
                                         const std::shared_ptr<rocksdb::Cache>& block_cache,
                                         PrefixSize prefix = nullptr);

// What may change while the database is open, by RocksDB's names.
using OptionChanges = std::unordered_map<std::string, std::string>;
OptionChanges ChangeableDbOptions(const RocksOptions& options);
OptionChanges ChangeableCfOptions(const RocksCfOptions& options);
OptionChanges ChangeableBlobOptions(const RocksBlobOptions& options);
// See RocksKvEngine::WritePressure; of one family with so many files in level 0 and bytes to
// compact.
double PressureOf(const RocksCfOptions& options, uint64_t files, uint64_t pending_bytes);
// For the rate limiter.
int64_t CompactionRate(const RocksOptions& options);

}  // namespace tikv::engine
