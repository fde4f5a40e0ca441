// From the configuration to what engine, raft log and regions want to be told.
#pragma once

#include "lib/engine/rocks/rocks_engine.h"
#include "lib/raftlog/raft_log.h"
#include "server/config/config.h"
#include "server/raftstore/config.h"

namespace tikv::server {

// On a smaller disk, RocksOptionsOf caps the sizes of write buffers, files and the write-ahead log.
inline constexpr uint64_t kSmallDiskBytes = uint64_t{10} << 30;

// `memory`: the limit of the process (memory_limit()).  Caches, memtables and queues are as large
// as configured, but leave room for each other below it.
// `disk` is the size of the data's file system, or 0.  Below 10 GiB it bounds the sizes of flushes
// and compactions, so that they fit into the reserve.
engine::RocksOptions RocksOptionsOf(const NodeConfig& config, uint64_t memory, uint64_t disk = 0);
raftlog::Options RaftLogOptionsOf(const NodeConfig& config);
// `disk`: the size of the Raft log's disk; 0 if it is not known.
RaftStoreConfig RaftStoreConfigOf(const NodeConfig& config, uint64_t memory, uint64_t disk = 0);

}  // namespace tikv::server
