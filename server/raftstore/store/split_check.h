// Measures a region and finds the keys at which to split it.  Reads the engine: not for a shard.
#pragma once

#include <string>
#include <string_view>

#include "server/raftstore/config.h"
#include "server/raftstore/shard/shard_output.h"

namespace tikv::engine {
class KvEngine;
}

namespace tikv::server {

// Estimates the region's size.  Only if that is too large, or the task is forced, are its column
// families scanned; the result then has the true size, and split keys for pieces of equal size.
// With `split_on_table`, a region that spans several tables is first split between them; the next
// check of each part looks at its size.
SplitCheckResult RunSplitCheck(const engine::KvEngine& engine, const RaftStoreConfig& config,
                               const SplitCheckTask& task);

// Where a region may be cut so that `data_key` begins a part: without the timestamp that follows
// the encoded keys of transactions, so that all versions of a key stay together.
std::string SplitBoundary(std::string_view data_key);

}  // namespace tikv::server
