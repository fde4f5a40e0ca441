// Checking the data directories, and opening the engine and the Raft log.
#include <algorithm>

#include "lib/base/status.h"
#include "lib/env/posix/room.h"
#include "server/backup/raw_keys.h"
#include "server/codec/key_shapes.h"
#include "server/node/log_owner.h"
#include "server/node/node_impl.h"
#include "server/raftstore/pipeline/log_references.h"
#include "server/raftstore/transport/snapshot_receiver.h"

namespace tikv::server {

absl::Status Node::Impl::CheckOpenFilesLimit() const {
  if (config_.machine.open_files >= kMinOpenFiles) return absl::OkStatus();
  return FailedPrecondition(
      "the hard limit of open files is {}, and a store needs at least {}: raise it (ulimit -n, or "
      "LimitNOFILE in a systemd unit)",
      config_.machine.open_files, kMinOpenFiles);
}

// Runs before anything is created or cleaned up in a directory that may be another store's.
absl::Status Node::Impl::CheckExpectedIdentity() {
  if (command_.expected.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto keys,
                   encryption::KeyRing::Load(&files_, &clock_, config_.storage.data_dir,
                                             config_.security.encryption));
  const auto found = PeekIdentity(RocksOptionsOf(config_, memory_limit_).dir, keys.get());
  if (!found.ok()) return ExplainOpen(found.status(), "cannot read the store's identity");
  if (found->empty()) {
    PosixFileSystem fs;
    const std::string& log_file = config_.log.file.filename;
    RETURN_IF_ERROR(
        config::CheckNoData(&fs, config_.storage.data_dir, config::DataIn::kSubfolders, log_file));
    RETURN_IF_ERROR(config::CheckNoData(&fs, RaftLogOptionsOf(config_).dir,
                                        config::DataIn::kAnyEntry, log_file));
  }
  return config::CheckDataIdentity(command_.expected, *found, "store", config_.storage.data_dir);
}

absl::Status Node::Impl::LockFolder() {
  const std::string& dir = config_.storage.data_dir;
  if (absl::Status s = files_.CreateDirs(dir); !s.ok()) {
    return Annotate(s, "cannot create the data directory, see --data-dir");
  }
  if (files_.Exists(JoinPath(dir, "region-meta"))) {
    return FailedPrecondition("data directory {} belongs to a PD member; use another --data-dir",
                              dir);
  }
  auto lock = files_.Lock(JoinPath(dir, "LOCK"));
  if (absl::IsUnavailable(lock.status())) {
    return FailedPrecondition(
        "data directory {} is in use by another tikv-server: stop that process, or use another "
        "--data-dir",
        dir);
  }
  if (!lock.ok()) return Annotate(lock.status(), "cannot lock the data directory");
  folder_lock_ = *std::move(lock);
  return absl::OkStatus();
}

absl::Status Node::Impl::AwaitDisk(const std::function<bool()>& interrupted) {
  // Half of a region, perhaps, that nobody waits for any more.
  if (absl::Status s = SnapshotReceiver::CleanFolder(
          &files_, RaftStoreConfigOf(config_, memory_limit_).snapshot_dir);
      !s.ok()) {
    return ExplainOpen(s, "cannot clean up the snapshot directory");
  }
  if (absl::Status s = RemoveAll(&files_, ImportDir()); !s.ok()) {
    return ExplainOpen(s, "cannot clean up the import directory");
  }
  uint64_t room = 64 << 20;  // After a crash the engine flushes what its memtables held.
  for (const engine::RocksCfOptions& cf : EngineOptions(config_).cf)
    room = std::max(room, 2 * cf.write_buffer_bytes);
  std::vector<std::string> folders = {config_.storage.data_dir};
  if (!config_.raft_engine.dir.empty()) folders.push_back(config_.raft_engine.dir);
  return AwaitRoom(
      &files_, folders, room, interrupted, [this](const std::string& folder, uint64_t free) {
        constexpr std::string_view kText = "the disk is full, waiting for free space";
        LOG_WARN(log_, kText, {"folder", folder}, {"free_bytes", free});
        if (!config_.log.file.filename.empty()) {  // Which may stand on the same disk.
          log::PrintToStderr("tikv-server", fmt::format("{} (directory {})", kText, folder),
                             log_.style());
        }
      });
}

absl::Status Node::Impl::OpenData() {
  ASSIGN_OR_RETURN(keys_, encryption::KeyRing::Open(&files_, &clock_, config_.storage.data_dir,
                                                    config_.security.encryption));
  data_files_.emplace(&files_, keys_.get());
  if (const std::optional<NodeConfig> last = live_config_.ReadLast()) {
    last_vote_delay_ = RaftStoreConfigOf(*last, memory_limit_).vote_delay();
  }
  if (absl::Status s = live_config_.WriteLast(); !s.ok()) {
    return ExplainOpen(s, "cannot save the configuration in the data directory");
  }

  engine::RocksOptions options = EngineOptions(config_);
  options.write_summarizer = NewVersionSummarizer;
  if (config_.api() == ApiVersion::kV1) options.default_summarizer = NewRawKeySummarizer;
  options.write_prefix = VersionPrefixSize;
  options.tolerate_damage = true;
  options.keys = keys_.get();
  if (config_.api() != ApiVersion::kV1) AddTtlFilter(&options);
  raftlog::Options log_options = RaftLogOptionsOf(config_);
  log_options.keys = keys_.get();
  raftlog::PlaceReader entries(&files_, log_options);
  absl::Status resolved;
  options.resolve_reference = [&](std::string_view reference, engine::WriteBatch* batch) {
    resolved.Update(ResolveLogReference(&entries, reference, batch));
    return resolved;
  };
  auto engine = engine::OpenRocksEngine(options);
  if (!resolved.ok()) return ExplainMissingLog(ExplainUnresolved(resolved, log_options.dir));
  if (!engine.ok()) return ExplainOpen(engine.status(), "cannot open the storage engine");
  engine_ = *std::move(engine);
  ASSIGN_OR_RETURN(const int format, ReadRecordedFormat(*engine_));
  RETURN_IF_ERROR(CheckServerFormat("this tikv-server", kCurrentFormat, format));
  return engine_->UseFormat(format);
}

absl::Status Node::Impl::OpenRaftLog() {
  const std::string dir = RaftLogOptionsOf(config_).dir;
  if (const absl::Status s = CheckLogExists(*engine_, &files_, dir); !s.ok())
    return ExplainMissingLog(s);
  const MonotonicTime begin = clock_.Now();
  raftlog::Options log_options = RaftLogOptionsOf(config_);
  log_options.observer = &disk_inspector_;
  log_options.clock = &clock_;
  log_options.keys = keys_.get();
  log_options.closer = &background_;
  auto raft_log =
      raftlog::RaftLog::Open(&log_files_, std::move(log_options), Random(EntropySeed(), "raftlog"));
  if (!raft_log.ok()) return ExplainOpen(raft_log.status(), "cannot open the raft log");
  raft_log_ = *std::move(raft_log);
  if (const config::DataIdentity owner = OwnerOf(*raft_log_); !owner.empty()) {
    RETURN_IF_ERROR(config::CheckDataIdentity(command_.expected, owner, "store", dir));
  }
  RETURN_IF_ERROR(CheckLogOwner(*engine_, *raft_log_, dir));
  LOG_INFO(log_, "raft log replayed", {"bytes", raft_log_->Stats().disk_bytes},
           {"took_us", (clock_.Now() - begin) / std::chrono::microseconds(1)});
  engine_metrics_.emplace(engine_.get(), raft_log_.get(), &clock_, &metrics_);
  return absl::OkStatus();
}

// Whoever expects an identity discards a store whose disk is blank.  That must not happen to one
// whose log is only elsewhere, because raft-engine.dir has been added or removed.
absl::Status Node::Impl::ExplainMissingLog(const absl::Status& status) {
  const std::string& dir = config_.raft_engine.dir;
  const auto blank = [this](const std::string& folder) {
    return config::CheckNoData(&files_, folder, config::DataIn::kAnyEntry,
                               config_.log.file.filename)
        .ok();
  };
  const bool lost = absl::IsFailedPrecondition(status) && !dir.empty() && blank(dir) &&
                    blank(JoinPath(config_.storage.data_dir, "raft-engine"));
  if (lost) RETURN_IF_ERROR(config::CheckDataIdentity(command_.expected, {}, "store", dir));
  return status;
}

absl::Status Node::Impl::ExplainOpen(const absl::Status& status, std::string_view what) const {
  if (absl::IsResourceExhausted(status)) {
    return ResourceExhausted(
        "data directory {} cannot be opened: {}; free some disk space or raise the open file "
        "limit, then restart",
        config_.storage.data_dir, Message(status));
  }
  return Annotate(status, what);
}

void Node::Impl::AddTtlFilter(engine::RocksOptions* options) {
  ttl_filter_ = std::make_shared<TtlFilterFactory>(config_.api(), &clock_);
  for (const engine::Cf cf : engine::kDataCfs) {
    // API V2 keeps raw data in the default column family only.
    if (config_.api() == ApiVersion::kV2 && cf != engine::Cf::kDefault) continue;
    options->filters[static_cast<size_t>(cf)] = ttl_filter_;
  }
}

// A failed flush shows as a background error.
void Node::Impl::ReleaseIdleLogSegments() {
  completions_.PostAfter(std::chrono::minutes(1), [this] {
    background_.Post([this] {
      engine_->ReleaseIdleReferences().IgnoreError();
      ReleaseIdleLogSegments();
    });
  });
}

engine::RocksOptions Node::Impl::EngineOptions(const NodeConfig& config) {
  const auto space = files_.Space(config.storage.data_dir);
  if (space.ok() && space->capacity < kSmallDiskBytes) {
    LOG_INFO(log_, "capping RocksDB's buffers and files to fit a small disk, without blob files",
             {"capacity", space->capacity});
  }
  engine::RocksOptions options =
      RocksOptionsOf(config, config.memory_limit(), space.ok() ? space->capacity : 0);
  // The segments that the engine keeps take room on the Raft log's disk.
  options.max_referenced_bytes =
      std::min(options.max_referenced_bytes, RegionsConfig(config).max_log_bytes / 2);
  return options;
}

RaftStoreConfig Node::Impl::RegionsConfig(const NodeConfig& config) {
  const auto space = files_.Space(RaftLogOptionsOf(config).dir);
  return RaftStoreConfigOf(config, config.memory_limit(), space.ok() ? space->capacity : 0);
}

}  // namespace tikv::server
