// Tells PD about this store: who it is, and every few seconds how it does.
#pragma once

#include <atomic>
#include <functional>
#include <string>

#include "lib/engine/engine.h"
#include "lib/env/clock.h"
#include "lib/env/executor.h"
#include "lib/env/file_system.h"
#include "lib/log/logger.h"
#include "lib/metrics/metrics.h"
#include "lib/raftlog/raft_log.h"
#include "server/control/format_tracker.h"
#include "server/control/recovery_agent.h"
#include "server/control/replication_mode.h"
#include "server/control/saved_epoch.h"
#include "server/pdclient/pd_client.h"
#include "server/port/seen_key_kinds.h"
#include "server/raftstore/store/raft_store.h"

namespace tikv::server {

// What StoreReporter needs; all must outlive it.
struct ReporterDependencies {
  PdClient* pd = nullptr;
  RaftStore* regions = nullptr;
  engine::KvEngine* engine = nullptr;
  raftlog::RaftLog* raft_log = nullptr;
  FileSystem* files = nullptr;
  Clock* clock = nullptr;
  Executor* strand = nullptr;  // The PD client's.
  log::Logger log;
  metrics::Registry* metrics = nullptr;
  // Adds what this store has served since the last call.  On the strand.
  std::function<void(pdpb::StoreStats*)> add_load;
  // PD says that this store is a tombstone; no report follows.  On the strand.
  std::function<void()> on_removed;
  // This store is too old for the cluster format; no report follows.  On the strand.
  std::function<void(const absl::Status&)> on_too_old;
  // Gets the recorded cluster format after each of PD's replies.  May be empty.
  std::function<absl::Status(int)> use_format;
};

// Lives on the PD strand; Start and Stop from the main thread.
class StoreReporter {
 public:
  // `capacity`: what the operator grants, 0 for the whole disk.
  StoreReporter(ReporterDependencies deps, metapb::Store store, std::string data_dir,
                uint64_t capacity, Duration interval);

  // For RaftStore::Start; PD's answers update it from then on.  Before Start.
  const CommitRule& initial_commit_rule() const { return replication_.rule(); }
  // Registers the store, again and again until PD takes it, then reports every interval.
  void Start();
  // No report begins after it returns; one that is under way is harmless.
  void Stop() { stopped_ = true; }
  // PD hears at once, and in every report from then on, that this store is about to stop.
  void Leave();
  // Brings the next report forward.  From any thread.
  void ReportNow();

  void SetInterval(Duration interval) { interval_ = interval; }

  // Whether the last exchange with PD worked.
  bool connected() const { return connected_; }
  // See FormatTracker::in_force.  From any thread.
  int cluster_format() const { return format_.in_force(); }
  // See FormatTracker::OnPeer.
  void OnPeer(const metapb::Store& store) { format_.OnPeer(store); }
  // Each report has them, and a new kind brings the next one forward.  From any thread.
  SeenKeyKinds* key_kinds() { return &key_kinds_; }

 private:
  void Register();
  void Report();
  bool FollowFormat(int format);  // False if this store is too old for it.
  void EnableFeatures(int format);
  void Send(pdpb::StoreHeartbeatRequest heartbeat, size_t regions);
  void OnReply(const absl::StatusOr<pdpb::StoreHeartbeatResponse>& reply, MonotonicTime sent);
  void FollowReplicationMode(const replication_modepb::ReplicationStatus& status,
                             MonotonicTime sent);
  TimerId Later(Duration delay, void (StoreReporter::*step)());
  pdpb::StoreStats Collect(size_t regions);
  void ShowLoad(const pdpb::StoreStats& stats);

  const ReporterDependencies deps_;
  const metapb::Store store_;
  const ClusterId cluster_ = deps_.pd->cluster_id();
  const std::string data_dir_;
  const uint64_t capacity_;
  ReplicationMode replication_{deps_.files, data_dir_};
  std::atomic<Duration> interval_;
  const int64_t start_seconds_;
  int64_t last_report_seconds_;
  MonotonicTime last_load_;
  pdpb::StoreStats stats_;
  MonotonicTime stats_due_;  // Heartbeats before then repeat `stats_`.
  TimerId next_report_ = TimerId::kNone;
  bool report_again_ = false;  // ReportNow came while a report was under way.
  RecoveryAgent recovery_{deps_.regions, deps_.strand, deps_.log};
  FormatTracker format_{deps_.engine, deps_.strand,
                        std::bind_front(&PdClient::GetAllStores, deps_.pd),
                        std::bind_front(&StoreReporter::EnableFeatures, this)};
  SavedEpoch epoch_{deps_.engine};
  SeenKeyKinds key_kinds_{[this] { ReportNow(); }};
  std::atomic<bool> stopped_{false};
  std::atomic<bool> leaving_{false};
  std::atomic<bool> connected_{false};
  metrics::Family<metrics::Gauge>& size_;
  metrics::Counter& heartbeats_sent_;
  metrics::Gauge& busy_;
  metrics::Gauge& write_flow_;
};

}  // namespace tikv::server
