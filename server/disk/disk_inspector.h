// DiskInspector: watches how the store's writes fare, and keeps its slow score.
#pragma once

#include <atomic>

#include "lib/env/clock.h"
#include "lib/env/executor.h"
#include "lib/metrics/metrics.h"
#include "lib/raftlog/raft_log.h"
#include "server/disk/slow_score.h"
#include "server/disk/timed_files.h"

namespace tikv::server {

// Hears of the Raft log's files on the thread that writes them; every second it also sends a task
// through that thread, which a disk that hangs holds up.  The strands are stopped before it goes.
class DiskInspector : public DiskObserver, public raftlog::UpkeepObserver {
 public:
  // `raft`: the strand that writes the Raft log; `syncer`: the one that may sync it; `timers`:
  // another one.
  DiskInspector(Clock* clock, Executor* raft, Executor* timers, metrics::Registry* registry,
                Executor* syncer = nullptr);

  void Start();
  int32_t slow_score() const { return score_.value(); }

  void OnDiskWork(DiskWork work, Duration took) override;
  void OnRotated(Duration took) override;
  void OnPurged(Duration took) override;
  void OnRewritten(uint64_t bytes) override { rewritten_.Observe(static_cast<double>(bytes)); }
  void OnAppended(Duration sealed, Duration indexed) override;

 private:
  static constexpr int kSecondsPerRound = 10;

  void Inspect();

  Clock* const clock_;
  Executor* const raft_;
  Executor* const syncer_;
  Executor* const timers_;
  SlowScore score_;
  int seconds_ = 0;      // Of this round; on `timers`, as the next.
  MonotonicTime asked_;  // When the task went that is under way.
  std::atomic<bool> under_way_{false};

  metrics::Gauge& score_gauge_;
  metrics::Histogram& wait_;
  metrics::Histogram& commit_;
  metrics::Histogram& write_;
  metrics::Histogram& allocate_;
  metrics::Histogram& read_;
  metrics::Histogram& fetch_;
  metrics::Histogram& fetch_io_;
  metrics::Histogram& rotate_;
  metrics::Histogram& purge_;
  metrics::Histogram& rewritten_;
  metrics::Histogram& seal_;
  metrics::Histogram& index_;
};

}  // namespace tikv::server
