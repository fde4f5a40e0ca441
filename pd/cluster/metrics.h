// What a leading PD counts of heartbeats, operators and schedulers, under the original's names.
#pragma once

#include <absl/container/node_hash_map.h>

#include <cstdint>
#include <string>
#include <string_view>

#include "lib/env/clock.h"
#include "lib/metrics/concurrency.h"
#include "lib/metrics/metrics.h"
#include "pd/cluster/heartbeat_stages.h"
#include "pd/core/store.h"
#include "pd/schedule/observer.h"

namespace tikv::pd {

// Calls under way at a time, by API: pd_server_api_concurrency.  `kind`: grpc, http.
metrics::ConcurrencyFamily ApiConcurrency(metrics::Registry* registry, std::string_view kind);

// Guarded by Cluster's lock, but for the registry's own handles, which are thread-safe.
class ClusterMetrics : public OperatorObserver, public ScheduleObserver {
 public:
  // The registry must outlive this object.
  explicit ClusterMetrics(metrics::Registry* registry);

  // What is counted of one store.
  struct OfStore {
    std::string address;
    metrics::Counter* reports = nullptr;
    metrics::Counter* refused = nullptr;
    metrics::Counter* bound = nullptr;
    metrics::Counter* commands = nullptr;  // As region heartbeats...
    metrics::Counter* messages = nullptr;  // ...and as messages of the stream.
    metrics::Histogram* region_heartbeat = nullptr;
    metrics::Histogram* store_heartbeat = nullptr;
    uint64_t seen = 0;
  };
  OfStore& Of(const StoreInfo& store);

  HeartbeatStages stages;
  // Only every n-th heartbeat of regions is timed, and stands for those in between.
  static constexpr uint64_t kTimedOneIn = 8;

  // `name`: schedule, new_operator, ...
  void CountScheduler(std::string_view scheduler, std::string_view name) {
    scheduler_events_.With({scheduler, name}).Add();
  }
  void CountCheck(std::string_view name) { checker_events_.With({"replica_checker", name}).Add(); }
  void OnMergeCheck(std::string_view outcome) override {
    checker_events_.With({"merge_checker", outcome}).Add();
  }
  // All regions have been looked at.
  void SetPatrolTime(Duration took) { patrol_.Set(std::chrono::duration<double>(took).count()); }

  // A region's report went into the table; `saved`: and is to outlive the process.
  void CountRegion(bool saved) {
    regions_updated_.Add();
    if (saved) regions_saved_.Add();
  }
  // `type`: skip, unnecessary, fail; `why`: "" where the type says it all.  What succeeds counts
  // as an operator.
  void CountScatter(std::string_view type, std::string_view why) {
    scatters_.With({type, why}).Add();
  }

  void OnEvent(const Operator& op, std::string_view event) override;
  void OnStepDone(const Operator& op, size_t step, double seconds) override;
  void OnDone(const Operator& op, double seconds) override;
  void OnLimited(const Operator& op) override;

  void OnLimit(std::string_view scheduler, uint32_t kind) override;
  void OnObstacle(std::string_view scheduler, bool source, StoreId store,
                  std::string_view obstacle) override;
  void OnTolerance(std::string_view scheduler, double mib) override;
  void OnHotSource(StoreId store, LoadKind kind, bool relieved) override;
  void OnHotMove(StoreId from, StoreId to, LoadMeasure measure, bool peer) override;

 private:
  void CountDirections(const Operator& op);
  void CountDirection(const Operator& op, StoreId store, std::string_view direction);
  void CountScattered(const Operator& op);

  metrics::Family<metrics::Counter>& heartbeats_;
  metrics::Family<metrics::Counter>& messages_;
  metrics::Family<metrics::Histogram>& region_seconds_;
  metrics::Family<metrics::Histogram>& store_seconds_;
  metrics::Family<metrics::Counter>& scheduler_events_;
  metrics::Family<metrics::Counter>& checker_events_;
  metrics::Gauge& patrol_;
  metrics::Family<metrics::Counter>& operators_;
  metrics::Family<metrics::Histogram>& operator_seconds_;
  metrics::Family<metrics::Histogram>& step_seconds_;
  metrics::Family<metrics::Histogram>& region_sizes_;
  metrics::Family<metrics::Counter>& limited_;
  metrics::Family<metrics::Counter>& directions_;
  metrics::Counter& regions_updated_;
  metrics::Counter& regions_saved_;
  metrics::Family<metrics::Counter>& scatters_;
  metrics::Family<metrics::Counter>& scattered_;
  metrics::Family<metrics::Counter>& limits_;
  metrics::Family<metrics::Counter>& sources_;
  metrics::Family<metrics::Counter>& targets_;
  metrics::Family<metrics::Gauge>& tolerances_;
  metrics::Family<metrics::Counter>& hot_stores_;
  metrics::Family<metrics::Counter>& hot_moves_;
  absl::node_hash_map<uint64_t, OfStore> of_store_;
};

}  // namespace tikv::pd
