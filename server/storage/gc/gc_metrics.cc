#include "server/storage/gc/gc_metrics.h"

#include <utility>

#include "server/codec/keys.h"
#include "server/codec/timestamp.h"
#include "server/port/write_command.h"

namespace tikv::server {

GcMetrics::GcMetrics(metrics::Registry* registry)
    : searches(registry->AddCounter("tikv_gcworker_gc_tasks_vec", "GC runs over a region.",
                                    {"task", "gc"})),
      search_seconds(registry->AddHistogram(
          "tikv_gcworker_gc_task_duration_vec", "Duration of completed GC runs over a region.",
          metrics::ExponentialBounds(0.00001, 2, 26), {"task", "gc"})),
      skipped_regions(
          registry->AddCounter("tikv_storage_gc_skipped_counter",
                               "Regions that GC skipped because of their files' summaries.")),
      visited_regions(registry->AddGauge("tikv_gcworker_autogc_processed_regions",
                                         "Regions that the current GC pass has reached.",
                                         {"type", "scan"})),
      failures(registry->AddCounter("tikv_gcworker_gc_task_fail_vec",
                                    "GC runs that did not complete.", {"task", "gc"})),
      read_records(registry->AddCounter("tikv_gcworker_read_records_total",
                                        "Records that GC has read to find garbage.")),
      written_bytes_(registry->AddCounter("tikv_gcworker_written_bytes_total",
                                          "Bytes of the deletions that GC has replicated.")),
      keys_(registry->AddCounterFamily("tikv_gcworker_gc_keys", "Records that GC has deleted.",
                                       {"key_mode", "cf", "tag"})),
      versions_per_key_(registry->AddHistogram(
          "tikv_storage_mvcc_gc_delete_versions", "Versions of a key that GC has deleted at once.",
          metrics::ExponentialBounds(1, 2, 30), {"key_mode", "txn"})) {}

void GcMetrics::OnDeleted(std::string_view encoded) {
  written_bytes_.Add(encoded.size());
  std::string_view key;
  double versions = 0;  // Of that key.
  while (const std::optional<WriteOperation> op = WriteOperation::Take(&encoded)) {
    if (op->cf != engine::Cf::kWrite) {
      values_.Add();
      continue;
    }
    const std::string_view next = op->data_key.substr(0, op->data_key.size() - kTimestampBytes);
    if (std::exchange(key, next) != next && versions > 0)
      versions_per_key_.Observe(std::exchange(versions, 0));
    ++versions;
    versions_.Add();
  }
  if (versions > 0) versions_per_key_.Observe(versions);
}

}  // namespace tikv::server
