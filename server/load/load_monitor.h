// LoadMonitor: turns the sampled requests into splits and into figures for PD.
#pragma once

#include <functional>

#include "lib/env/clock.h"
#include "lib/env/executor.h"
#include "lib/log/logger.h"
#include "lib/metrics/metrics.h"
#include "server/load/load_sampler.h"
#include "server/load/load_splitter.h"
#include "server/load/region_traffic.h"
#include "server/port/region_admin.h"

namespace tikv::server {

// What LoadMonitor needs; all must outlive it.
struct LoadMonitorDependencies {
  StoreId store;
  bool encode_raw_keys = false;  // As in LoadSplitter.
  LoadSampler* sampler = nullptr;
  RegionAdmin* admin = nullptr;
  Clock* clock = nullptr;
  Executor* strand = nullptr;
  log::Logger log;
  metrics::Registry* metrics = nullptr;
  std::function<LoadSplitOptions()> options;  // Called in every round, so they may change.
};

// Runs a round every second on the strand, and must outlive the strand's tasks and the splits that
// it has asked for. A split that fails is asked for again if the region stays hot.
class LoadMonitor {
 public:
  explicit LoadMonitor(LoadMonitorDependencies deps);

  // From any thread, once.
  void Start();
  // See RegionTraffic::Report. On the strand.
  void Report(pdpb::StoreStats* stats);

 private:
  void RunRound();
  void Split(LoadSplit split);

  const LoadMonitorDependencies deps_;
  metrics::Family<metrics::Counter>& events_;
  metrics::Histogram& round_seconds_;
  LoadSplitter splitter_;
  RegionTraffic traffic_;
  MonotonicTime round_begin_;
};

}  // namespace tikv::server
