#include "server/coprocessor/request_metrics.h"

namespace tikv::copr {

void RequestFigures::Describe(kvrpcpb::ExecDetailsV2* details) const {
  kvrpcpb::TimeDetailV2* times = details->mutable_time_detail_v2();
  times->set_wait_wall_time_ns(waiting.count());
  times->set_process_wall_time_ns(busy.count());
  times->set_process_suspend_wall_time_ns((total - waiting - busy).count());
  times->set_kv_read_wall_time_ns(scanning.count());
  times->set_total_rpc_wall_time_ns(total.count());
  kvrpcpb::ScanDetailV2* scan = details->mutable_scan_detail_v2();
  scan->set_processed_versions(rows);
  scan->set_processed_versions_size(bytes);
  scan->set_total_versions(versions);
}

RequestMetrics::RequestMetrics(metrics::Registry* registry)
    : errors_(registry->AddCounterFamily("tikv_coprocessor_request_error",
                                         "Coprocessor requests that returned no result.",
                                         {"reason"})),
      reply_bytes_(
          registry->AddCounter("tikv_coprocessor_response_bytes", "Bytes of coprocessor results.")),
      queries_(registry->AddCounter("tikv_coprocessor_dag_request_count",
                                    "Coprocessor requests with a query plan.",
                                    {"vec_type", "batch"})) {
  const std::vector<double> seconds = metrics::ExponentialBounds(0.00001, 2, 26);
  auto& total = registry->AddHistogramFamily(
      "tikv_coprocessor_request_duration_seconds",
      "Time from a coprocessor request's arrival to its reply.", {"req"}, seconds);
  auto& busy = registry->AddHistogramFamily("tikv_coprocessor_request_handle_seconds",
                                            "Time that a coprocessor request ran on a thread.",
                                            {"req"}, seconds);
  auto& waiting = registry->AddHistogramFamily("tikv_coprocessor_request_wait_seconds",
                                               "Time that a coprocessor request waited to start.",
                                               {"req", "type"}, seconds);
  auto& rows = registry->AddHistogramFamily("tikv_coprocessor_scan_keys",
                                            "Rows that a coprocessor request read.",
                                            {"req", "kind"}, metrics::ExponentialBounds(1, 2, 20));
  auto& details =
      registry->AddCounterFamily("tikv_coprocessor_scan_details",
                                 "Keys that coprocessor requests have read.", {"req", "cf", "tag"});
  size_t i = 0;
  for (const std::string_view type : {"select", "analyze_table", "checksum_table"}) {
    by_type_[i++] = {&total.With({type}), &busy.With({type}), &waiting.With({type, "all"}),
                     &rows.With({type, "processed_keys"}),
                     &details.With({type, "write", "processed_keys"})};
  }
  for (const std::string_view reason : {"bad_request", "meet_lock", "region_error", "other"}) {
    errors_.With({reason});
  }
}

void RequestMetrics::Record(int64_t request_type, const RequestFigures& figures,
                            std::string_view failure_reason) {
  if (!failure_reason.empty()) errors_.With({failure_reason}).Add();
  if (request_type < kQueryRequest || request_type > kChecksumRequest) return;
  const ByType& of_type = by_type_[request_type - kQueryRequest];
  of_type.total->Observe(figures.total);
  of_type.busy->Observe(figures.busy);
  of_type.waiting->Observe(figures.waiting);
  of_type.rows->Observe(static_cast<double>(figures.rows));
  of_type.processed_keys->Add(figures.rows);
  if (request_type == kQueryRequest) queries_.Add();
  reply_bytes_.Add(figures.reply_bytes);
}

}  // namespace tikv::copr
