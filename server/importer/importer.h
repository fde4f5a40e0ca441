// Importer: the store's side of a bulk import.  See README.md.
#pragma once

#include <absl/status/statusor.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "lib/env/executor.h"
#include "server/importer/import_writer.h"
#include "server/importer/ingest_task.h"
#include "server/importer/staging_area.h"

namespace tikv::server {

// All of them must outlive the importer, and `pool` and `timers` must stop before it is destroyed.
struct ImporterDependencies {
  StagingArea* staging = nullptr;
  ReplicatedEngine* engine = nullptr;
  Clock* clock = nullptr;
  TaskRunner* pool = nullptr;  // Its tasks block on the disk.
  Executor* timers = nullptr;
  // Returns the current settings.
  std::function<ImportWriterOptions()> writer_options;
  // Removes the named files from the region's other replicas.
  std::function<void(RegionId, std::vector<std::string>)> clear_on_peers;
  // Returns IngestJob::new_table.
  std::function<TableFactory()> tables = [] { return TableFactory(); };
  const RangeChangeLog* changes = nullptr;
};

// Thread-safe.
class Importer {
 public:
  static constexpr int kMaxConcurrentIngests = 64;
  static constexpr size_t kMaxFilesPerIngest = 256;
  static constexpr Duration kImportModeTimeout = std::chrono::minutes(10);

  explicit Importer(ImporterDependencies deps) : deps_(std::move(deps)) {}

  // From now on, removes idle files once a minute.
  void StartExpiry();

  // These block on the disk.
  absl::StatusOr<std::unique_ptr<ImportWriter>> NewDownloadWriter(
      const import_sstpb::SSTMeta& meta);
  absl::StatusOr<std::unique_ptr<ImportWriter>> NewWriter(const import_sstpb::SSTMeta& meta);
  void ClearFiles(std::string_view prefix) { deps_.staging->RemoveByPrefix(prefix); }

  // See RunIngest.  Also ServerIsBusy while suspended, at the concurrency limit, or once
  // `cancelled` returns true.  Without files it only reports whether the store is busy.
  void Ingest(RequestHeader header, std::vector<import_sstpb::SSTMeta> files,
              std::function<bool()> cancelled, Callback<RegionError> done);

  // Rejects ingestion for `duration`, replacing any earlier suspension; zero resumes it.  Returns
  // whether it was suspended before.
  bool Suspend(Duration duration);

  // Import mode is only recorded, because ingestion needs no special engine settings.
  void SetImportMode(bool on);
  bool import_mode() const;

 private:
  RegionError CheckNotSuspended() const;

  const ImporterDependencies deps_;
  std::atomic<int> running_ingests_{0};
  std::atomic<int64_t> suspended_until_nanos_{INT64_MIN};
  std::atomic<int64_t> import_mode_until_nanos_{INT64_MIN};
};

}  // namespace tikv::server
