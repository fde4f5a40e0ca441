// What the store reports about coprocessor requests, to TiDB and to Prometheus.
#pragma once

#include <array>
#include <string_view>

#include "lib/env/clock.h"
#include "lib/metrics/metrics.h"
#include "proto/kvrpcpb_txn.pb.h"

namespace tikv::copr {

// The values of coprocessor.Request.tp.
inline constexpr int64_t kQueryRequest = 103;
inline constexpr int64_t kAnalyzeRequest = 104;
inline constexpr int64_t kChecksumRequest = 105;

// Of one request on one region.
struct RequestFigures {
  // For EXPLAIN ANALYZE and the slow query log.
  void Describe(kvrpcpb::ExecDetailsV2* details) const;

  Duration total{0};
  Duration waiting{0};   // Until its first slice.
  Duration busy{0};      // In its slices.
  Duration scanning{0};  // The part of that spent reading.
  uint64_t rows = 0;
  uint64_t bytes = 0;
  uint64_t versions = 0;
  uint64_t reply_bytes = 0;
};

// The tikv_coprocessor_* metrics.  Thread-safe.
class RequestMetrics {
 public:
  explicit RequestMetrics(metrics::Registry* registry);
  // `failure_reason` is empty for a request that succeeded.
  void Record(int64_t request_type, const RequestFigures& figures, std::string_view failure_reason);

 private:
  struct ByType {
    metrics::Histogram* total;
    metrics::Histogram* busy;
    metrics::Histogram* waiting;
    metrics::Histogram* rows;
    metrics::Counter* processed_keys;
  };

  std::array<ByType, 3> by_type_;
  metrics::Family<metrics::Counter>& errors_;
  metrics::Counter& reply_bytes_;
  metrics::Counter& queries_;
};

}  // namespace tikv::copr
