#include "server/node/engines.h"

#include <algorithm>

#include "lib/base/cluster_format.h"
#include "lib/base/status.h"
#include "server/backup/raw_keys.h"
#include "server/codec/key_shapes.h"
#include "server/control/format_tracker.h"
#include "server/control/log_owner.h"
#include "server/metrics/engine_metrics.h"
#include "server/raftstore/pipeline/log_references.h"
#include "server/raftstore/transport/snapshot_receiver.h"
#include "server/storage/mvcc/version_summary.h"

namespace tikv::server {

absl::Status Engines::Open(const std::function<bool()>& interrupted) {
  RETURN_IF_ERROR(PrepareDisks(interrupted));
  RETURN_IF_ERROR(process.directory.OpenKeys());
  RETURN_IF_ERROR(OpenKv());
  RETURN_IF_ERROR(OpenRaftLog());
  process.AddCollector([this](metrics::Samples* samples) {
    CollectEngine(*kv, &process.clock, samples);
    CollectRaftLog(raft_log->Stats(), samples);
  });
  const NodeConfig& config = process.config;
  disks.emplace(DiskMonitor::Options{.files = &process.files,
                                     .timers = &threads.completions,
                                     .background = &threads.background,
                                     .log = process.log,
                                     .data_dir = config.storage.data_dir,
                                     .raft_dir = config.raft_engine.dir,
                                     .capacity = config.raftstore.capacity.bytes,
                                     .reserve = config.storage.reserve_space.bytes,
                                     .raft_reserve = config.storage.reserve_raft_space.bytes,
                                     .used_bytes = [this] { return UsedBytes(*kv, *raft_log); }});
  threads.compaction_pieces.Post([this] { FitCompactions(process.clock.Now()); });
  return absl::OkStatus();
}

void Engines::FitCompactions(MonotonicTime retry_at) {
  const bool may_compact = process.clock.Now() >= retry_at;
  const absl::StatusOr<bool> more = kv->FitCompactions(may_compact);
  // Unavailable: the store is stopping.
  if (may_compact && !more.ok() && !absl::IsUnavailable(more.status())) {
    const bool lacked_space = absl::IsResourceExhausted(more.status());
    LOG_WARN(process.log,
             lacked_space ? "a compaction ran out of space; if this repeats, enlarge the disk"
                          : "a compaction failed and will be retried",
             {"error", more.status()});
    // A piece that runs out of space fills the disk for a moment.
    retry_at = process.clock.Now() + std::chrono::seconds(lacked_space ? 30 : 1);
  }
  threads.compaction_pieces.PostAfter(std::chrono::milliseconds(more.value_or(false) ? 0 : 250),
                                      [this, retry_at] { FitCompactions(retry_at); });
}

absl::Status Engines::PrepareDisks(const std::function<bool()>& interrupted) {
  // Half of a region, perhaps, that nobody waits for any more.
  if (absl::Status s = SnapshotReceiver::CleanFolder(
          &process.files, RaftStoreConfigOf(process.config, process.memory_limit).snapshot_dir);
      !s.ok()) {
    return process.directory.ExplainOpen(s, "cannot clean up the snapshot directory");
  }
  if (absl::Status s = RemoveAll(&process.files, process.directory.import_dir()); !s.ok()) {
    return process.directory.ExplainOpen(s, "cannot clean up the import directory");
  }
  uint64_t room = 64 << 20;  // After a crash the engine flushes what its memtables held.
  for (const engine::RocksCfOptions& cf : EngineOptions(process.config).cf)
    room = std::max(room, 2 * cf.write_buffer_bytes);
  return process.directory.AwaitSpace(room, interrupted);
}

absl::Status Engines::OpenKv() {
  if (const std::optional<NodeConfig> last = process.live_config.ReadLast()) {
    last_vote_delay = RaftStoreConfigOf(*last, process.memory_limit).vote_delay();
  }
  if (absl::Status s = process.live_config.WriteLast(); !s.ok()) {
    return process.directory.ExplainOpen(s, "cannot save the configuration in the data directory");
  }

  engine::RocksOptions options = EngineOptions(process.config);
  options.write_summarizer = NewVersionSummarizer;
  if (process.config.api() == ApiVersion::kV1) options.default_summarizer = NewRawKeySummarizer;
  options.write_prefix = VersionPrefixSize;
  options.tolerate_damage = true;
  options.share_snapshots = true;
  options.free_bytes = [this, dir = options.dir] {
    const auto space = process.files.Space(dir);
    return space.ok() ? space->available : UINT64_MAX;
  };
  options.keys = process.directory.keys();
  if (process.config.api() != ApiVersion::kV1) AddTtlFilter(&options);
  raftlog::Options log_options = RaftLogOptionsOf(process.config);
  log_options.keys = process.directory.keys();
  raftlog::PlaceReader entries(&process.files, log_options);
  absl::Status resolved;
  options.resolve_reference = [&](std::string_view reference, engine::WriteBatch* batch) {
    resolved.Update(ResolveLogReference(&entries, reference, batch));
    return resolved;
  };
  auto engine = engine::OpenRocksEngine(options);
  if (!resolved.ok())
    return process.directory.ExplainMissingLog(ExplainUnresolved(resolved, log_options.dir));
  if (!engine.ok())
    return process.directory.ExplainOpen(engine.status(), "cannot open the storage engine");
  kv = *std::move(engine);
  ASSIGN_OR_RETURN(const int format, ReadRecordedFormat(*kv));
  RETURN_IF_ERROR(CheckServerFormat("this tikv-server", kCurrentFormat, format));
  return kv->UseFormat(format);
}

absl::Status Engines::OpenRaftLog() {
  const std::string dir = RaftLogOptionsOf(process.config).dir;
  if (const absl::Status s = CheckLogExists(*kv, &process.files, dir); !s.ok())
    return process.directory.ExplainMissingLog(s);
  const MonotonicTime begin = process.clock.Now();
  raftlog::Options log_options = RaftLogOptionsOf(process.config);
  log_options.observer = &inspector;
  log_options.clock = &process.clock;
  log_options.keys = process.directory.keys();
  log_options.closer = &threads.background;
  auto opened =
      raftlog::RaftLog::Open(&log_files, std::move(log_options), Random(EntropySeed(), "raftlog"));
  if (!opened.ok())
    return process.directory.ExplainOpen(opened.status(), "cannot open the raft log");
  raft_log = *std::move(opened);
  if (const config::DataIdentity owner = OwnerOf(*raft_log); !owner.empty()) {
    RETURN_IF_ERROR(config::CheckDataIdentity(process.command.expected, owner, "store", dir));
  }
  RETURN_IF_ERROR(CheckLogOwner(*kv, *raft_log, dir));
  LOG_INFO(process.log, "raft log replayed", {"bytes", raft_log->Stats().disk_bytes},
           {"took_us", (process.clock.Now() - begin) / std::chrono::microseconds(1)});
  return absl::OkStatus();
}

void Engines::AddTtlFilter(engine::RocksOptions* options) {
  ttl_filter = std::make_shared<TtlFilterFactory>(process.config.api(), &process.clock);
  for (const engine::Cf cf : engine::kDataCfs) {
    // API V2 keeps raw data in the default column family only.
    if (process.config.api() == ApiVersion::kV2 && cf != engine::Cf::kDefault) continue;
    options->filters[static_cast<size_t>(cf)] = ttl_filter;
  }
}

void Engines::Close() {
  if (const absl::Status s = raft_log ? raft_log->Close() : absl::OkStatus(); !s.ok()) {
    LOG_WARN(process.log, "the raft log did not close cleanly", {"error", s});
  }
  if (const absl::Status s = kv ? kv->Close() : absl::OkStatus(); !s.ok()) {
    LOG_WARN(process.log, "the engine did not close cleanly", {"error", s});
  }
}

engine::RocksOptions Engines::EngineOptions(const NodeConfig& config) const {
  const auto space = process.files.Space(config.storage.data_dir);
  if (space.ok() && space->capacity < kSmallDiskBytes) {
    LOG_INFO(process.log,
             "capping RocksDB's buffers and files to fit a small disk, without blob files",
             {"capacity", space->capacity});
  }
  engine::RocksOptions options =
      RocksOptionsOf(config, config.memory_limit(), space.ok() ? space->capacity : 0);
  // The segments that the engine keeps take room on the Raft log's disk.
  options.max_referenced_bytes =
      std::min(options.max_referenced_bytes, RegionsConfig(config).max_log_bytes / 2);
  return options;
}

RaftStoreConfig Engines::RegionsConfig(const NodeConfig& config) const {
  const auto space = process.files.Space(RaftLogOptionsOf(config).dir);
  return RaftStoreConfigOf(config, config.memory_limit(), space.ok() ? space->capacity : 0);
}

}  // namespace tikv::server
