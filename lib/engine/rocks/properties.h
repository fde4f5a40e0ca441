// What RocksDB tells of its column families.
#pragma once

#include <rocksdb/db.h>

#include <array>
#include <vector>

#include "lib/engine/rocks/rocks_engine.h"

namespace tikv::engine {

// RocksDB's names for the column families, in the order of Cf.
using Handles = std::array<rocksdb::ColumnFamilyHandle*, kCfCount>;

// Adds properties as "name/family", compression of each level that holds anything, and how often
// each reason held writes up.
void AddProperties(rocksdb::DB* db, const Handles& handles, std::vector<EngineStat>* stats);

// Of the table file at `path`; null if a compaction has deleted it.
absl::StatusOr<std::shared_ptr<const rocksdb::TableProperties>> ReadTableProperties(
    rocksdb::Env* env, const std::string& path);

}  // namespace tikv::engine
