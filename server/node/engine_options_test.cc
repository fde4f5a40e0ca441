#include "server/node/engine_options.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/env/posix/file_system.h"
#include "server/config/live_config.h"

namespace tikv::server {
namespace {

// The configuration of a store with this file, on a machine of 10 GiB.
absl::StatusOr<NodeConfig> ConfigFrom(std::string_view toml) {
  NodeConfig config;
  config.machine = {.memory_bytes = uint64_t{10} << 30, .open_files = 1 << 20};
  RETURN_IF_ERROR(config::LoadToml(toml, "f", /*strict=*/true, &config).status());
  RETURN_IF_ERROR(config.Validate());
  config.Complete();
  return config;
}

std::string RefusalOf(std::string_view toml) {
  return std::string(ConfigFrom(toml).status().message());
}

TEST(NodeConfigTest, TitanKeysConfigureBlobFilesExceptOnSmallDisks) {
  const auto blobs = [](std::string_view toml, uint64_t disk = kSmallDiskBytes) {
    return RocksOptionsOf(*ConfigFrom(toml), 1 << 30, disk).blobs;
  };
  EXPECT_TRUE(blobs("").enabled);
  EXPECT_FALSE(blobs("", kSmallDiskBytes - 1).enabled);
  EXPECT_FALSE(blobs("rocksdb.titan.enabled = false").enabled);
  EXPECT_EQ(blobs("rocksdb.defaultcf.titan.min-blob-size = '1KiB'").min_value_bytes, 1024U);
  EXPECT_THAT(RefusalOf("rocksdb.defaultcf.titan.blob-file-compression = 'zip'"),
              testing::HasSubstr("expected no,"));
}

TEST(RocksOptionsOf, SizesFollowTheMachine) {
  NodeConfig config;
  MachineLimits machine;
  machine.cores = 32;
  machine.memory_bytes = Size::GiB(128).bytes;
  machine.open_files = 1 << 20;
  config.SetMachine(machine);
  constexpr uint64_t kDisk = 4'000'000'000'000;
  const engine::RocksOptions large = RocksOptionsOf(config, config.memory_limit(), kDisk);
  EXPECT_EQ(large.cf[0].write_buffer_bytes, Size::MiB(256).bytes);
  EXPECT_EQ(kDisk / large.cf[0].target_file_bytes, 20'000U);
  EXPECT_EQ(large.max_open_files, 65'536);
  EXPECT_EQ(large.background_threads, 16);
  EXPECT_EQ(
      RocksOptionsOf(config, config.memory_limit(), Size::GiB(20).bytes).cf[0].write_buffer_bytes,
      Size::MiB(128).bytes);
  EXPECT_EQ(RaftLogOptionsOf(config).cache_bytes, Size::MiB(96).bytes);
  EXPECT_THAT(config.Adjustments(), testing::IsEmpty());

  config.rocksdb.defaultcf.target_file_size_base = Size::MiB(8);
  EXPECT_EQ(RocksOptionsOf(config, 1 << 30, kDisk).cf[0].target_file_bytes, Size::MiB(8).bytes);
  EXPECT_THAT(RefusalOf("rocksdb.writecf.target-file-size-base = '1KiB'"),
              testing::HasSubstr("at least 4KiB"));
}

TEST(RocksOptionsOf, ASmallDiskHasNoRoomForRetiredLogSegments) {
  const NodeConfig config;
  const uint64_t needed = 4 * config.raft_engine.target_file_size.bytes;
  EXPECT_GE(RocksOptionsOf(config, 1 << 30, Size::GiB(20).bytes).max_referenced_bytes, needed);
  EXPECT_LT(RocksOptionsOf(config, 1 << 30, Size::GiB(1).bytes).max_referenced_bytes, needed);
}

TEST(RocksOptionsOf, TitansRunModeTurnsBlobFilesOff) {
  NodeConfig config;
  EXPECT_TRUE(RocksOptionsOf(config, 1 << 30).blobs.enabled);
  config.rocksdb.defaultcf.titan.blob_run_mode = "fallback";
  EXPECT_FALSE(RocksOptionsOf(config, 1 << 30).blobs.enabled);
  EXPECT_THAT(RefusalOf("rocksdb.defaultcf.titan.blob-run-mode = 'off'"),
              testing::HasSubstr("expected normal"));
}

TEST(RaftStoreConfigOf, TheLogFollowsTheDisk) {
  NodeConfig config;
  const auto gib = [&](uint64_t disk) {
    return RaftStoreConfigOf(config, 1 << 30, disk << 30).max_log_bytes >> 30;
  };
  EXPECT_EQ(gib(100), 10U);
  EXPECT_EQ(gib(4000), 32U);
  config.raftstore.capacity = Size::GiB(10);
  EXPECT_EQ(gib(100), 1U);
  config.raft_engine.purge_threshold = Size::GiB(3);
  EXPECT_EQ(gib(100), 3U);
}

TEST(RocksOptionsOf, CompactionsFitASmallDisk) {
  const auto on = [](uint64_t disk_mib) {
    return RocksOptionsOf(NodeConfig(), uint64_t{8} << 30, disk_mib << 20);
  };
  EXPECT_EQ(on(1000).max_wal_bytes, 50U << 20);
  EXPECT_EQ(on(1000).cf[0].level_base_bytes, 50U << 20);
  EXPECT_EQ(on(1000).cf[0].target_file_bytes, 2U << 20);
  EXPECT_EQ(on(10240).max_wal_bytes, on(0).max_wal_bytes);
}

TEST(RaftStoreConfigOf, ALowRateLimitsTheSnapshotsInFlight) {
  NodeConfig config;
  config.coprocessor.region_max_size = Size::MiB(384);
  EXPECT_EQ(RaftStoreConfigOf(config, 1 << 30).max_receiving_snapshots, 32U);
  config.server.snap_io_max_bytes_per_sec = Size::MiB(4);
  EXPECT_EQ(RaftStoreConfigOf(config, 1 << 30).max_receiving_snapshots, 3U);
  EXPECT_EQ(RaftStoreConfigOf(config, 1 << 30).max_sending_snapshots, 3U);
}

// What reaches the raftstore and RocksDB, by key.
TEST(EngineOptions, ChangesReachTheParts) {
  constexpr uint64_t kMemory = uint64_t{1} << 30;
  PosixFileSystem files;
  LiveConfig live(NodeConfig(), "", &files);
  RaftStoreConfig raft;
  engine::RocksOptions rocks;
  live.Observe([&](const NodeConfig& config) {
    raft = RaftStoreConfigOf(config, kMemory);
    rocks = RocksOptionsOf(config, kMemory);
    return absl::OkStatus();
  });
  ASSERT_TRUE(live.Change(R"({
    "raftstore": {"raft-log-gc-size-limit": "5MB", "max-peer-down-duration": "7s",
                  "split-region-check-tick-interval": "1s", "raft-entry-max-size": "2MB"},
    "server.snap-io-max-bytes-per-sec": "0", "server.concurrent-send-snap-limit": 3,
    "storage.block-cache.capacity": "9MB", "storage.block-cache.row-ratio": 0.5,
    "rocksdb.rate-bytes-per-sec": "1MB",
    "rocksdb.writecf.write-buffer-size": "4MB", "rocksdb.max-background-jobs": 3})",
                          false)
                  .ok());
  EXPECT_EQ(raft.log_gc_size_limit, uint64_t{5} << 20);
  EXPECT_EQ(raft.max_peer_down, std::chrono::seconds(7));
  EXPECT_EQ(raft.split_check_interval, std::chrono::seconds(1));
  EXPECT_EQ(raft.max_entry_bytes, uint64_t{2} << 20);
  EXPECT_EQ(raft.snapshot_bytes_per_second, 0u);
  EXPECT_EQ(raft.max_sending_snapshots, 3u);
  EXPECT_EQ(rocks.block_cache_bytes, uint64_t{9} << 20);
  EXPECT_EQ(rocks.row_cache_ratio, 0.5);
  EXPECT_EQ(rocks.compaction_bytes_per_sec, uint64_t{1} << 20);
  EXPECT_EQ(rocks.background_threads, 3);
  EXPECT_EQ(rocks.cf[static_cast<size_t>(engine::Cf::kWrite)].write_buffer_bytes,
            uint64_t{4} << 20);
}

TEST(EngineOptions, PartsLeaveRoomForEachOtherInLittleMemory) {
  constexpr uint64_t kMemory = uint64_t{256} << 20;
  NodeConfig config;
  const size_t written = static_cast<size_t>(engine::Cf::kDefault);
  engine::RocksOptions rocks = RocksOptionsOf(config, kMemory);
  EXPECT_EQ(rocks.block_cache_bytes, kMemory / 4);
  EXPECT_EQ(rocks.cf[written].write_buffer_bytes, uint64_t{8} << 20);
  EXPECT_EQ(RaftStoreConfigOf(config, kMemory).max_inbox_bytes, kMemory / 16);
  config.storage.block_cache.capacity = Size::GiB(1);
  rocks = RocksOptionsOf(config, kMemory);
  EXPECT_EQ(rocks.block_cache_bytes, kMemory / 5 * 3);
  EXPECT_EQ(RocksOptionsOf(config, uint64_t{8} << 30).block_cache_bytes, uint64_t{1} << 30);
}

}  // namespace
}  // namespace tikv::server
