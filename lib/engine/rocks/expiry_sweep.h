// ExpirySweep on RocksDB.  Included by this folder only.
#pragma once

#include <rocksdb/db.h>

#include <memory>

#include "lib/engine/rocks/compactor.h"
#include "lib/engine/rocks/rocks_engine.h"

namespace tikv::engine {

// Goes through the default column family, whose `filter` may be null.  A file's properties tell
// whether it is due, and for blobs a sample does.  All must outlive the sweep.
std::unique_ptr<ExpirySweep> NewExpirySweep(const Reader* reader, rocksdb::DB* db,
                                            Compactor* compactor,
                                            const CompactionFilterFactory* filter, uint64_t now);

}  // namespace tikv::engine
