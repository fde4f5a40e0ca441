// GcWorker: frees the room of versions that nobody may read any more.
#pragma once

#include <chrono>
#include <vector>

#include "lib/log/logger.h"
#include "lib/metrics/metrics.h"
#include "server/port/region_admin.h"
#include "server/storage/txn/txn_storage.h"

namespace tikv::server {

// All must outlive the worker; threads are stopped before it goes.
struct GcDependencies {
  TxnStorage* storage = nullptr;
  RegionAdmin* regions = nullptr;
  Clock* clock = nullptr;
  Executor* strand = nullptr;
  TimestampSource safe_point;
  log::Logger log;
};

// Clients move the safe point in PD, after they have resolved all older locks.  Whenever it has
// moved, the regions that this store leads are swept, one batch at a time and through Raft.  One
// that changes its range or leader meanwhile may keep its garbage until the next move.
class GcWorker {
 public:
  static constexpr std::chrono::seconds kPollInterval{10};

  GcWorker(GcDependencies deps, metrics::Registry* registry);

  void Start() { Rest(); }

 private:
  // The steps, each on the strand.
  void Rest();
  void OnSafePoint(absl::StatusOr<uint64_t> safe_point);
  void OnRegions(std::vector<RegionId> regions);
  void NextRegion();
  void OnRegion(absl::StatusOr<RegionDetails> details);
  void OnSwept(kvrpcpb::GCResponse response);

  template <class Result>
  Callback<Result> Then(void (GcWorker::*step)(Result));

  GcDependencies deps_;
  uint64_t safe_point_ = 0;
  std::vector<RegionId> left_;
  metrics::Gauge& safe_point_gauge_;
  metrics::Counter& sweeps_;
  metrics::Counter& failures_;
};

}  // namespace tikv::server
