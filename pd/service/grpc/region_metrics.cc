#include "pd/service/grpc/region_metrics.h"

namespace tikv::pd {
namespace {

std::vector<double> Bounds() { return metrics::ExponentialBounds(0.0005, 2, 13); }

RegionMetrics::Queries QueriesBy(metrics::Registry* registry, std::string_view count_type,
                                 std::string_view seconds_type) {
  return {
      registry->AddCounter("pd_core_query_region_count", "Regions queried.", {"type", count_type}),
      registry->AddHistogram("pd_core_query_region_duration_seconds",
                             "Time to look up the regions of a QueryRegion message.", Bounds(),
                             {"type", seconds_type})};
}

}  // namespace

RegionMetrics::RegionMetrics(metrics::Registry* registry)
    : query_seconds(registry->AddHistogram("pd_server_query_region_duration_seconds",
                                           "Time to answer a QueryRegion message.", Bounds())),
      by_key(QueriesBy(registry, "keys", "by-keys")),
      by_prev_key(QueriesBy(registry, "prev-keys", "by-prev-keys")),
      by_id(QueriesBy(registry, "ids", "by-ids")),
      calls_(registry->AddCounterFamily("pd_server_region_request_cnt", "Region lookup requests.",
                                        {"request", "caller_id", "caller_component", "event"})) {}

}  // namespace tikv::pd
