// Downloader: stages the files of a backup, to be ingested like any import.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "server/backup/external_storage.h"
#include "server/importer/importer.h"
#include "server/port/region_admin.h"

namespace tikv::server {

// Everything must outlive the downloader, and keep answering while it works.
struct DownloaderDependencies {
  ApiVersion api = ApiVersion::kV1;
  const ExternalStorage* storage = nullptr;
  Importer* importer = nullptr;
  StagingArea* staging = nullptr;
  RegionAdmin* regions = nullptr;
  Clock* clock = nullptr;
  tikv::Threads* threads = nullptr;
  std::function<bool()> disk_full;
};

// Thread-safe.
class Downloader {
 public:
  explicit Downloader(DownloaderDependencies deps)
      : deps_(std::move(deps)), limiter_(deps_.clock, 0) {}

  // Stages all that the request selects, or nothing.  `sha256` is checked unless it is empty.
  // For `newest_only`, see protocol::kNewestVersionsHeader.
  // Blocks.
  absl::StatusOr<import_sstpb::DownloadResponse> Download(
      const import_sstpb::DownloadRequest& request, std::string_view sha256, bool newest_only,
      const CancelCheck& cancelled);

  // All downloads together keep to the lowest limit of any task.
  absl::Status SetSpeedLimit(const import_sstpb::SetDownloadSpeedLimitRequest& request);

 private:
  struct SpeedLimit {
    uint64_t bytes_per_second = 0;
    MonotonicTime until;
  };

  absl::StatusOr<std::unique_ptr<File>> Fetch(const import_sstpb::DownloadRequest& request,
                                              std::string_view sha256,
                                              const CancelCheck& cancelled);
  absl::Status Stage(const import_sstpb::DownloadRequest& request, const File& table,
                     bool newest_only, const CancelCheck& cancelled, ImportWriter* writer) const;
  absl::Status CheckDisk() const;
  void UpdateRate();

  const DownloaderDependencies deps_;
  RateLimiter limiter_;
  Mutex mutex_;
  std::map<std::string, SpeedLimit> limits_ ABSL_GUARDED_BY(mutex_);  // By task.
};

}  // namespace tikv::server
