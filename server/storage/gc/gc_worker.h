// GcWorker: deletes the versions that no read at or above the GC safe point can see.
//
// PD or a client advances a safe point after it has resolved all older locks.  Whenever one has
// moved, a pass goes through the regions that this store leads:
//
//   1. the files that can hold new garbage are chosen from their summaries (VersionIndex);
//   2. their keys are checked against the engine, without latches (FindGarbage);
//   3. the garbage is deleted through Raft, a batch at a time, with pauses in between.
//
// A pass looks only at what was committed since the safe points of the previous one.  That misses
// records that arrive with older timestamps (late rollbacks, ingested files), and a region whose
// leadership moves during the last pass.  So once a day a pass starts from scratch, as after a
// restart.
//
// The deletions leave tombstones, which make the engine compact the range (SpaceReclaimer).
#pragma once

#include <atomic>
#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "lib/engine/table_files.h"
#include "lib/log/logger.h"
#include "lib/metrics/metrics.h"
#include "server/port/region_admin.h"
#include "server/storage/gc/garbage_search.h"
#include "server/storage/gc/gc_metrics.h"
#include "server/storage/gc/version_index.h"
#include "server/storage/txn/txn_storage.h"

namespace pdpb {
class GetAllKeyspacesGCStatesResponse;
}

namespace tikv::server {

// For TxnDependencies::safe_points.  `keyspaces`: whether keys begin with a keyspace (API V2).
SafePointSource SafePointsFromPd(
    std::function<void(Callback<absl::StatusOr<pdpb::GetAllKeyspacesGCStatesResponse>>)> ask,
    bool keyspaces);

// All must outlive the worker; threads are stopped before it goes.
struct GcDependencies {
  TxnStorage* storage = nullptr;
  RegionAdmin* regions = nullptr;
  ReplicatedEngine* engine = nullptr;
  Clock* clock = nullptr;
  Executor* strand = nullptr;  // Waits for the disk.

  engine::TableFiles* files = nullptr;  // Of the write family; null: a pass reads all of it.
  log::Logger log;
  const std::atomic<uint64_t>* leaders_gained = nullptr;  // By this store; may be null.
};

// May change at any time.
struct GcSettings {
  std::atomic<Duration> poll_interval{std::chrono::seconds(10)};
  std::atomic<size_t> batch_keys{512};
  std::atomic<uint64_t> max_write_bytes_per_sec{0};  // 0: no limit.
};

// Runs on its strand; see the top of this file.
class GcWorker {
 public:
  static constexpr std::chrono::hours kStartOverInterval{24};
  // A pass that lasts this long is falling behind.  It stops resting, and doubles its batches with
  // each such interval.
  static constexpr std::chrono::minutes kSpeedupInterval{1};

  GcWorker(GcDependencies deps, metrics::Registry* registry);

  void Start() { Rest(); }
  GcSettings& settings() { return settings_; }
  // A low estimate of the old versions for which GC has never run.  Thread-safe.
  uint64_t versions_without_gc() const { return versions_without_gc_; }

 private:
  class Deletion;
  // What one Deletion did.
  struct Deleted {
    StorageError error;
    std::string command;  // Encoded.
    std::optional<Unfinished> unfinished;
  };
  // A region, and the safe points up to which it has no garbage.
  struct Swept {
    std::string start, end;
    std::shared_ptr<const SafePoints> points;
  };
  // The region that the pass is at.
  struct Visit {
    RequestHeader header;
    Swept before;
    MonotonicTime began;
    std::shared_ptr<const std::set<std::string>> skipped_files;
    GarbageBatch batch;
    std::optional<Unfinished> unfinished;  // Within the batch.
  };

  void Rest();
  void OnPolled(absl::Status status);
  absl::Status ListFiles();
  void SummarizeOldFiles();
  void OnRegions(std::vector<RegionId> regions);
  void NextRegion();
  void OnRegion(absl::StatusOr<RegionDetails> details);
  void Search();
  void OnView(ReadResult granted);
  void Delete();
  void OnDeleted(Deleted deleted);
  void FinishRegion();
  void Fail(const StorageError& error);
  void UpdateGauges();
  size_t Speedup() const;

  // Continues after as long as the work since `began_` took, or longer if `bytes` demand it.
  void Pause(size_t bytes, void (GcWorker::*step)());
  template <class Result>
  Callback<Result> Then(void (GcWorker::*step)(Result));

  GcDependencies deps_;
  GcSettings settings_;
  std::shared_ptr<const SafePoints> points_;  // Of the latest pass.
  int retries_ = 0;                           // Passes that may yet be repeated for points_.
  bool failed_ = false;                       // The latest pass has left something undone.
  std::map<uint64_t, Swept> swept_;           // By region.
  uint64_t leaders_gained_ = 0;               // As of the latest poll.
  MonotonicTime began_;
  MonotonicTime next_count_;
  MonotonicTime next_start_over_ = deps_.clock->Now() + kStartOverInterval;
  // Of the pass:
  MonotonicTime pass_began_;
  std::vector<engine::TableFile> files_;
  size_t next_file_ = 0;
  std::optional<VersionIndex> index_;
  bool all_in_files_ = false;
  std::vector<RegionId> left_;
  Visit visit_;

  metrics::Gauge& safe_point_gauge_;
  metrics::Family<metrics::Gauge>& keyspace_safe_points_;
  metrics::Family<metrics::Gauge>& waiting_versions_;
  std::set<std::string> counted_;  // The label values in use of these two.
  std::atomic<uint64_t> versions_without_gc_{0};
  GcMetrics metrics_;
};

}  // namespace tikv::server
