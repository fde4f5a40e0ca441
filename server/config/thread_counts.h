// How many threads of each kind a store runs unless its configuration says otherwise.
#pragma once

#include <algorithm>
#include <cstdint>

namespace tikv::server {

// The initial values are those for two cores, and the least that ThreadCountsFor gives.
struct ThreadCounts {
  uint64_t event_loops = 2;    // server.grpc-concurrency
  uint64_t read_pool = 2;      // readpool.unified.max-thread-count
  uint64_t raft_shards = 1;    // raftstore.store-pool-size
  uint64_t apply_workers = 1;  // raftstore.apply-pool-size
  uint64_t rocksdb_jobs = 3;   // rocksdb.max-background-jobs
  uint64_t background = 2;     // server.background-thread-count
  uint64_t importers = 4;      // import.num-threads

  bool operator==(const ThreadCounts&) const = default;
};

// `cores` is the CPU quota, which may be a fraction.  The counts add up to more than that, because
// a load rarely keeps all kinds busy at once and most of them also wait for the disk.
constexpr ThreadCounts ThreadCountsFor(double cores) {
  const auto share = [cores](double per_core, uint64_t least, uint64_t most) {
    return std::clamp(static_cast<uint64_t>(std::clamp(cores * per_core, 0.0, 1e6)), least, most);
  };
  constexpr ThreadCounts kLeast;
  // Rounded to the nearest: the second shard comes with the sixth core.
  const uint64_t quarter = std::clamp<uint64_t>((share(1, 0, 1024) + 2) / 4, 1, 16);
  return {.event_loops = share(0.5, kLeast.event_loops, 16),
          .read_pool = share(0.8, kLeast.read_pool, 64),
          .raft_shards = quarter,
          .apply_workers = quarter,
          .rocksdb_jobs = share(0.5, kLeast.rocksdb_jobs, 16),
          .background = share(0.25, kLeast.background, 4),
          .importers = share(0.5, kLeast.importers, 8)};
}

}  // namespace tikv::server
