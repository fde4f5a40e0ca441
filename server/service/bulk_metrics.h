// What the backup and import services count, under TiKV's names.
#pragma once

#include "lib/env/clock.h"
#include "lib/metrics/metrics.h"

namespace backup {
class BackupResponse;
}

namespace tikv::server {

// Thread-safe.  The registry must outlive it.
class BackupMetrics {
 public:
  explicit BackupMetrics(metrics::Registry* registry);

  // A part of a backup has been scanned and written, or has failed.
  void OnPart(const backup::BackupResponse& response, Duration took) const;
  void OnRefused() const { errors_.With({"other"}).Add(); }

 private:
  metrics::Counter& written_bytes_;
  metrics::Family<metrics::Histogram>& file_bytes_;
  metrics::Family<metrics::Histogram>& seconds_;
  metrics::Family<metrics::Counter>& errors_;
};

// Thread-safe.  The registry must outlive it; several objects may share one.
class ImportMetrics {
 public:
  explicit ImportMetrics(metrics::Registry* registry);

  void OnDownloaded(uint64_t staged_bytes, Duration queued, Duration took) const;
  // `type`: txn, raw.
  void OnWritten(std::string_view type, uint64_t keys, uint64_t bytes) const;
  void OnIngested(Duration took) const;
  // `step`: download, ingest.  `error` must be one of a few names.
  void OnError(std::string_view step, std::string_view error) const {
    errors_.With({step, error}).Add();
  }

 private:
  metrics::Counter& restored_bytes_;
  metrics::Histogram& download_bytes_;
  metrics::Family<metrics::Histogram>& download_seconds_;
  metrics::Family<metrics::Counter>& written_keys_;
  metrics::Family<metrics::Counter>& written_bytes_;
  metrics::Family<metrics::Histogram>& ingest_seconds_;
  metrics::Family<metrics::Counter>& errors_;
};

}  // namespace tikv::server
