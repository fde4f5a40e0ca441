// GcMetrics: what the GC worker has done.
#pragma once

#include "lib/metrics/metrics.h"

namespace tikv::server {

// Thread-safe.  The registry must outlive it.
struct GcMetrics {
  explicit GcMetrics(metrics::Registry* registry);

  // Counts the records in a WriteCommand that has been applied.
  void OnDeleted(std::string_view encoded);

  metrics::Counter& searches;  // Of one region each.
  metrics::Histogram& search_seconds;
  metrics::Counter& skipped_regions;
  metrics::Gauge& visited_regions;  // By the current pass.
  metrics::Counter& failures;
  metrics::Counter& read_records;

 private:
  metrics::Counter& written_bytes_;
  metrics::Family<metrics::Counter>& keys_;
  metrics::Counter& versions_ = keys_.With({"txn", "write", "processed_keys"});
  metrics::Counter& values_ = keys_.With({"txn", "default", "processed_keys"});
  metrics::Histogram& versions_per_key_;
};

}  // namespace tikv::server
