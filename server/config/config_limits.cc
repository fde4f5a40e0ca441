// The values that a store works with where they differ from those that it was given: what follows
// from other keys, and what is lowered to fit the machine.
#include <algorithm>
#include <bit>

#include "lib/base/status.h"
#include "server/config/config.h"
#include "server/config/thread_counts.h"

namespace tikv::server {
namespace {

constexpr uint64_t kKeysPerMiB = 10'000;

void DeriveRegionLimits(CoprocessorConfig* c) {
  const uint64_t size = c->region_split_size.bytes;
  if (c->region_max_size.bytes == 0) {
    c->region_max_size.bytes = std::min<uint64_t>(size + size / 2, INT64_MAX);
  }
  if (c->region_split_keys == 0) {
    auto keys = static_cast<uint64_t>(static_cast<double>(size) / (1 << 20) * kKeysPerMiB);
    if (c->region_max_keys != 0) keys = std::min(keys, c->region_max_keys / 3 * 2);
    c->region_split_keys = std::max<uint64_t>(keys, 1);
  }
  if (c->region_max_keys == 0) c->region_max_keys = c->region_split_keys + c->region_split_keys / 2;
}

// A lease that outlasted an election would let an old leader serve stale reads.  The twentieth of a
// tick is for clocks that run at different speeds.
Duration SafeLease(const RaftstoreSection& c) {
  const Duration election = c.raft_base_tick_interval * (c.raft_election_timeout_ticks - 1);
  if (c.raft_store_max_leader_lease <= election) return c.raft_store_max_leader_lease;
  return election - c.raft_base_tick_interval / 20;
}

bool AsksForSlowCompression(const RocksCfConfig* cf) {
  const auto slow = [](const std::string& given) {
    const std::string name = CompressionName(given, "no");
    return name == "zlib" || name == "bz2";
  };
  return slow(cf->bottommost_level_compression) ||
         std::ranges::any_of(cf->compression_per_level, slow);
}

Size DefaultMemtableSize(const MachineLimits& machine) {
  return {std::clamp(std::bit_floor(machine.memory_bytes / 200),
                     RocksCfConfig().write_buffer_size.bytes, Size::MiB(256).bytes)};
}

// An open table file takes about 10 KB, and a third of the descriptors is within its share.
int32_t DefaultOpenFiles(const MachineLimits& machine) {
  const uint64_t affordable = std::min(machine.memory_bytes >> 19, machine.open_files / 3);
  return static_cast<int32_t>(
      std::clamp<uint64_t>(affordable, RocksConfig().max_open_files, 65'536));
}

}  // namespace

uint64_t BlockCacheBytes(Size capacity, uint64_t memory) {
  return capacity.bytes != 0 ? std::min(capacity.bytes, MaxBlockCacheBytes(memory)) : memory / 4;
}

void NodeConfig::SetMachine(const MachineLimits& limits) {
  machine = limits;
  const ThreadCounts threads = ThreadCountsFor(limits.cores);
  server.grpc_concurrency = threads.event_loops;
  server.background_thread_count = threads.background;
  readpool.unified.max_thread_count = threads.read_pool;
  raftstore.store_pool_size = threads.raft_shards;
  raftstore.apply_pool_size = threads.apply_workers;
  raftstore.snap_generator_pool_size = threads.apply_workers;
  rocksdb.max_background_jobs = static_cast<uint32_t>(threads.rocksdb_jobs);
  rocksdb.max_open_files = DefaultOpenFiles(limits);
  for (RocksCfConfig* cf :
       std::initializer_list<RocksCfConfig*>{&rocksdb.defaultcf, &rocksdb.writecf}) {
    cf->write_buffer_size = DefaultMemtableSize(limits);
    cf->max_bytes_for_level_base.bytes =
        std::max(RocksCfConfig().max_bytes_for_level_base.bytes, 4 * cf->write_buffer_size.bytes);
  }
  importer.num_threads = threads.importers;
  backup.num_threads = static_cast<uint64_t>(std::clamp(limits.cores / 2 + 1, 1.0, 8.0));
}

NodeConfig NodeConfig::Effective() const {
  NodeConfig out = *this;
  DeriveRegionLimits(&out.coprocessor);
  out.memory_usage_limit.bytes = memory_limit();
  out.storage.block_cache.capacity.bytes =
      BlockCacheBytes(storage.block_cache.capacity, memory_limit());
  out.storage.engine = StorageConfig().engine;
  out.gc.enable_compaction_filter = false;
  out.raftstore.raft_store_max_leader_lease = SafeLease(raftstore);
  return out;
}

uint64_t NodeConfig::memory_limit() const {
  const uint64_t wanted = memory_usage_limit.bytes;
  return wanted == 0 ? machine.memory_bytes / 4 * 3 : std::min(wanted, machine.memory_bytes);
}

OpenFileShares NodeConfig::open_file_shares() const {
  constexpr uint64_t kMostTableFiles = 1 << 20;
  // For segments of the Raft log, snapshots, files being written and connections to others.
  const uint64_t reserve = std::clamp<uint64_t>(machine.open_files / 4, 128, 1024);
  const uint64_t rest = std::max(machine.open_files, kMinOpenFiles) - reserve;
  const uint64_t wanted =
      rocksdb.max_open_files < 0 ? kMostTableFiles : static_cast<uint64_t>(rocksdb.max_open_files);
  return {.table_files = std::min(wanted, rest / 2),
          .grpc_connections = rest / 3,
          .status_connections = rest / 8};
}

std::vector<std::string> NodeConfig::Adjustments() const {
  std::vector<std::string> out;
  const auto lowered = [&](std::string_view key, auto given, auto used, std::string_view why) {
    out.push_back(fmt::format("{} = {} is lowered to {}: {}", key, given, used, why));
  };
  const auto check_size = [&](std::string_view key, Size given, uint64_t most,
                              std::string_view why) {
    // Percentages round differently from the limits.
    if (given.bytes <= most + Size::MiB(1).bytes) return;
    lowered(key, FormatSize(given), FormatSize(Size{most}), why);
  };
  if (const uint64_t most = open_file_shares().grpc_connections; server.max_connections > most) {
    lowered("server.max-connections", server.max_connections, most,
            "the limit on open files allows no more");
  }
  check_size("memory-usage-limit", memory_usage_limit, machine.memory_bytes,
             "that is all the memory of the machine or container");
  check_size("storage.block-cache.capacity", storage.block_cache.capacity,
             MaxBlockCacheBytes(memory_limit()), "the maximum is 60% of memory-usage-limit");
  for (const auto& [name, cf] :
       {std::pair<const char*, const RocksCfConfig*>("default", &rocksdb.defaultcf),
        {"lock", &rocksdb.lockcf},
        {"write", &rocksdb.writecf},
        {"raft", &rocksdb.raftcf}}) {
    // The default shrinks with the memory as a matter of course.
    if (cf->write_buffer_size <= RocksCfConfig().write_buffer_size ||
        cf->write_buffer_size == DefaultMemtableSize(machine))
      continue;
    check_size(fmt::format("rocksdb.{}cf.write-buffer-size", name), cf->write_buffer_size,
               MaxMemtableBytes(memory_limit()), "the maximum is 1/32 of memory-usage-limit");
  }
  if (const uint64_t files = open_file_shares().table_files;
      static_cast<int64_t>(files) < rocksdb.max_open_files) {
    lowered("rocksdb.max-open-files", rocksdb.max_open_files, files,
            fmt::format("the process may open only {} files (ulimit -Hn)", machine.open_files));
  }
  if (const Duration lease = SafeLease(raftstore); lease != raftstore.raft_store_max_leader_lease) {
    lowered("raftstore.raft-store-max-leader-lease",
            config::FormatDuration(raftstore.raft_store_max_leader_lease),
            config::FormatDuration(lease),
            "the lease must expire before an election can start; raise "
            "raftstore.raft-base-tick-interval to allow a longer one");
  }
  if (const std::string& name = rocksdb.defaultcf.titan.blob_file_compression;
      name == "zlib" || name == "bz2") {
    out.push_back(fmt::format(
        "rocksdb.defaultcf.titan.blob-file-compression = {} is replaced by zstd", name));
  }
  if (rocksdb.max_background_jobs < 3) {
    out.push_back(
        "rocksdb.max-background-jobs is raised to 3, so that a long compaction cannot stop writes");
  }
  if (std::ranges::any_of(std::array<const RocksCfConfig*, 4>{&rocksdb.defaultcf, &rocksdb.lockcf,
                                                              &rocksdb.writecf, &rocksdb.raftcf},
                          AsksForSlowCompression)) {
    out.push_back("zlib and bzip2 are replaced by zstd in table files");
  }
  if (!security.ca_path.empty() && security.cert_path.empty()) {
    out.push_back(
        "security.ca-path does not protect this store's ports without security.cert-path");
  }
  return out;
}

}  // namespace tikv::server
