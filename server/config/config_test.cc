#include "server/config/config.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/config/config.h"
#include "server/config/options.h"

namespace tikv::server {
namespace {

// The configuration of a store with this file, on a machine of 10 GiB.
absl::StatusOr<NodeConfig> ConfigFrom(std::string_view toml, uint64_t open_files = 1 << 20) {
  NodeConfig config;
  config.machine = {.memory_bytes = uint64_t{10} << 30, .open_files = open_files};
  RETURN_IF_ERROR(config::LoadToml(toml, "f", /*strict=*/true, &config).status());
  RETURN_IF_ERROR(config.Validate());
  config.Complete();
  return config;
}

std::string RefusalOf(std::string_view toml) {
  return std::string(ConfigFrom(toml).status().message());
}

TEST(NodeConfigTest, TheTableOfKeysMatchesTheFields) {
  const auto page = NodeConfig::Keys().Reference(config::ListKeys(NodeConfig()));
  EXPECT_TRUE(page.ok()) << page.status();
}

TEST(NodeConfigTest, RaftPoolSizesAreAcceptedOnlineButNotListedAsOnline) {
  const char* argv[] = {"tikv-server", "--config-info", "markdown"};
  const std::string page = ParseCommandLine(3, const_cast<char**>(argv)).text;
  EXPECT_NE(page.find("| `raftstore.hibernate-regions` | `true` | yes |"), std::string::npos);
  for (const std::string pool : {"store", "apply", "snap-generator"}) {
    const std::string key = "raftstore." + pool + "-pool-size";
    EXPECT_NE(page.find("| `" + key + "` | `1` |  |"), std::string::npos) << key;
    NodeConfig config;
    EXPECT_TRUE(config::ChangeByJson("{\"" + key + "\": 2}", /*online_only=*/true, &config).ok());
  }
}

TEST(NodeConfigTest, RegionLimitsFollowTheSplitSizeUnlessGiven) {
  CoprocessorConfig regions = ConfigFrom("")->Effective().coprocessor;
  EXPECT_EQ(regions.region_max_size, Size::MiB(384));
  EXPECT_EQ(regions.region_split_keys, 2'560'000u);
  EXPECT_EQ(regions.region_max_keys, 3'840'000u);
  regions = ConfigFrom("coprocessor.region-split-size = '512MiB'")->Effective().coprocessor;
  EXPECT_EQ(regions.region_max_size, Size::MiB(768));
  EXPECT_EQ(regions.region_max_keys, 7'680'000u);
  regions = ConfigFrom("raftstore.region-split-size = '1B'")->Effective().coprocessor;
  EXPECT_EQ(regions.region_max_size.bytes, 1u);
  EXPECT_EQ(regions.region_split_keys, 1u);
  regions = ConfigFrom("coprocessor.region-max-keys = 300")->Effective().coprocessor;
  EXPECT_EQ(regions.region_split_keys, 200u);
  EXPECT_THAT(RefusalOf("coprocessor.region-max-size = '1MiB'"), testing::HasSubstr("exceed"));
}

TEST(NodeConfigTest, PercentagesAreOfTheMachinesMemory) {
  const auto config =
      ConfigFrom("memory-usage-limit = '75%'\nstorage.block-cache.capacity = '45%'");
  EXPECT_EQ(config->memory_usage_limit, Size::MiB(7680));
  EXPECT_EQ(config->storage.block_cache.capacity, Size::MiB(4608));
  EXPECT_THAT(config->Adjustments(), testing::IsEmpty());
}

TEST(NodeConfigTest, ThreadCountsFollowTheCoresUnlessGiven) {
  NodeConfig config;
  config.SetMachine({.cores = 2});
  EXPECT_EQ(config::ToToml(config), config::ToToml(NodeConfig()));
  config.SetMachine({.cores = 16});
  ASSERT_TRUE(config::LoadToml("server.grpc-concurrency = 2", "f", /*strict=*/true, &config).ok());
  EXPECT_EQ(config.server.grpc_concurrency, 2u);
  EXPECT_EQ(config.readpool.unified.max_thread_count, 12u);
  EXPECT_EQ(config.rocksdb.max_background_jobs, 8u);
  // The largest defaults are within the bounds of their keys.
  config.SetMachine({.cores = 1024});
  EXPECT_TRUE(config::LoadToml(config::ToToml(config), "f", /*strict=*/true, &config).ok());
}

TEST(NodeConfigTest, ALeaseStaysBelowTheElectionTimeout) {
  const auto config = ConfigFrom("raftstore.raft-store-max-leader-lease = '9s'");
  EXPECT_EQ(config->Effective().raftstore.raft_store_max_leader_lease,
            std::chrono::milliseconds(895));
  EXPECT_THAT(config->Adjustments(),
              testing::ElementsAre(testing::HasSubstr("is lowered to 895ms")));
  EXPECT_THAT(RefusalOf("raftstore.raft-store-max-leader-lease = '11s'"),
              testing::HasSubstr("election timeout"));
}

TEST(NodeConfigTest, ValuesThatDoNotFitTheMachineAreNamed) {
  EXPECT_THAT(ConfigFrom("")->Adjustments(), testing::IsEmpty());
  for (const std::string key :
       {"memory-usage-limit", "storage.block-cache.capacity", "rocksdb.lockcf.write-buffer-size"}) {
    EXPECT_THAT(ConfigFrom(key + " = '11GiB'")->Adjustments(),
                testing::ElementsAre(testing::StartsWith(key + " = 11GiB is lowered")));
  }
  EXPECT_THAT(
      ConfigFrom("", 1024)->Adjustments(),
      testing::ElementsAre(testing::StartsWith("rocksdb.max-open-files = 4096 is lowered")));
}

TEST(NodeConfigTest, ARoundingErrorIsNoAdjustment) {
  NodeConfig config = *ConfigFrom("");
  config.memory_usage_limit = Size{config.machine.memory_bytes + 2};
  EXPECT_THAT(config.Adjustments(), testing::IsEmpty());
}

TEST(NodeConfigTest, TheTtlCheckCanBeTurnedOff) {
  EXPECT_EQ(RefusalOf("storage.ttl-check-poll-interval = '0s'"), "");
  EXPECT_THAT(RefusalOf("storage.ttl-check-poll-interval = '5ms'"),
              testing::HasSubstr("at least 1s"));
}

TEST(NodeConfigTest, FilesAndConnectionsStayWithinTheLimitOfOpenFiles) {
  for (const uint64_t limit : {kMinOpenFiles, uint64_t{1024}, uint64_t{20'000}}) {
    const auto config = ConfigFrom("rocksdb.max-open-files = -1", limit);
    const OpenFileShares shares = config->open_file_shares();
    EXPECT_GE(shares.table_files, 20u);
    EXPECT_LE(shares.table_files + shares.grpc_connections + shares.status_connections,
              limit - 128);
    EXPECT_THAT(config->Adjustments(), testing::IsEmpty());
  }
  EXPECT_EQ(ConfigFrom("rocksdb.max-open-files = 32")->open_file_shares().table_files, 32u);
}

TEST(NodeConfigTest, AdvertisedAddressesAreHostAndPort) {
  for (const std::string key : {"server.advertise-addr", "server.advertise-status-addr"}) {
    for (const std::string bad : {"host", "host:", ":1", "host:0", "host:65536", "host:x", "::1",
                                  "http://host:1", "a b:1", "a:1,b:1", "[::1]"}) {
      EXPECT_THAT(RefusalOf(key + " = '" + bad + "'"), testing::HasSubstr("host:port")) << bad;
    }
    for (const std::string good : {"tikv-0.tikv.ns.svc:20160", "10.0.0.1:1", "[fe80::1]:65535"}) {
      EXPECT_EQ(RefusalOf(key + " = '" + good + "'"), "");
    }
  }
}

TEST(NodeConfigTest, OlderSpellingsOfKeysAndValues) {
  const auto config = ConfigFrom(R"(
log-level = "WARNING"
log-file = "x.log"
log-format = "JSON"
log-rotation-size = "1GiB"
server.snap-max-write-bytes-per-sec = "7MB"
security.redact-info-log = "on"
)");
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_EQ(config->log.level, "warning");
  EXPECT_EQ(config->log.file.filename, "x.log");
  EXPECT_EQ(config->log.format, "json");
  EXPECT_EQ(config->log.file.max_size, 1024u);
  EXPECT_EQ(config->server.snap_io_max_bytes_per_sec, Size::MiB(7));
  EXPECT_EQ(config->security.redact_info_log, "true");
}

TEST(NodeConfigTest, PromisesThatTheStoreCannotKeepAreRefused) {
  for (const char* toml :
       {"security.encryption = {data-encryption-method = 'aes128-ctr', master-key.type = 'kms'}",
        "rocksdb.create-if-missing = false"}) {
    EXPECT_THAT(RefusalOf(toml), testing::HasSubstr("not supported")) << toml;
  }
  EXPECT_THAT(RefusalOf("security.cert-allowed-cn = ['a']"), testing::HasSubstr("requires"));
  EXPECT_THAT(RefusalOf("security.cert-allowed-san = ['a']"), testing::HasSubstr("requires"));
}

TEST(NodeConfig, ValidatesWhatConcernsSeveralFields) {
  EXPECT_TRUE(NodeConfig().Validate().ok());
  NodeConfig v2;
  v2.storage.api_version = 2;
  EXPECT_THAT(std::string(Message(v2.Validate())), testing::HasSubstr("enable-ttl"));
  v2.storage.enable_ttl = true;
  EXPECT_TRUE(v2.Validate().ok());
  EXPECT_EQ(v2.api(), ApiVersion::kV2);
  NodeConfig lease;
  lease.raftstore.raft_store_max_leader_lease = std::chrono::seconds(20);
  EXPECT_THAT(std::string(Message(lease.Validate())), testing::HasSubstr("election timeout"));
  NodeConfig any;
  any.server.addr = "0.0.0.0:20160";
  EXPECT_THAT(std::string(Message(any.Validate())), testing::HasSubstr("advertise-addr"));
  any.server.advertise_addr = "store:20160";
  EXPECT_TRUE(any.Validate().ok());
}

TEST(MemoryLimit, IsWhatIsAskedForOrThreeQuartersAndNeverMoreThanThereIs) {
  const uint64_t all = uint64_t{8} << 30;
  NodeConfig config;
  config.machine.memory_bytes = all;
  EXPECT_EQ(config.memory_limit(), all / 4 * 3);
  config.memory_usage_limit = Size::MiB(256);
  EXPECT_EQ(config.memory_limit(), uint64_t{256} << 20);
  config.memory_usage_limit = Size{all + 1};
  EXPECT_EQ(config.memory_limit(), all);
}

}  // namespace
}  // namespace tikv::server
