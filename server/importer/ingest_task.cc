#include "server/importer/ingest_task.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <utility>

#include "lib/base/memcomparable.h"
#include "lib/base/status.h"
#include "proto/errorpb.pb.h"
#include "protocol/backup.h"
#include "server/codec/key_shapes.h"
#include "server/codec/keys.h"
#include "server/importer/chunk.h"
#include "server/importer/import_writer.h"

namespace tikv::server {
namespace {

constexpr Duration kBusyPause = std::chrono::milliseconds(100);
constexpr int kMaxBusyRetries = 300;
// Of the changes in one entry with tables.
constexpr size_t kMinTableBytes = 256 << 10, kMaxTableBytes = 6 << 20;

RegionError MustBeWrittenAgain(const absl::Status& reason) {
  auto error = std::make_unique<errorpb::Error>();
  error->set_message(std::string(Message(reason)));
  error->mutable_stale_command();
  return RegionError(std::move(error));
}

RegionError AfterPartialIngestion(RegionError error) {
  std::unique_ptr<errorpb::Error> told(error.Release());
  told->mutable_message()->append("; a part of the import may be visible until it is repeated");
  return RegionError(std::move(told));
}

// The current state of region `id` according to an EpochNotMatch, or null.
const metapb::Region* CurrentRegion(const RegionError& error, RegionId id) {
  for (const metapb::Region& region : error.proto().epoch_not_match().current_regions()) {
    if (region.id() == id.value) return &region;
  }
  return nullptr;
}

// One step runs at a time, always on the pool.
class IngestTask : public std::enable_shared_from_this<IngestTask> {
 public:
  IngestTask(IngestJob job, IngestPorts ports, Callback<IngestOutcome> done)
      : job_(std::move(job)), ports_(ports), done_(std::move(done)) {}

  void Start() {
    ports_.engine->AsyncRead(job_.header, [self = shared_from_this()](ReadResult read) {
      self->ports_.pool->Post(
          [self, read = std::move(read)]() mutable { self->Begin(std::move(read)); });
    });
  }

 private:
  void Begin(ReadResult read) {
    if (RegionError error = NameFiles()) return Finish(std::move(error), false);
    if (read.error) return Fail(std::move(read.error));
    for (const import_sstpb::SSTMeta& meta : job_.files) {
      const uint64_t version = meta.region_epoch().version();
      if (version == read.view.region().version) continue;
      return Finish(RegionError::EpochNotMatch(
                        fmt::format("region {} has version {}, but the file was written for {}",
                                    meta.region_id(), read.view.region().version, version),
                        {}),
                    IsStale(read.view.region().version));
    }
    for (const std::string& name : names_) {
      if (RegionError error = OpenFile(name, read.view)) return Fail(std::move(error));
    }
    // A standby imports all the time, and has neither backups nor watches to tell.
    if (read.view.region().fence == protocol::FenceKind::kStandby) return WriteNextChunk();
    std::optional<protocol::RangeChange> change = ChangeOfFiles();
    if (ports_.changes == nullptr || change == announced_) return WriteNextChunk();
    if (announced_)
      return Fail(RegionError::ServerIsBusy("a file was replaced during its ingestion"));
    announced_ = std::move(change);
    Announce();
  }

  // nullopt without write records: values alone are invisible, and raw data has no increments.
  std::optional<protocol::RangeChange> ChangeOfFiles() const {
    std::optional<protocol::RangeChange> change;
    for (const auto& file : files_) {
      if (!file->keys().has_records) continue;
      const std::string start = PlainBound(WithoutVersionSuffix(file->keys().first));
      const std::string end = PlainBound(WithoutVersionSuffix(file->keys().last)) + '\0';
      if (!change) change = protocol::RangeChange{start, end};
      change->start = std::min(change->start, start);
      change->end = std::max(change->end, end);
    }
    return change;
  }

  // Closes the files and starts over, because a call to PD may outlive the staging area.
  void Announce() {
    files_.clear();
    ports_.changes->Begin(
        *announced_, [self = shared_from_this()](RegionError error, RangeChangeLog::Entry entry) {
          if (error) return std::move(self->done_)({std::move(error), {}});
          self->recorded_ = std::move(entry);
          self->ports_.pool->Post([self] { self->Start(); });
        });
  }

  RegionError NameFiles() {
    // No reader may see a write record before its value.
    std::stable_partition(job_.files.begin(), job_.files.end(),
                          [](const import_sstpb::SSTMeta& meta) {
                            return meta.cf_name() != engine::CfName(engine::Cf::kWrite);
                          });
    for (const import_sstpb::SSTMeta& meta : job_.files) {
      absl::StatusOr<std::string> name = DownloadedName(meta);
      if (name.ok() && !ports_.staging->Contains(*name)) name = StagedName(meta);
      if (!name.ok()) return RegionError::FromMessage(std::string(Message(name.status())));
      if (meta.region_id() != job_.header.region.value) {
        return RegionError::FromMessage(
            fmt::format("import file {} is not for region {}", *name, job_.header.region.value));
      }
      // Clients of TiKV may name a file once per column family.
      if (std::ranges::find(names_, *name) == names_.end()) names_.push_back(*std::move(name));
    }
    return {};
  }

  RegionError OpenFile(const std::string& name, const RegionView& view) {
    auto file = ports_.staging->Open(name);
    if (absl::IsUnavailable(file.status())) {
      return RegionError::ServerIsBusy(std::string(Message(file.status())));
    }
    if (!file.ok()) return MustBeWrittenAgain(file.status());
    for (const std::string* key : {&(*file)->keys().first, &(*file)->keys().last}) {
      if (!view.Contains(*key)) return view.KeyNotInRegion(*key);
    }
    // Backups and watches look for an import's rows only until its end.  A restore's fence keeps
    // them out until PD has passed its rows.
    const uint64_t commit_ts = (*file)->keys().newest_commit_ts;
    if (recorded_ && job_.header.flashback_ts == 0 && commit_ts > recorded_->change.begin_ts) {
      return RegionError::FromMessage(
          fmt::format("the import's commit timestamp {} is ahead of PD's current timestamp {}",
                      commit_ts, recorded_->change.begin_ts));
    }
    files_.push_back(*std::move(file));
    return {};
  }

  // Empty at the end of the file.
  absl::StatusOr<WriteCommand> NextCommand(StagingArea::Handle* file) const {
    if (job_.new_table) {
      ASSIGN_OR_RETURN(const auto chunks,
                       file->Peek(std::min(kMaxTableBytes, job_.max_entry_bytes / 4 * 3)));
      size_t bytes = 0;
      for (const std::string& chunk : chunks) bytes += chunk.size();
      if (bytes >= kMinTableBytes) {
        absl::StatusOr<WriteCommand> tables = BuildTables(chunks, job_.new_table);
        if (!tables.ok() || tables->byte_size() <= job_.max_entry_bytes) return tables;
      }
    }
    ASSIGN_OR_RETURN(const auto chunks, file->Peek(0));
    return chunks.empty() ? WriteCommand() : DecodeChunk(chunks.front());
  }

  void WriteNextChunk() {
    for (; current_ < files_.size(); ++current_) {
      absl::StatusOr<WriteCommand> command = NextCommand(files_[current_].get());
      if (!command.ok()) return Finish(MustBeWrittenAgain(command.status()), true);
      if (command->empty()) continue;
      if (RegionError error = job_.interruption()) return Fail(std::move(error));
      if (RegionError late = recorded_ ? ports_.changes->CheckInTime(*recorded_) : RegionError())
        return Fail(std::move(late));
      next_key_ = command->first_key();
      return ports_.engine->AsyncWrite(
          job_.header, *std::move(command), [self = shared_from_this()](WriteResult result) {
            self->ports_.pool->Post([self, error = std::move(result.error)]() mutable {
              self->OnWritten(std::move(error));
            });
          });
    }
    Finish({}, true);
  }

  void OnWritten(RegionError error) {
    if (!error) {
      files_[current_]->Consume();
      busy_retries_ = 0;
      outcome_ = RangeChangeLog::Outcome::kChanged;
    } else if (error.proto().has_server_is_busy() && ++busy_retries_ <= kMaxBusyRetries) {
      return RetryLater();
    } else if (!FollowSplit(error)) {
      if (error.proto().has_stale_command()) outcome_ = RangeChangeLog::Outcome::kUnknown;
      return Fail(std::move(error));
    }
    WriteNextChunk();
  }

  // While compaction is behind, the store rejects a share of all writes.  Passing each rejection on
  // would use up the client's retries long before the end of a large file.
  void RetryLater() {
    ports_.timers->PostAfter(kBusyPause, [self = shared_from_this()]() mutable {
      TaskRunner* pool = self->ports_.pool;
      pool->Post([self = std::move(self)] { self->WriteNextChunk(); });
    });
  }

  // A large import makes its own region split.  The rightmost part keeps the region's id and
  // usually contains all the keys that remain, so there is no need to start over.
  bool FollowSplit(const RegionError& error) {
    const metapb::Region* region = CurrentRegion(error, job_.header.region);
    if (region == nullptr || region->region_epoch().version() <= job_.header.version) return false;
    const auto inside = [region](std::string_view key) {
      return InRange(key, region->start_key(), region->end_key());
    };
    for (size_t i = current_; i < files_.size(); ++i) {
      const StagedKeys& keys = files_[i]->keys();
      if (!inside(i == current_ ? next_key_ : keys.first) || !inside(keys.last)) return false;
    }
    job_.header.version = region->region_epoch().version();
    job_.header.conf_ver = region->region_epoch().conf_ver();
    return true;
  }

  bool IsStale(uint64_t region_version) const {
    return std::ranges::all_of(job_.files, [region_version](const import_sstpb::SSTMeta& meta) {
      return meta.region_epoch().version() < region_version;
    });
  }

  // Keeps the files for a retry, unless the error shows that none can succeed.
  void Fail(RegionError error) {
    const metapb::Region* region = CurrentRegion(error, job_.header.region);
    const bool hopeless = error.proto().has_key_not_in_region() ||
                          error.proto().has_raft_entry_too_large() ||
                          (region != nullptr && IsStale(region->region_epoch().version()));
    Finish(std::move(error), hopeless);
  }

  void Finish(RegionError error, bool discard_files) {
    if (error && outcome_ != RangeChangeLog::Outcome::kUnchanged)
      error = AfterPartialIngestion(std::move(error));
    IngestOutcome outcome{std::move(error), {}};
    if (discard_files) outcome.obsolete_files = std::move(names_);
    for (const std::string& name : outcome.obsolete_files) ports_.staging->RemoveByPrefix(name);
    files_.clear();  // Before the answer, or an immediate retry would find them in use.
    if (!recorded_) return std::move(done_)(std::move(outcome));
    ports_.changes->End(
        *std::move(recorded_), outcome_,
        [outcome = std::move(outcome), done = std::move(done_)](RegionError unreported) mutable {
          if (!outcome.error) outcome.error = std::move(unreported);
          std::move(done)(std::move(outcome));
        });
  }

  IngestJob job_;
  const IngestPorts ports_;
  Callback<IngestOutcome> done_;

  std::vector<std::string> names_;
  std::vector<std::unique_ptr<StagingArea::Handle>> files_;  // Parallel to `names_`.
  size_t current_ = 0;                                       // Index of the file being replayed.
  std::string next_key_;  // The first key of the chunk being written.
  int busy_retries_ = 0;  // Of that chunk.

  std::optional<protocol::RangeChange> announced_;
  std::optional<RangeChangeLog::Entry> recorded_;
  RangeChangeLog::Outcome outcome_ = RangeChangeLog::Outcome::kUnchanged;
};

}  // namespace

void RunIngest(IngestJob job, IngestPorts ports, Callback<IngestOutcome> done) {
  std::make_shared<IngestTask>(std::move(job), ports, std::move(done))->Start();
}

}  // namespace tikv::server
