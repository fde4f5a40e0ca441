#include "server/config/config.h"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <charconv>

#include "lib/base/status.h"
#include "lib/engine/rocks/rocks_engine.h"
#include "lib/objstore/location.h"
#include "server/coprocessor/types/sql_mode.h"

namespace tikv::server {
namespace {

constexpr config::FieldOptions kOnline{.online = true};
constexpr config::FieldOptions kFiles{.online = true, .min = 1, .max = INT32_MAX};
constexpr double kMilli = 1e6;  // Nanoseconds.

// "host:port" with a port.
absl::Status CheckAddress(std::string_view key, const std::string& address) {
  const size_t colon = address.rfind(':');
  bool good = colon != std::string::npos && colon > 0 && colon + 1 < address.size();
  for (size_t i = colon + 1; good && i < address.size(); ++i) {
    good = address[i] >= '0' && address[i] <= '9';
  }
  if (good) return absl::OkStatus();
  return InvalidArgument("{} = \"{}\": expected host:port", key, address);
}

// Others connect to it as it is written, so it must be exactly one host and one port.
absl::Status CheckAdvertised(std::string_view key, const std::string& address,
                             const std::string& listening) {
  if (address.empty() || address == listening) return absl::OkStatus();
  RETURN_IF_ERROR(CheckAddress(key, address));
  const std::string host = address.substr(0, address.rfind(':'));
  uint16_t port = 0;
  std::from_chars(address.data() + host.size() + 1, address.data() + address.size(), port);
  const bool ipv6 = host.starts_with('[') && host.ends_with(']');
  if (port != 0 && host.find_first_of(ipv6 ? "/, \t" : "/, \t:[]") == std::string::npos) {
    return absl::OkStatus();
  }
  return InvalidArgument("{} = \"{}\": expected host:port", key, address);
}

absl::Status CheckTiming(const RaftstoreSection& config) {
  if (config.raft_heartbeat_ticks >= config.raft_election_timeout_ticks) {
    return InvalidArgument(
        "raftstore.raft-election-timeout-ticks must be greater than raft-heartbeat-ticks");
  }
  // A lease that is right for TiKV's tick of a second is lowered instead; see Effective.
  const Duration tick = std::max<Duration>(config.raft_base_tick_interval, std::chrono::seconds(1));
  if (config.raft_store_max_leader_lease <= tick * config.raft_election_timeout_ticks) {
    return absl::OkStatus();
  }
  return InvalidArgument(
      "raftstore.raft-store-max-leader-lease must not exceed the election timeout minus one tick "
      "({})",
      config::FormatDuration(config.raft_base_tick_interval *
                             (config.raft_election_timeout_ticks - 1)));
}

absl::Status CheckLocations(const std::vector<std::string>& urls) {
  for (const std::string& url : urls) {
    ASSIGN_OR_RETURN(const objstore::Location location, objstore::ParseLocation(url));
    if (!location.s3().access_key().empty() || !location.s3().session_token().empty()) {
      return InvalidArgument("must not hold credentials, since the configuration is public");
    }
  }
  return absl::OkStatus();
}

absl::Status CheckTls(const SecurityConfig& config) {
  if (config.cert_path.empty() != config.key_path.empty()) {
    return InvalidArgument("security.cert-path and key-path must be given together");
  }
  for (const auto& [key, names] : {std::pair("cert-allowed-cn", &config.cert_allowed_cn),
                                   {"cert-allowed-san", &config.cert_allowed_san},
                                   {"member-cn", &config.member_cn}}) {
    if (names->empty() || (!config.ca_path.empty() && !config.cert_path.empty())) continue;
    return InvalidArgument(
        "security.{} requires security.ca-path, cert-path and key-path: names cannot be verified "
        "without them",
        key);
  }
  if (std::ranges::count(config.member_cn, std::string()) > 0) {
    return InvalidArgument("security.member-cn must not contain an empty name");
  }
  return absl::OkStatus();
}

absl::Status CheckCompression(std::string_view family, std::string_view key,
                              std::string_view given) {
  for (const auto& [name, type] : engine::kCompressions) {
    if (name == given) return absl::OkStatus();
  }
  return InvalidArgument("rocksdb.{}.{} = \"{}\": expected no, snappy, lz4, lz4hc or zstd", family,
                         key, given);
}

absl::Status CheckTableCompression(std::string_view family, const RocksCfConfig& config) {
  const std::vector<std::string>& levels = config.compression_per_level;
  if (levels.empty() || levels.size() > 7)
    return InvalidArgument("rocksdb.{}.compression-per-level must have one to seven items", family);
  for (const std::string& name : levels)
    RETURN_IF_ERROR(CheckCompression(family, "compression-per-level", CompressionName(name, "no")));
  return CheckCompression(family, "bottommost-level-compression",
                          CompressionName(config.bottommost_level_compression, "no"));
}

absl::Status CheckBlobRunMode(std::string_view given) {
  for (const std::string_view mode :
       {"normal", "read-only", "fallback", "kNormal", "kReadOnly", "kFallback"}) {
    if (given == mode) return absl::OkStatus();
  }
  return InvalidArgument(
      "rocksdb.defaultcf.titan.blob-run-mode = \"{}\": expected normal, read-only or fallback",
      given);
}

// RocksDB takes this for granted.
absl::Status CheckFamily(std::string_view family, const RocksCfConfig& config) {
  RETURN_IF_ERROR(CheckTableCompression(family, config));
  if (const uint64_t bytes = config.target_file_size_base.bytes; bytes != 0 && bytes < 4 << 10) {
    return InvalidArgument(
        "rocksdb.{}.target-file-size-base must be at least 4KiB, or 0 to follow the disk's size",
        family);
  }
  if (config.level0_file_num_compaction_trigger <= config.level0_slowdown_writes_trigger &&
      config.level0_slowdown_writes_trigger <= config.level0_stop_writes_trigger) {
    return absl::OkStatus();
  }
  return InvalidArgument(
      "rocksdb.{}: level0-file-num-compaction-trigger must not exceed "
      "level0-slowdown-writes-trigger, nor that level0-stop-writes-trigger",
      family);
}

bool AnyHost(const std::string& address) {
  return address.rfind("0.0.0.0:", 0) == 0 || address.rfind("[::]:", 0) == 0;
}

}  // namespace

void LogConfig::File::Visit(config::Visitor& v) {
  v.Field("filename", filename);
  v.Field("max-size", max_size);
  v.Field("max-days", max_days, {.max = 36'500});
  v.Field("max-backups", max_backups, {.max = 1000});
}

void LogConfig::Visit(config::Visitor& v) {
  v.Field("level", level,
          {.online = true,
           .one_of = {"debug", "info", "warn", "error", "fatal", "trace", "warning", "critical"}});
  v.Field("format", format, {.one_of = {"text", "json"}});
  v.Field("enable-timestamp", enable_timestamp);
  v.Section("file", file);
}

void ServerConfig::Visit(config::Visitor& v) {
  v.Field("addr", addr);
  v.Field("advertise-addr", advertise_addr);
  v.Field("advertise-peer-addr", advertise_peer_addr);
  v.Field("status-addr", status_addr);
  v.Field("advertise-status-addr", advertise_status_addr);
  v.Field("grpc-concurrency", grpc_concurrency, {.min = 1, .max = 64});
  v.Field("background-thread-count", background_thread_count, {.min = 1, .max = 64});
  v.Field("grpc-concurrent-stream", grpc_concurrent_stream, {.min = 1, .max = 1 << 20});
  v.Field("max-connections", max_connections);
  v.Field("grpc-raft-conn-num", grpc_raft_conn_num, {.min = 1});
  v.Field("grpc-stream-initial-window-size", grpc_stream_initial_window_size,
          {.min = 65'535, .max = 2147483647.0});
  v.Field("grpc-compression-type", grpc_compression_type,
          {.one_of = {"none", "gzip", "deflate", ""}});
  v.Field("grpc-min-message-size-to-compress", grpc_min_message_size_to_compress);
  v.Field("grpc-keepalive-time", grpc_keepalive_time, {.min = kMilli});
  v.Field("grpc-keepalive-timeout", grpc_keepalive_timeout, {.min = kMilli});
  v.Field("concurrent-send-snap-limit", concurrent_send_snap_limit, {.online = true, .min = 1});
  v.Field("concurrent-recv-snap-limit", concurrent_recv_snap_limit, {.online = true, .min = 1});
  v.Field("snap-io-max-bytes-per-sec", snap_io_max_bytes_per_sec, kOnline);
  v.Field("graceful-shutdown-timeout", graceful_shutdown_timeout, kOnline);
  v.Field("labels", labels);
}

void StorageConfig::BlockCache::Visit(config::Visitor& v, uint64_t machine_memory) {
  v.Field("capacity", capacity, {.online = true, .percent_of = machine_memory});
  v.Field("row-ratio", row_ratio, {.online = true, .min = 0, .max = 0.75});
}

void StorageConfig::Visit(config::Visitor& v, uint64_t machine_memory) {
  v.Field("data-dir", data_dir);
  v.Field("engine", engine, kOnline);
  v.Field("api-version", api_version, {.min = 1, .max = 2});
  v.Field("enable-ttl", enable_ttl);
  v.Field("key-kinds", key_kinds, {.one_of = {"both", "raw", "txn"}});
  v.Field("max-key-size", max_key_size, {.min = 1, .max = 8 << 20});
  v.Field("ttl-check-poll-interval", ttl_check_poll_interval, kOnline);
  v.Field("scheduler-concurrency", scheduler_concurrency, {.min = 1});
  v.Field("scheduler-worker-pool-size", scheduler_worker_pool_size, {.online = true, .min = 1});
  v.Field("scheduler-pending-write-threshold", scheduler_pending_write_threshold, kOnline);
  v.Field("reserve-space", reserve_space);
  v.Field("reserve-raft-space", reserve_raft_space);
  v.Section("block-cache", block_cache, machine_memory);
}

void PdConfig::Visit(config::Visitor& v) {
  v.Field("endpoints", endpoints);
  v.Field("retry-interval", retry_interval, {.min = kMilli});
  v.Field("update-interval", update_interval);
}

void RaftstoreSection::Visit(config::Visitor& v) {
  v.Field("prevote", prevote);
  v.Field("capacity", capacity);
  v.Field("raft-base-tick-interval", raft_base_tick_interval,
          {.min = kMilli, .max = 3'600'000 * kMilli});
  v.Field("raft-heartbeat-ticks", raft_heartbeat_ticks, {.min = 1});
  v.Field("raft-election-timeout-ticks", raft_election_timeout_ticks, {.min = 2, .max = 100'000});
  v.Field("raft-store-max-leader-lease", raft_store_max_leader_lease, kOnline);
  v.Field("raft-entry-max-size", raft_entry_max_size,
          {.online = true, .min = 1024, .max = 256.0 * (1 << 20)});
  v.Field("raft-log-gc-tick-interval", raft_log_gc_tick_interval, {.online = true, .min = kMilli});
  v.Field("merge-max-log-gap", merge_max_log_gap, {.online = true});
  v.Field("raft-log-gc-threshold", raft_log_gc_threshold, {.online = true, .min = 1});
  v.Field("raft-log-gc-count-limit", raft_log_gc_count_limit, {.online = true, .min = 1});
  v.Field("raft-log-gc-size-limit", raft_log_gc_size_limit, {.online = true, .min = 1});
  v.Field("split-region-check-tick-interval", split_region_check_tick_interval,
          {.online = true, .min = kMilli});
  v.Field("region-split-check-diff", region_split_check_diff, {.online = true});
  v.Field("region-compact-check-interval", region_compact_check_interval, {.online = true});
  v.Field("pd-heartbeat-tick-interval", pd_heartbeat_tick_interval,
          {.online = true, .min = kMilli});
  v.Field("pd-report-min-resolved-ts-interval", pd_report_min_resolved_ts_interval, kOnline);
  v.Field("pd-store-heartbeat-tick-interval", pd_store_heartbeat_tick_interval,
          {.online = true, .min = kMilli});
  v.Field("max-peer-down-duration", max_peer_down_duration, kOnline);
  v.Field("peer-stale-state-check-interval", peer_stale_state_check_interval, kOnline);
  v.Field("consistency-check-interval", consistency_check_interval, kOnline);
  v.Field("notify-capacity", notify_capacity, {.min = 16});
  v.Field("store-pool-size", store_pool_size, kOnline);
  v.Field("snap-generator-pool-size", snap_generator_pool_size, kOnline);
  v.Field("apply-pool-size", apply_pool_size, kOnline);
  v.Field("hibernate-regions", hibernate_regions, kOnline);
}

void CoprocessorConfig::Visit(config::Visitor& v) {
  v.Field("split-region-on-table", split_region_on_table, kOnline);
  v.Field("batch-split-limit", batch_split_limit, {.online = true, .min = 1, .max = 1000});
  v.Field("region-max-size", region_max_size, kOnline);
  v.Field("region-split-size", region_split_size, {.online = true, .min = 1});
  v.Field("region-max-keys", region_max_keys, kOnline);
  v.Field("region-split-keys", region_split_keys, kOnline);
  v.Field("sql-mode", sql_mode, kOnline);
  v.Field("default-week-format", default_week_format, {.online = true, .max = 7});
}

std::string CompressionName(const std::string& given, std::string_view if_disabled) {
  const std::string name = absl::AsciiStrToLower(absl::StripAsciiWhitespace(given));
  if (name == "bzip2") return "bz2";
  return name == "disable" ? std::string(if_disabled) : name;
}

void RocksCfConfig::Visit(config::Visitor& v) {
  v.Field("write-buffer-size", write_buffer_size, {.online = true, .min = 64 << 10});
  v.Field("max-write-buffer-number", max_write_buffer_number,
          {.online = true, .min = 2, .max = 100});
  v.Field("block-size", block_size, {.min = 512, .max = 16 << 20});
  v.Field("max-bytes-for-level-base", max_bytes_for_level_base, {.online = true, .min = 64 << 10});
  v.Field("target-file-size-base", target_file_size_base, kOnline);
  v.Field("level0-file-num-compaction-trigger", level0_file_num_compaction_trigger, kFiles);
  v.Field("level0-slowdown-writes-trigger", level0_slowdown_writes_trigger, kFiles);
  v.Field("level0-stop-writes-trigger", level0_stop_writes_trigger, kFiles);
  v.Field("disable-auto-compactions", disable_auto_compactions, kOnline);
  v.Field("compression-per-level", compression_per_level);
  v.Field("bottommost-level-compression", bottommost_level_compression);
  v.Field("bottommost-zstd-compression-dict-size", bottommost_zstd_compression_dict_size,
          {.max = 16 << 20});
  v.Field("bottommost-zstd-compression-sample-size", bottommost_zstd_compression_sample_size,
          {.max = 256 << 20});
  v.Field("ttl", ttl, kOnline);
  v.Field("periodic-compaction-seconds", periodic_compaction_seconds, kOnline);
}

void DefaultCfConfig::Titan::Visit(config::Visitor& v) {
  v.Field("min-blob-size", min_blob_size, kOnline);
  v.Field("blob-run-mode", blob_run_mode, kOnline);
  v.Field("blob-file-compression", blob_file_compression, kOnline);
  v.Field("discardable-ratio", discardable_ratio, {.online = true, .min = 0, .max = 1});
}

void DefaultCfConfig::Visit(config::Visitor& v) {
  RocksCfConfig::Visit(v);
  v.Section("titan", titan);
}

void RocksConfig::Titan::Visit(config::Visitor& v) { v.Field("enabled", enabled, kOnline); }

void RocksConfig::Visit(config::Visitor& v) {
  v.Field("max-background-jobs", max_background_jobs, {.online = true, .min = 1, .max = 256});
  v.Field("max-open-files", max_open_files, {.online = true, .min = -1, .max = 1 << 20});
  v.Field("max-total-wal-size", max_total_wal_size, {.online = true, .min = 1 << 20});
  v.Field("rate-bytes-per-sec", rate_bytes_per_sec, kOnline);
  v.Field("memtable", memtable, {.one_of = {"btree", "skiplist"}});
  v.Section("titan", titan);
  v.Section("defaultcf", defaultcf);
  v.Section("lockcf", lockcf);
  v.Section("writecf", writecf);
  v.Section("raftcf", raftcf);
}

void RaftEngineConfig::Visit(config::Visitor& v) {
  v.Field("enable", enable);
  v.Field("dir", dir);
  v.Field("target-file-size", target_file_size, {.min = 1 << 20, .max = 1 << 30});
  v.Field("purge-threshold", purge_threshold, kOnline);
}

void SecurityConfig::Visit(config::Visitor& v) {
  v.Field("ca-path", ca_path);
  v.Field("cert-path", cert_path);
  v.Field("key-path", key_path);
  v.Field("cert-allowed-cn", cert_allowed_cn);
  v.Field("cert-allowed-san", cert_allowed_san);
  v.Field("member-cn", member_cn);
  v.Field("redact-info-log", redact_info_log,
          {.one_of = {"false", "true", "marker"},
           .aliases = {{"off", "false"}, {"on", "true"}},
           .or_bool = true});
  v.Section("encryption", encryption);
}

void ReadPoolConfig::Unified::Visit(config::Visitor& v) {
  v.Field("min-thread-count", min_thread_count, {.min = 1});
  v.Field("max-thread-count", max_thread_count, {.online = true, .min = 1, .max = 256});
  v.Field("max-tasks-per-worker", max_tasks_per_worker, {.online = true, .min = 2});
}

void ReadPoolConfig::Visit(config::Visitor& v) { v.Section("unified", unified); }

void BackupConfig::Visit(config::Visitor& v) {
  // Not online: whoever can ask for a backup could otherwise allow its location too.
  v.Field("allowed-locations", allowed_locations);
  v.Field("num-threads", num_threads, {.online = true});
  v.Field("sst-max-size", sst_max_size, {.online = true});
}

void ImportConfig::Visit(config::Visitor& v) {
  v.Field("num-threads", num_threads, {.online = true, .min = 1, .max = 256});
}

void GcConfig::Visit(config::Visitor& v) {
  v.Field("ratio-threshold", ratio_threshold, kOnline);
  v.Field("batch-keys", batch_keys, {.online = true, .min = 1});
  v.Field("max-write-bytes-per-sec", max_write_bytes_per_sec, kOnline);
  v.Field("enable-compaction-filter", enable_compaction_filter, kOnline);
}

void PessimisticTxnConfig::Visit(config::Visitor& v) {
  v.Field("wait-for-lock-timeout", wait_for_lock_timeout, {.online = true, .min = kMilli});
  v.Field("wake-up-delay-duration", wake_up_delay_duration, kOnline);
  v.Field("pipelined", pipelined, kOnline);
  v.Field("in-memory", in_memory, kOnline);
}

void CdcConfig::Visit(config::Visitor& v) {
  v.Field("sink-memory-quota", sink_memory_quota, {.online = true, .min = 1 << 20});
}

void ResolvedTsConfig::Visit(config::Visitor& v) {
  v.Field("enable", enable);
  v.Field("advance-ts-interval", advance_ts_interval, {.online = true, .min = kMilli});
}

void SplitConfig::Visit(config::Visitor& v) {
  v.Field("qps-threshold", qps_threshold, kOnline);
  v.Field("byte-threshold", byte_threshold, kOnline);
  v.Field("split-balance-score", split_balance_score, {.online = true, .min = 0, .max = 1});
  v.Field("split-contained-score", split_contained_score, {.online = true, .min = 0, .max = 1});
  v.Field("detect-times", detect_times, {.online = true, .min = 1});
  v.Field("sample-num", sample_num, {.online = true, .min = 1});
  v.Field("sample-threshold", sample_threshold, kOnline);
}

void QuotaConfig::Visit(config::Visitor& v) {
  v.Field("foreground-cpu-time", foreground_cpu_time, kOnline);
  v.Field("foreground-write-bandwidth", foreground_write_bandwidth, kOnline);
  v.Field("foreground-read-bandwidth", foreground_read_bandwidth, kOnline);
  v.Field("max-delay-duration", max_delay_duration, kOnline);
}

void ResourceControlConfig::Visit(config::Visitor& v) { v.Field("enabled", enabled); }

NodeConfig::NodeConfig() {
  for (RocksCfConfig* short_lived : {&rocksdb.lockcf, &rocksdb.raftcf}) {
    short_lived->max_bytes_for_level_base = Size::MiB(128);
    short_lived->compression_per_level.assign(7, "no");
    short_lived->bottommost_level_compression = "disable";
  }
  rocksdb.raftcf.write_buffer_size = Size::MiB(8);
}

void NodeConfig::Visit(config::Visitor& v) {
  v.Field("memory-usage-limit", memory_usage_limit,
          {.online = true, .percent_of = machine.memory_bytes});
  v.Field("log-rotation-size", log_rotation_size, {.hidden = true});
  v.Field("slow-log-file", slow_log_file);
  v.Field("slow-log-threshold", slow_log_threshold, kOnline);
  v.Section("log", log);
  v.Section("server", server);
  v.Section("storage", storage, machine.memory_bytes);
  v.Section("pd", pd);
  v.Section("raftstore", raftstore);
  v.Section("coprocessor", coprocessor);
  v.Section("rocksdb", rocksdb);
  v.Section("raft-engine", raft_engine);
  v.Section("security", security);
  v.Section("readpool", readpool);
  v.Section("import", importer);
  v.Section("backup", backup);
  v.Section("gc", gc);
  v.Section("pessimistic-txn", pessimistic_txn);
  v.Section("resolved-ts", resolved_ts);
  v.Section("cdc", cdc);
  v.Section("split", split);
  v.Section("quota", quota);
  v.Section("resource-control", resource_control);
}

absl::Status NodeConfig::Validate() const {
  if (const Duration poll = storage.ttl_check_poll_interval;
      poll != Duration::zero() && poll < std::chrono::seconds(1)) {
    return InvalidArgument(
        "storage.ttl-check-poll-interval must be at least 1s, or 0s to disable the check");
  }
  if (const uint64_t purge = raft_engine.purge_threshold.bytes;
      purge != 0 && purge < Size::MiB(64).bytes) {
    return InvalidArgument(
        "raft-engine.purge-threshold must be at least 64MiB, or 0 to follow the disk's size");
  }
  RETURN_IF_ERROR(CheckAddress("server.addr", server.addr));
  if (!server.status_addr.empty()) {
    RETURN_IF_ERROR(CheckAddress("server.status-addr", server.status_addr));
  }
  RETURN_IF_ERROR(CheckAdvertised("server.advertise-addr", server.advertise_addr, server.addr));
  RETURN_IF_ERROR(CheckAdvertised("server.advertise-status-addr", server.advertise_status_addr,
                                  server.status_addr));
  if (AnyHost(server.addr) && server.advertise_addr.empty()) {
    return InvalidArgument(
        "server.addr = \"{}\" cannot be advertised to clients: set server.advertise-addr",
        server.addr);
  }
  if (AnyHost(server.advertise_addr)) {
    return InvalidArgument(
        "server.advertise-addr = \"{}\": expected an address that clients can "
        "reach",
        server.advertise_addr);
  }
  RETURN_IF_ERROR(CheckAdvertised("server.advertise-peer-addr", server.advertise_peer_addr, ""));
  if (AnyHost(server.advertise_peer_addr)) {
    return InvalidArgument(
        "server.advertise-peer-addr = \"{}\": expected an address that other stores can reach",
        server.advertise_peer_addr);
  }
  if (storage.data_dir.empty()) return InvalidArgument("storage.data-dir must not be empty");
  if (storage.api_version == 2 && !storage.enable_ttl) {
    return InvalidArgument("storage.api-version = 2 needs storage.enable-ttl = true");
  }
  if (api() == ApiVersion::kV1Ttl && storage.key_kinds == "txn") {
    return InvalidArgument(
        R"(storage.key-kinds = "txn" needs storage.enable-ttl = false, or storage.api-version = 2)");
  }
  if (pd.endpoints.empty())
    return InvalidArgument("pd.endpoints must list at least one PD address");
  RETURN_IF_ERROR(CheckTiming(raftstore));
  if (rocksdb.max_open_files >= 0 && rocksdb.max_open_files < 20) {
    return InvalidArgument("rocksdb.max-open-files = {}: expected -1, or at least 20",
                           rocksdb.max_open_files);
  }
  if (coprocessor.region_split_size > Effective().coprocessor.region_max_size) {
    return InvalidArgument("coprocessor.region-split-size must not exceed region-max-size");
  }
  RETURN_IF_ERROR(
      Annotate(copr::ParseSqlMode(coprocessor.sql_mode).status(), "coprocessor.sql-mode"));
  RETURN_IF_ERROR(CheckCompression("defaultcf", "titan.blob-file-compression",
                                   rocksdb.defaultcf.titan.blob_file_compression));
  RETURN_IF_ERROR(CheckBlobRunMode(rocksdb.defaultcf.titan.blob_run_mode));
  RETURN_IF_ERROR(CheckFamily("defaultcf", rocksdb.defaultcf));
  RETURN_IF_ERROR(CheckFamily("lockcf", rocksdb.lockcf));
  RETURN_IF_ERROR(CheckFamily("writecf", rocksdb.writecf));
  RETURN_IF_ERROR(CheckFamily("raftcf", rocksdb.raftcf));
  RETURN_IF_ERROR(Annotate(CheckLocations(backup.allowed_locations), "backup.allowed-locations"));
  RETURN_IF_ERROR(security.encryption.Validate());
  return CheckTls(security);
}

void NodeConfig::Complete() {
  if (server.advertise_addr.empty()) server.advertise_addr = server.addr;
  if (server.advertise_status_addr.empty()) server.advertise_status_addr = server.status_addr;
  if (log_rotation_size.bytes > 0 && log.file.max_size == LogConfig::File().max_size) {
    log.file.max_size = std::max<uint64_t>(log_rotation_size.bytes >> 20, 1);
  }
}

ApiVersion NodeConfig::api() const {
  if (storage.api_version == 2) return ApiVersion::kV2;
  return storage.enable_ttl ? ApiVersion::kV1Ttl : ApiVersion::kV1;
}

}  // namespace tikv::server
