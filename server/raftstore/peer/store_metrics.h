// What the rounds of a store count and time, under the original's names.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <string_view>

#include "lib/base/strong_id.h"
#include "lib/env/clock.h"
#include "lib/metrics/metrics.h"
#include "server/port/request_header.h"

namespace tikv::server {

// Handles, made once.  Thread-safe.  Registry and clock must outlive it.
class StoreMetrics {
  metrics::Registry* const registry_;  // First, because the handles are made from it.

 public:
  StoreMetrics(metrics::Registry* registry, Clock* clock);

  MonotonicTime Now() const { return clock_->Now(); }
  void ObserveSince(MonotonicTime begin, metrics::Histogram* histogram) const {
    histogram->Observe(clock_->Now() - begin);
  }
  // `type`: compact, batch-split, conf_change, transfer_leader, {prepare,commit,rollback}_merge;
  // `status`: all, success.
  void CountAdmin(std::string_view type, std::string_view status) {
    admin_.With({type, status}).Add();
  }
  // One write of the Raft log, for all replicas of a round; `waited`: for it, after the round had
  // gathered what is written.
  void ObserveLogWrite(Duration waited, Duration took, size_t bytes, bool synced);
  // A request has come from its thread to its shard.
  void ObserveArrival(Duration since_begin) {
    const double seconds = std::chrono::duration<double>(since_begin).count();
    request_wait_.Observe(seconds);
    until_arrived_.Observe(seconds);
  }
  // An applied entry with the writes of `requests` clients, the first of which came at `begin`.
  void ObserveWrite(MonotonicTime begin, const WriteStages& stages, size_t requests);
  // Files of a snapshot that went into the engine, which had to flush for them: the deletion of
  // what was there before is still in its memory.
  void ObserveIngestion(std::string_view cf, MonotonicTime begin) {
    ObserveSince(begin, &ingestions_.With({cf, "block"}));
    ingested_.Add();
  }
  // `type`: generate, apply; `status`: all, success, fail.
  void CountSnapshot(std::string_view type, std::string_view status) {
    snapshots_.With({type, status}).Add();
  }
  // `type`: send, send_dropped, recv, recv_dropped.
  void CountSnapshotTask(std::string_view type) { snapshot_tasks_.With({type}).Add(); }
  // `type`: unreachable, snapshot.
  void CountFailureOf(StoreId store, std::string_view type);
  // What PD says of a replica without a leader: "region not found", "peer stale", "peer valid".
  void CountValidation(std::string_view outcome) { validations_.With({outcome}).Add(); }
  // By eraftpb.MessageType.
  void CountSent(int message_type);

  metrics::Histogram& append_log =
      Histogram("tikv_raftstore_append_log_duration_seconds",
                "Time to append one ready loop iteration's entries to the Raft log.");
  metrics::Histogram& commit_log =
      Histogram("tikv_raftstore_commit_log_duration_seconds",
                "Time from a write's proposal to its commit.", kLongSeconds);
  metrics::Histogram& apply_log =
      Histogram("tikv_raftstore_apply_log_duration_seconds",
                "Time to apply one ready loop iteration's committed entries.");
  metrics::Histogram& apply_wait = Histogram("tikv_raftstore_apply_wait_time_duration_secs",
                                             "Time that committed entries wait to be applied.");
  metrics::Histogram& propose_log_size =
      Histogram("tikv_raftstore_propose_log_size", "Bytes of proposed entries.", {8, 2, 22});
  metrics::Histogram& process_ready = Process("ready");
  metrics::Histogram& process_tick = Process("tick");
  metrics::Histogram& gather = Histogram("tikv_raftstore_store_write_handle_msg_duration_secs",
                                         "Time to assemble a Raft log batch.");
  // Only iterations that had something to do count.
  metrics::Histogram& round_seconds =
      Histogram("tikv_batch_system_fsm_poll_seconds", "Duration of a ready loop iteration.",
                kCoarseSeconds, "store");
  metrics::Histogram& round_replicas =
      Histogram("tikv_batch_system_fsm_count_per_poll",
                "Replicas handled per ready loop iteration.", {1, 2, 20}, "store");
  metrics::Histogram& round_passes =
      Histogram("tikv_batch_system_fsm_poll_rounds",
                "Passes needed to finish a ready loop iteration.", {1, 2, 20}, "store");
  metrics::Histogram& round_wait = Histogram(
      "tikv_batch_system_fsm_schedule_wait_seconds",
      "Time that ready loop iterations wait for the Raft thread.", kCoarseSeconds, "store");
  metrics::Histogram& event_log_gc = Events("raft_log_gc");
  metrics::Histogram& event_split_check = Events("split_region_check");
  metrics::Histogram& log_lag = registry_->AddHistogram(
      "tikv_raftstore_log_lag", "Entries by which followers lag, sampled at heartbeats.",
      {2, 4, 8, 16, 32, 64, 128, 256, 512, 1024, 5120, 10240});
  metrics::Histogram& region_size =
      Histogram("tikv_raftstore_region_size", "Measured region sizes in bytes.", {1 << 20, 2, 20});
  metrics::Histogram& region_written_bytes = Histogram(
      "tikv_region_written_bytes", "Bytes written to a region between heartbeats.", {256, 2, 20});
  metrics::Histogram& region_written_keys = Histogram(
      "tikv_region_written_keys", "Keys written to a region between heartbeats.", {1, 2, 20});
  metrics::Histogram& log_gc = Histogram("tikv_raftstore_raft_log_gc_write_duration_secs",
                                         "Time to truncate the Raft log.", {0.0001, 2, 20});
  metrics::Histogram& engine_sync =
      Histogram("tikv_raftstore_raft_log_kv_sync_duration_secs",
                "Time to sync the storage engine before truncating the Raft log.", {0.0001, 2, 20});
  metrics::Histogram& split_check =
      Histogram("tikv_raftstore_check_split_duration_seconds", "Duration of split checks.");
  metrics::Counter& split_checks = SplitChecks("all");
  metrics::Counter& splits_found = SplitChecks("success");
  metrics::Counter& splits_not_needed = SplitChecks("ignore");
  metrics::Gauge& leader_missing = registry_->AddGauge(
      "tikv_raftstore_leader_missing", "Replicas that have been without a leader for a long time.");
  metrics::Counter& stale_checks = registry_->AddCounter(
      "tikv_raftstore_check_stale_peer", "Possibly stale replicas checked with PD.");
  // Logs too short to be cut.
  metrics::Counter& log_gc_skipped =
      Counter("tikv_raftstore_raft_log_gc_skipped", "Skipped Raft log truncations.", "reason",
              "threshold_limit");
  metrics::Counter& cleaned_ranges =
      Counter("tikv_raftstore_clean_region_count", "Ranges of removed replicas that were deleted.",
              "type", "destroy");
  metrics::Gauge& ranges_to_clean =
      registry_->AddGauge("tikv_pending_delete_ranges_of_stale_peer",
                          "Ranges of removed replicas waiting to be deleted.");
  metrics::Histogram& range_clean = Histogram(
      "tikv_raftstore_clear_overlap_region_duration_seconds",
      "Time to delete a range that no longer belongs to a replica.", {0.005, 2, 20}, "by_range");
  metrics::Histogram& unreachable =
      Histogram("tikv_broadcast_normal_duration_seconds",
                "Time to notify all replicas that a store is unreachable.", kCoarseSeconds);
  metrics::Counter& critical_errors =
      Counter("tikv_critical_error_total", "Fatal errors.", "type", "raftstore");
  metrics::Histogram& message_batch = Histogram("tikv_server_raft_message_batch_size",
                                                "Raft messages per received batch.", {1, 2, 10});
  metrics::Histogram& snapshot_apply = Histogram("tikv_raftstore_snapshot_duration_seconds",
                                                 "Duration of snapshot steps.", kSeconds, "apply");
  metrics::Histogram& snapshot_wait =
      Histogram("tikv_raftstore_snapshot_apply_wait_duration_seconds",
                "Time that snapshots wait to be applied.");
  metrics::Histogram& snapshot_queue =
      Histogram("tikv_raftstore_snapshot_generation_wait_duration_seconds",
                "Time that snapshots wait to be sent.");
  metrics::Histogram& snapshot_size =
      Histogram("tikv_snapshot_size", "Size of received snapshots in bytes.", {1024, 2, 23});
  metrics::Histogram& snapshot_keys =
      Histogram("tikv_snapshot_kv_count", "Number of keys in received snapshots.", {100, 2, 21});
  metrics::Counter& catch_up_bytes =
      registry_->AddCounter("tikv_raftstore_catch_up_bytes_total",
                            "Bytes of old Raft entries read from disk for followers.");
  metrics::Counter& replica_checks = registry_->AddCounter("tikv_raftstore_replica_checks_total",
                                                           "Comparisons of a region's replicas.");
  metrics::Family<metrics::Gauge>& inconsistent_replicas = registry_->AddGaugeFamily(
      "tikv_raftstore_inconsistent_replica",
      "1 for a replica that differs from the others or is unreadable.", {"region_id", "store_id"});
  metrics::Counter& snapshot_read =
      Counter("tikv_snapshot_limit_generate_bytes", "Bytes read for snapshots.", "type", "kv");
  metrics::Counter& snapshot_sent = SnapshotTraffic("send");
  metrics::Counter& snapshot_received = SnapshotTraffic("recv");
  metrics::Histogram& snapshot_send = Histogram("tikv_server_send_snapshot_duration_seconds",
                                                "Time to send a snapshot.", {0.05, 2, 20});
  metrics::Counter& local_reads =
      registry_->AddCounter("tikv_raftstore_local_read_executed_requests",
                            "Reads served under the lease, without the raft thread.");
  metrics::Counter& local_read_rejects =
      Counter("tikv_raftstore_local_read_reject_total",
              "Reads that could not be served locally and went to the Raft thread.", "reason",
              "lease_expire");
  metrics::Counter& follower_reads_asked =
      registry_->AddCounter("tikv_raftstore_local_read_received_follower_read_requests",
                            "Reads that any replica may serve.");
  metrics::Counter& follower_reads_served = registry_->AddCounter(
      "tikv_raftstore_local_read_executed_follower_read_requests", "Reads that a follower served.");
  metrics::Counter& stale_reads_asked =
      registry_->AddCounter("tikv_raftstore_local_read_received_stale_read_requests",
                            "Stale reads received without a lease.");
  metrics::Counter& stale_reads_served =
      registry_->AddCounter("tikv_raftstore_local_read_executed_stale_read_requests",
                            "Those that the replica served by itself.");
  metrics::Counter& disk_full_writes = registry_->AddCounter(
      "tikv_raftstore_disk_full_rejected_total", "Writes rejected because disks are full.");
  // Not sent: the receiver's disk is full.
  metrics::Counter& dropped_messages = Dropped("disk_full");
  // Not taken: their sender cannot be who it says.
  metrics::Counter& refused_messages = Dropped("stale_msg");
  metrics::Counter& rejected_messages = registry_->AddCounter(
      "tikv_server_raft_append_rejects", "Raft messages rejected because of a backlog.");
  // Of batches, by two clocks.
  metrics::Histogram& message_delay =
      Histogram("tikv_server_raft_message_duration_seconds",
                "Latency of Raft messages between stores.", kSeconds, "receive_delay");

 private:
  // The arguments of metrics::ExponentialBounds.
  struct Buckets {
    double first, factor;
    int count;
  };
  static constexpr Buckets kSeconds{0.00001, 2, 26}, kLongSeconds{0.00001, 2, 32};
  static constexpr Buckets kCoarseSeconds{0.001, 1.59, 20};
  static constexpr Buckets kLogSeconds{0.00005, 1.8, 26};  // As in the original's Raft log engine.
  static constexpr size_t kMessageTypes = 32;

  // `type`: the value of the label of that name; null: there is none.
  metrics::Histogram& Histogram(const char* name, const char* help, Buckets buckets = kSeconds,
                                const char* type = nullptr);
  metrics::Counter& Counter(const char* name, const char* help, const char* label,
                            const char* value);
  // The families that have several handles.
  metrics::Histogram& Process(const char* type);
  metrics::Histogram& Events(const char* type);
  metrics::Counter& SplitChecks(const char* type);
  metrics::Counter& Dropped(const char* type);
  metrics::Counter& SnapshotTraffic(const char* type);

  Clock* const clock_;
  metrics::Histogram& request_wait_ = Histogram("tikv_raftstore_request_wait_time_duration_secs",
                                                "Time that writes wait for the raft thread.");
  metrics::Histogram& log_write_ =
      Histogram("raft_engine_write_duration_seconds", "Duration of Raft log writes.", kLogSeconds);
  metrics::Histogram& write_wait_ =
      Histogram("tikv_raftstore_store_write_task_wait_duration_secs",
                "Time from collecting a batch of entries to the start of the Raft log write.");
  metrics::Histogram& write_loop_ =
      Histogram("tikv_raftstore_store_write_loop_duration_seconds",
                "Time from collecting a batch of entries to the end of the Raft log write.");
  metrics::Histogram& log_sync_ = Histogram("raft_engine_sync_log_duration_seconds",
                                            "Duration of synced Raft log writes.", kLogSeconds);
  metrics::Histogram& log_write_size_ =
      Histogram("raft_engine_write_size", "Size of Raft log writes in bytes.", {256, 1.8, 22});
  metrics::Histogram& write_batch_size_ =
      Histogram("tikv_raftstore_store_write_trigger_wb_bytes",
                "Bytes of entries and states per ready loop iteration.", {8, 2, 24});
  metrics::Histogram& apply_proposals_ =
      Histogram("tikv_raftstore_apply_proposal", "Client writes per applied entry.", {1, 2, 20});
  metrics::Histogram& until_arrived_ = Histogram(
      "tikv_raftstore_store_wf_send_proposal_duration_seconds",
      "Time from a write's arrival until the Raft thread receives it.", {0.000001, 2, 26});
  metrics::Histogram& until_proposed_ =
      Histogram("tikv_raftstore_store_wf_batch_wait_duration_seconds",
                "Time from a write's arrival to its proposal.");
  metrics::Histogram& until_logged_ =
      Histogram("tikv_raftstore_store_wf_before_write_duration_seconds",
                "Time from a write's arrival to the start of the Raft log write.");
  metrics::Histogram& until_persisted_ =
      Histogram("tikv_raftstore_store_wf_persist_duration_seconds",
                "Time from a write's arrival until it is persisted in the local Raft log.");
  metrics::Histogram& until_committed_ =
      Histogram("tikv_raftstore_store_wf_commit_log_duration_seconds",
                "Time from a write's arrival to its commit.", kLongSeconds);
  metrics::Histogram& until_committed_first_ = Histogram(
      "tikv_raftstore_store_wf_commit_not_persist_log_duration_seconds",
      "Time from a write's arrival to its commit, if it committed before being persisted locally.",
      kLongSeconds);
  metrics::Family<metrics::Histogram>& ingestions_ = registry_->AddHistogramFamily(
      "tikv_storage_ingest_external_file_duration_secs", "Time to ingest SST files.",
      {"cf", "type"}, metrics::ExponentialBounds(0.005, 2, 20));
  // Writes wait meanwhile: the engine is not asked to let them pass.
  metrics::Counter& ingested_ = Counter("tikv_storage_ingest_external_file_allow_write_counter",
                                        "SST file ingestions.", "type", "not_allow_write");
  metrics::Family<metrics::Counter>& snapshots_ = registry_->AddCounterFamily(
      "tikv_raftstore_snapshot_total", "Snapshots.", {"type", "status"});
  metrics::Family<metrics::Counter>& snapshot_tasks_ = registry_->AddCounterFamily(
      "tikv_server_snapshot_task_total", "Snapshots sent and received.", {"type"});
  metrics::Family<metrics::Counter>& validations_ = registry_->AddCounterFamily(
      "tikv_pd_validate_peer_total", "Results of checking leaderless replicas with PD.", {"type"});
  metrics::Family<metrics::Counter>& failures_ = registry_->AddCounterFamily(
      "tikv_server_report_failure_msg_total",
      "Messages that could not be delivered to other stores.", {"type", "store_id"});
  metrics::Family<metrics::Counter>& admin_ = registry_->AddCounterFamily(
      "tikv_raftstore_admin_cmd_total", "Administrative commands.", {"type", "status"});
  metrics::Family<metrics::Counter>& sent_family_ = registry_->AddCounterFamily(
      "tikv_raftstore_raft_sent_message_total", "Messages to other stores.", {"type", "status"});
  std::array<std::atomic<metrics::Counter*>, kMessageTypes> sent_{};
};

}  // namespace tikv::server
