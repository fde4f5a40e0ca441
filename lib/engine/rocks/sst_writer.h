// SstWriter on RocksDB.  Included by this folder only.
#pragma once

#include <rocksdb/db.h>

#include "lib/engine/rocks/portable_table.h"

namespace tikv::engine {

absl::StatusOr<std::unique_ptr<SstWriter>> NewFileSstWriter(const rocksdb::Options& options,
                                                            rocksdb::ColumnFamilyHandle* cf,
                                                            const std::string& path);
// Without `cf`, any column family can ingest the table.
std::unique_ptr<SstWriter> NewStreamSstWriter(rocksdb::Options options,
                                              rocksdb::ColumnFamilyHandle* cf, ByteSink sink);

}  // namespace tikv::engine
