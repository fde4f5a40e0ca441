#include "server/disk/disk_inspector.h"

#include <algorithm>
#include <chrono>

namespace tikv::server {
namespace {

using metrics::ExponentialBounds;

metrics::Histogram& LogSeconds(metrics::Registry* registry, const char* name, const char* help) {
  return registry->AddHistogram(name, help, ExponentialBounds(0.00005, 1.8, 26));
}

metrics::Histogram& Inspections(metrics::Registry* registry, const char* type) {
  return registry->AddHistogram("tikv_raftstore_inspect_duration_seconds",
                                "Duration of the disk probes behind the slow score.",
                                ExponentialBounds(0.00001, 2, 26), {"type", type});
}

}  // namespace

DiskInspector::DiskInspector(Clock* clock, Executor* raft, Executor* timers,
                             metrics::Registry* registry, Executor* syncer)
    : clock_(clock),
      raft_(raft),
      syncer_(syncer),
      timers_(timers),
      score_gauge_(registry->AddGauge("tikv_raftstore_slow_score",
                                      "Slow score of the store, from 1 (healthy) to 100.",
                                      {"type", "raft"})),
      wait_(Inspections(registry, "store_wait")),
      commit_(Inspections(registry, "store_commit")),
      write_(LogSeconds(registry, "raft_engine_write_leader_duration_seconds",
                        "Time to write a Raft log record, excluding sync.")),
      allocate_(LogSeconds(registry, "raft_engine_allocate_log_duration_seconds",
                           "Time to preallocate a Raft log file.")),
      read_(LogSeconds(registry, "raft_engine_read_entry_duration_seconds",
                       "Time to read Raft entries from disk.")),
      fetch_(registry->AddHistogram("tikv_raftstore_entry_fetches_task_duration_seconds",
                                    "Time to read Raft entries from disk.",
                                    ExponentialBounds(0.0005, 2, 21))),
      fetch_io_(registry
                    ->AddHistogramFamily("tikv_raftstore_io_duration_seconds",
                                         "Duration of disk reads and writes, by purpose.",
                                         {"type", "reason"}, ExponentialBounds(0.00001, 2, 26))
                    .With({"read", "raft_fetch_log"})),
      rotate_(LogSeconds(registry, "raft_engine_rotate_log_duration_seconds",
                         "Time to rotate to a new Raft log file.")),
      purge_(registry->AddHistogram("raft_engine_purge_duration_seconds",
                                    "Time to purge old Raft log files.",
                                    ExponentialBounds(0.001, 1.8, 22))),
      rewritten_(registry->AddHistogram("raft_engine_background_rewrite_bytes",
                                        "Bytes rewritten from old Raft log files, per batch.",
                                        ExponentialBounds(256, 1.8, 22), {"type", "append"})),
      seal_(LogSeconds(registry, "raft_engine_write_preprocess_duration_seconds",
                       "Time to encode a Raft log record.")),
      index_(LogSeconds(registry, "raft_engine_write_apply_duration_seconds",
                        "Time to add a Raft log record to the index.")) {
  score_gauge_.Set(score_.value());
}

void DiskInspector::Start() {
  timers_->PostAfter(std::chrono::seconds(1), [this] { Inspect(); });
}

void DiskInspector::Inspect() {
  const MonotonicTime now = clock_->Now();
  if (under_way_) {
    score_.Add(std::max(now - asked_, score_.too_long()));
  } else {
    asked_ = now;
    under_way_ = true;
    const auto arrive = [this, now] {
      const Duration took = clock_->Now() - now;
      wait_.Observe(took);
      score_.Add(took);
      under_way_ = false;
    };
    raft_->Post([this, arrive] { syncer_ != nullptr ? syncer_->Post(arrive) : arrive(); });
  }
  if (++seconds_ == kSecondsPerRound) {
    seconds_ = 0;
    score_.EndRound(std::chrono::seconds(kSecondsPerRound));
    score_gauge_.Set(score_.value());
  }
  Start();
}

void DiskInspector::OnRotated(Duration took) { rotate_.Observe(took); }

void DiskInspector::OnPurged(Duration took) { purge_.Observe(took); }

void DiskInspector::OnAppended(Duration sealed, Duration indexed) {
  seal_.Observe(sealed, kTimedOneIn);
  index_.Observe(indexed, kTimedOneIn);
}

void DiskInspector::OnDiskWork(DiskWork work, Duration took) {
  switch (work) {
    case DiskWork::kAllocate:
      return allocate_.Observe(took);
    case DiskWork::kWrite:
      return write_.Observe(took);
    case DiskWork::kSync:
      score_.Add(took);
      return commit_.Observe(took);
    case DiskWork::kRead:
      fetch_.Observe(took);
      fetch_io_.Observe(took);
      return read_.Observe(took);
  }
}

}  // namespace tikv::server
