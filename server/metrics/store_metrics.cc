#include "server/metrics/store_metrics.h"

#include "server/admission/admission_controller.h"
#include "server/process/heap_profile.h"
#include "server/storage/raw/ttl_filter.h"
#include "server/storage/txn/txn_storage.h"

namespace tikv::server {

void CollectAllocator(metrics::Samples* samples) {
  for (const auto& [type, bytes] : AllocatorStats()) {
    samples->AddGauge("tikv_allocator_stats", "Memory allocator statistics.", {{"type", type}},
                      static_cast<double>(bytes));
  }
}

void CollectExpired(const TtlFilterFactory& filter, metrics::Samples* samples) {
  samples->AddCounter("tikv_ttl_expire_kv_count_total", "Expired values dropped.", {},
                      static_cast<double>(filter.dropped()));
  samples->AddCounter("tikv_ttl_expire_kv_size_total", "Bytes of expired values dropped.", {},
                      static_cast<double>(filter.dropped_bytes()));
}

void CollectTransactions(TxnStorage* storage, metrics::Samples* samples) {
  for (const char* name : {"tikv_scheduler_contex_total", "tikv_scheduler_running_commands"}) {
    samples->AddGauge(name, "Transaction commands in progress.", {},
                      static_cast<double>(storage->running()));
  }
  samples->AddGauge("tikv_concurrency_manager_max_ts", "Timestamp of the newest read.", {},
                    static_cast<double>(storage->max_ts()));
  samples->AddGauge("tikv_scheduler_writing_bytes", "Bytes being written by transaction commands.",
                    {}, static_cast<double>(storage->writing_bytes()));
  samples->AddGauge("tikv_pessimistic_lock_memory_size", "Bytes of pessimistic locks in memory.",
                    {}, static_cast<double>(storage->memory_lock_bytes()));
}

void CollectRejections(const AdmissionController& admission, metrics::Samples* samples) {
  const auto add = [samples](std::string_view reason, uint64_t count) {
    samples->AddCounter("tikv_admission_rejected_total",
                        "Requests and messages rejected because of overload.",
                        {{"reason", std::string(reason)}}, static_cast<double>(count));
  };
  for (uint8_t i = 0; i < static_cast<uint8_t>(Overload::kCount); ++i) {
    const auto reason = static_cast<Overload>(i);
    add(OverloadLabel(reason), admission.rejected(reason));
  }
  samples->AddGauge("tikv_scheduler_discard_ratio",
                    "Writes rejected because compaction is behind, per ten million.", {},
                    admission.write_pressure() * 10'000'000);
}

}  // namespace tikv::server
