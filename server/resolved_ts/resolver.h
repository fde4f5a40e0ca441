// Resolver: advances a store's closed timestamps and its safe timestamp, round by round.
#pragma once

#include <atomic>
#include <functional>
#include <shared_mutex>
#include <string>
#include <utility>
#include <vector>

#include "lib/log/logger.h"
#include "lib/metrics/metrics.h"
#include "server/resolved_ts/closed_timestamps.h"
#include "server/resolved_ts/lock_report.h"
#include "server/resolved_ts/lock_tracker.h"
#include "server/storage/txn/txn_storage.h"

namespace tikv::server {

// All must outlive the resolver, and the threads are stopped before it is destroyed.
struct ResolverDependencies {
  StoreId store;
  RegionFeed* regions = nullptr;
  TxnStorage* storage = nullptr;
  const engine::Reader* engine = nullptr;
  Clock* clock = nullptr;
  Executor* strand = nullptr;  // May wait for the disk.
  metrics::Registry* metrics = nullptr;
  log::Logger log;
  std::function<void(uint64_t safe_ts, Callback<absl::Status>)> report;  // To PD.
  std::function<void()> after_round = [] {};  // On the strand, also when it has failed.
};

// May change at any time.
struct ResolverSettings {
  std::atomic<Duration> interval{std::chrono::milliseconds(400)};
  std::atomic<Duration> report_interval{std::chrono::seconds(1)};  // 0: never.
};

// Why the safe timestamp is where it is.
struct SafeTsStatus {
  uint64_t safe_ts = 0;
  uint64_t closed_ts = 0;  // The lowest of all replicas.
  std::string held_by;     // A sentence.
  RegionId region;         // The one with that closed timestamp; 0: none lags.
  // The oldest lock below it, if there is one.  Keys are plain.
  uint64_t lock_ts = 0;
  std::string lock_key;
  std::string lock_primary;
};

// Thread-safe.
class Resolver final : private RegionObserver {
 public:
  explicit Resolver(ResolverDependencies deps);

  // Begins the rounds.  Without them, no timestamp is closed.
  void Start();
  ResolverSettings& settings() { return settings_; }

  uint64_t ClosedTs(RegionId region, PeerId peer) const;
  // The lowest closed timestamp, or the limit of an older prewritten lock; 0 if unknown.  It falls
  // only when a snapshot brings locks here.
  uint64_t safe_ts() const { return safe_ts_; }
  // `done` runs on the strand.
  void Explain(Callback<SafeTsStatus> done);
  // Takes PD's pushes, and reports the old locks.  It works without Start.  `done` runs on the
  // strand.
  void Patrol(const replicapb::PatrolRequest& request,
              Callback<absl::StatusOr<replicapb::PatrolResponse>> done);
  // For a scrape.  Visits all replicas.
  void Collect(metrics::Samples* samples);

 private:
  static constexpr size_t kMaxInboxBytes = 64 << 20;

  // RegionObserver
  void AfterApply(const CommittedCommands& applied) override;
  void OnSnapshotInstalled(const metapb::Region& region) override;
  void OnStoreMessage(StoreId from, std::string_view message) override;

  void BeginRound();
  void Advance(uint64_t now, uint64_t ts, const std::vector<ReplicaPosition>& positions);
  absl::Status ScanLocksIfDue();
  absl::Status AdvanceSafeTs();
  void EndRound(absl::Status result);
  void AwaitNextRound(MonotonicTime round_ended);
  void Report(MonotonicTime now);
  SafeTsStatus Status() const;

  const ResolverDependencies deps_;
  ResolverSettings settings_;
  metrics::Gauge& lag_ms_;
  metrics::Family<metrics::Counter>& stalls_;
  std::atomic<bool> started_{false};
  std::atomic<uint64_t> safe_ts_{0};
  std::atomic<bool> reporting_{false};
  std::atomic<bool> patrolling_{false};
  std::atomic<bool> locks_arrived_{false};  // With a snapshot, since the last safe timestamp.
  LockTracker locks_;

  Mutex inbox_mutex_;
  std::vector<std::pair<StoreId, std::string>> inbox_ ABSL_GUARDED_BY(inbox_mutex_);
  size_t inbox_bytes_ ABSL_GUARDED_BY(inbox_mutex_) = 0;

  mutable std::shared_mutex closed_mutex_;
  ClosedTimestamps closed_;  // Changed on the strand, under the mutex.

  // On the strand:
  MonotonicTime round_began_;
  MonotonicTime advanced_;  // When the safe timestamp last changed.
  MonotonicTime next_scan_;
  MonotonicTime next_report_;
  MonotonicTime next_warning_;
  absl::Status last_result_;
  std::optional<TrackedLock> oldest_lock_;
  LockReporter reporter_{&locks_};
};

}  // namespace tikv::server
