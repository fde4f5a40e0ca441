#include "server/service/bulk_metrics.h"

#include "proto/brpb.pb.h"

namespace tikv::server {
namespace {

using metrics::ExponentialBounds;

std::string_view BackupErrorLabel(const backup::Error& error) {
  if (error.has_kv_error()) return "key_is_locked";
  if (!error.has_region_error()) return "other";
  return error.region_error().has_not_leader() ? "not_leader" : "region_error";
}

}  // namespace

BackupMetrics::BackupMetrics(metrics::Registry* registry)
    : written_bytes_(registry->AddCounter("tikv_backup_written_bytes_total",
                                          "Bytes of backup files that this store has written.")),
      file_bytes_(registry->AddHistogramFamily("tikv_backup_range_size_bytes",
                                               "Size of backup files.", {"cf"},
                                               ExponentialBounds(4096, 2, 20))),
      seconds_(registry->AddHistogramFamily("tikv_backup_range_duration_seconds",
                                            "Time to scan a range into backup files.", {"type"},
                                            ExponentialBounds(0.01, 2, 16))),
      errors_(registry->AddCounterFamily("tikv_backup_error_counter",
                                         "Backups and parts of them that failed.", {"error"})) {}

void BackupMetrics::OnPart(const backup::BackupResponse& response, Duration took) const {
  for (const backup::File& file : response.files()) {
    written_bytes_.Add(file.size());
    file_bytes_.With({file.cf()}).Observe(static_cast<double>(file.size()));
  }
  if (response.has_error()) return errors_.With({BackupErrorLabel(response.error())}).Add();
  seconds_.With({"scan"}).Observe(took);
}

ImportMetrics::ImportMetrics(metrics::Registry* registry)
    : restored_bytes_(registry->AddCounter(
          "tikv_backup_restored_bytes_total",
          "Bytes of keys and values that this store has staged from backups.")),
      download_bytes_(registry->AddHistogram("tikv_import_download_bytes",
                                             "Bytes staged by a download.",
                                             ExponentialBounds(16, 2, 20))),
      download_seconds_(registry->AddHistogramFamily(
          "tikv_import_download_duration",
          "Time that downloads wait, and take to read and stage a file.", {"type"},
          ExponentialBounds(0.01, 2, 20))),
      written_keys_(registry->AddCounterFamily(
          "tikv_import_local_write_keys", "Keys that clients have streamed for import.", {"type"})),
      written_bytes_(registry->AddCounterFamily("tikv_import_local_write_bytes",
                                                "Bytes of the keys and values streamed for import.",
                                                {"type"})),
      ingest_seconds_(registry->AddHistogramFamily("tikv_import_ingest_duration",
                                                   "Time to ingest staged files.", {"type"},
                                                   ExponentialBounds(0.01, 2, 20))),
      errors_(registry->AddCounterFamily("tikv_import_error_counter",
                                         "Downloads and ingestions that failed.",
                                         {"type", "error"})) {}

void ImportMetrics::OnDownloaded(uint64_t staged_bytes, Duration queued, Duration took) const {
  restored_bytes_.Add(staged_bytes);
  download_bytes_.Observe(static_cast<double>(staged_bytes));
  download_seconds_.With({"queue"}).Observe(queued);
  download_seconds_.With({"read"}).Observe(took);
}

void ImportMetrics::OnWritten(std::string_view type, uint64_t keys, uint64_t bytes) const {
  written_keys_.With({type}).Add(keys);
  written_bytes_.With({type}).Add(bytes);
}

void ImportMetrics::OnIngested(Duration took) const {
  ingest_seconds_.With({"ingest"}).Observe(took);
}

}  // namespace tikv::server
