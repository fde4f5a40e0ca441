#include "server/importer/importer.h"

#include <utility>

#include "lib/base/status.h"

namespace tikv::server {

void Importer::StartExpiry() {
  deps_.timers->PostAfter(std::chrono::minutes(1), [this] {
    deps_.pool->Post([this] {
      deps_.staging->RemoveIdle();
      StartExpiry();
    });
  });
}

absl::StatusOr<std::unique_ptr<ImportWriter>> Importer::NewWriter(
    const import_sstpb::SSTMeta& meta) {
  ASSIGN_OR_RETURN(const std::string name, StagedName(meta));
  ASSIGN_OR_RETURN(auto file, deps_.staging->Create(name));
  return std::make_unique<ImportWriter>(meta, std::move(file), deps_.writer_options());
}

absl::StatusOr<std::unique_ptr<ImportWriter>> Importer::NewDownloadWriter(
    const import_sstpb::SSTMeta& meta) {
  ASSIGN_OR_RETURN(const std::string name, DownloadedName(meta));
  ASSIGN_OR_RETURN(auto file, deps_.staging->Create(name));
  return std::make_unique<ImportWriter>(meta, std::move(file), deps_.writer_options());
}

void Importer::Ingest(RequestHeader header, std::vector<import_sstpb::SSTMeta> files,
                      std::function<bool()> cancelled, Callback<RegionError> done) {
  if (RegionError error = CheckNotSuspended(); error || files.empty()) {
    return std::move(done)(std::move(error));
  }
  if (files.size() > kMaxFilesPerIngest) {
    return std::move(done)(RegionError::FromMessage(
        fmt::format("{} files in one request; the limit is {}", files.size(), kMaxFilesPerIngest)));
  }
  if (++running_ingests_ > kMaxConcurrentIngests) {
    --running_ingests_;
    return std::move(done)(RegionError::ServerIsBusy("too many files are being ingested"));
  }
  header.replica_read = header.stale_read = false;
  const auto interruption = [this, deadline = header.deadline, cancelled = std::move(cancelled)] {
    if (cancelled()) return RegionError::ServerIsBusy("the call was cancelled");
    if (deps_.clock->Now() >= deadline) return RegionError::ServerIsBusy("deadline is exceeded");
    return CheckNotSuspended();
  };
  RunIngest({header, std::move(files), interruption, deps_.tables(),
             deps_.writer_options().max_entry_bytes},
            {deps_.staging, deps_.engine, deps_.pool, deps_.timers, deps_.changes},
            [this, region = header.region, done = std::move(done)](IngestOutcome outcome) mutable {
              --running_ingests_;
              if (!outcome.obsolete_files.empty()) {
                deps_.clear_on_peers(region, std::move(outcome.obsolete_files));
              }
              std::move(done)(std::move(outcome.error));
            });
}

bool Importer::Suspend(Duration duration) {
  const MonotonicTime now = deps_.clock->Now();
  return suspended_until_nanos_.exchange((now + duration).nanos) > now.nanos;
}

void Importer::SetImportMode(bool on) {
  import_mode_until_nanos_ = on ? (deps_.clock->Now() + kImportModeTimeout).nanos : INT64_MIN;
}

bool Importer::import_mode() const { return deps_.clock->Now().nanos < import_mode_until_nanos_; }

RegionError Importer::CheckNotSuspended() const {
  const MonotonicTime until{suspended_until_nanos_};
  const MonotonicTime now = deps_.clock->Now();
  if (now >= until) return {};
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - now);
  return RegionError::ServerIsBusy("imports are suspended", static_cast<uint64_t>(left.count()));
}

}  // namespace tikv::server
