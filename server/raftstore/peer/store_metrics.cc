#include "server/raftstore/peer/store_metrics.h"

#include <fmt/core.h>

#include "proto/eraftpb.pb.h"

namespace tikv::server {
namespace {

metrics::Histogram& Seconds(metrics::Registry* registry, const char* name, const char* help) {
  return registry->AddHistogram(name, help, metrics::ExponentialBounds(0.00001, 2, 26));
}

metrics::Histogram& LongSeconds(metrics::Registry* registry, const char* name, const char* help) {
  return registry->AddHistogram(name, help, metrics::ExponentialBounds(0.00001, 2, 32));
}

// As the Raft log engine of the original has it.
metrics::Histogram& LogSeconds(metrics::Registry* registry, const char* name, const char* help) {
  return registry->AddHistogram(name, help, metrics::ExponentialBounds(0.00005, 1.8, 26));
}

metrics::Histogram& Sizes(metrics::Registry* registry, const char* name, const char* help,
                          double first, int bounds) {
  return registry->AddHistogram(name, help, metrics::ExponentialBounds(first, 2, bounds));
}

metrics::Counter& SplitChecks(metrics::Registry* registry, const char* type) {
  return registry->AddCounterFamily("tikv_raftstore_check_split_total", "Split checks.", {"type"})
      .With({type});
}

metrics::Family<metrics::Histogram>& Process(metrics::Registry* registry) {
  return registry->AddHistogramFamily("tikv_raftstore_raft_process_duration_secs",
                                      "Processing time on the Raft thread.", {"type"},
                                      metrics::ExponentialBounds(0.00001, 2, 26));
}

metrics::Family<metrics::Histogram>& Events(metrics::Registry* registry) {
  return registry->AddHistogramFamily("tikv_raftstore_event_duration",
                                      "Duration of periodic tasks on the Raft thread.", {"type"},
                                      metrics::ExponentialBounds(0.001, 1.59, 21));
}

metrics::Family<metrics::Counter>& Dropped(metrics::Registry* registry) {
  return registry->AddCounterFamily("tikv_raftstore_raft_dropped_message_total",
                                    "Dropped Raft messages.", {"type"});
}

metrics::Family<metrics::Counter>& SnapshotTraffic(metrics::Registry* registry) {
  return registry->AddCounterFamily("tikv_snapshot_limit_transport_bytes",
                                    "Snapshot bytes transferred.", {"type"});
}

// How dashboards call the messages.
std::string_view MessageLabel(int type) {
  using eraftpb::MessageType;
  switch (static_cast<MessageType>(type)) {
    case MessageType::MsgAppend:
      return "append";
    case MessageType::MsgAppendResponse:
      return "append_resp";
    case MessageType::MsgRequestPreVote:
      return "prevote";
    case MessageType::MsgRequestPreVoteResponse:
      return "prevote_resp";
    case MessageType::MsgRequestVote:
      return "vote";
    case MessageType::MsgRequestVoteResponse:
      return "vote_resp";
    case MessageType::MsgSnapshot:
      return "snapshot";
    case MessageType::MsgHeartbeat:
      return "heartbeat";
    case MessageType::MsgHeartbeatResponse:
      return "heartbeat_resp";
    case MessageType::MsgTransferLeader:
      return "transfer_leader";
    case MessageType::MsgTimeoutNow:
      return "timeout_now";
    case MessageType::MsgReadIndex:
      return "read_index";
    case MessageType::MsgReadIndexResp:
      return "read_index_resp";
    default:
      return "other";
  }
}

}  // namespace

StoreMetrics::StoreMetrics(metrics::Registry* registry, Clock* clock)
    : append_log(Seconds(registry, "tikv_raftstore_append_log_duration_seconds",
                         "Time to append one ready loop iteration's entries to the Raft log.")),
      commit_log(LongSeconds(registry, "tikv_raftstore_commit_log_duration_seconds",
                             "Time from a write's proposal to its commit.")),
      apply_log(Seconds(registry, "tikv_raftstore_apply_log_duration_seconds",
                        "Time to apply one ready loop iteration's committed entries.")),
      apply_wait(Seconds(registry, "tikv_raftstore_apply_wait_time_duration_secs",
                         "Time that committed entries wait to be applied.")),
      propose_log_size(
          Sizes(registry, "tikv_raftstore_propose_log_size", "Bytes of proposed entries.", 8, 22)),
      process_ready(Process(registry).With({"ready"})),
      process_tick(Process(registry).With({"tick"})),
      gather(Seconds(registry, "tikv_raftstore_store_write_handle_msg_duration_secs",
                     "Time to assemble a Raft log batch.")),
      round_seconds(registry
                        ->AddHistogramFamily("tikv_batch_system_fsm_poll_seconds",
                                             "Duration of a ready loop iteration.", {"type"},
                                             metrics::ExponentialBounds(0.001, 1.59, 20))
                        .With({"store"})),
      round_replicas(registry
                         ->AddHistogramFamily("tikv_batch_system_fsm_count_per_poll",
                                              "Replicas handled per ready loop iteration.",
                                              {"type"}, metrics::ExponentialBounds(1, 2, 20))
                         .With({"store"})),
      round_passes(registry
                       ->AddHistogramFamily("tikv_batch_system_fsm_poll_rounds",
                                            "Passes needed to finish a ready loop iteration.",
                                            {"type"}, metrics::ExponentialBounds(1, 2, 20))
                       .With({"store"})),
      round_wait(
          registry
              ->AddHistogramFamily("tikv_batch_system_fsm_schedule_wait_seconds",
                                   "Time that ready loop iterations wait for the Raft thread.",
                                   {"type"}, metrics::ExponentialBounds(0.001, 1.59, 20))
              .With({"store"})),
      event_log_gc(Events(registry).With({"raft_log_gc"})),
      event_split_check(Events(registry).With({"split_region_check"})),
      log_lag(registry->AddHistogram("tikv_raftstore_log_lag",
                                     "Entries by which followers lag, sampled at heartbeats.",
                                     {2, 4, 8, 16, 32, 64, 128, 256, 512, 1024, 5120, 10240})),
      region_size(Sizes(registry, "tikv_raftstore_region_size", "Measured region sizes in bytes.",
                        1 << 20, 20)),
      region_written_bytes(Sizes(registry, "tikv_region_written_bytes",
                                 "Bytes written to a region between heartbeats.", 256, 20)),
      region_written_keys(Sizes(registry, "tikv_region_written_keys",
                                "Keys written to a region between heartbeats.", 1, 20)),
      log_gc(registry->AddHistogram("tikv_raftstore_raft_log_gc_write_duration_secs",
                                    "Time to truncate the Raft log.",
                                    metrics::ExponentialBounds(0.0001, 2, 20))),
      engine_sync(
          registry->AddHistogram("tikv_raftstore_raft_log_kv_sync_duration_secs",
                                 "Time to sync the storage engine before truncating the Raft log.",
                                 metrics::ExponentialBounds(0.0001, 2, 20))),
      split_check(Seconds(registry, "tikv_raftstore_check_split_duration_seconds",
                          "Duration of split checks.")),
      split_checks(SplitChecks(registry, "all")),
      splits_found(SplitChecks(registry, "success")),
      splits_not_needed(SplitChecks(registry, "ignore")),
      leader_missing(
          registry->AddGauge("tikv_raftstore_leader_missing",
                             "Replicas that have been without a leader for a long time.")),
      stale_checks(registry->AddCounter("tikv_raftstore_check_stale_peer",
                                        "Possibly stale replicas checked with PD.")),
      log_gc_skipped(registry
                         ->AddCounterFamily("tikv_raftstore_raft_log_gc_skipped",
                                            "Skipped Raft log truncations.", {"reason"})
                         .With({"threshold_limit"})),
      cleaned_ranges(registry
                         ->AddCounterFamily("tikv_raftstore_clean_region_count",
                                            "Ranges of removed replicas that were deleted.",
                                            {"type"})
                         .With({"destroy"})),
      ranges_to_clean(registry->AddGauge("tikv_pending_delete_ranges_of_stale_peer",
                                         "Ranges of removed replicas waiting to be deleted.")),
      range_clean(
          registry
              ->AddHistogramFamily("tikv_raftstore_clear_overlap_region_duration_seconds",
                                   "Time to delete a range that no longer belongs to a replica.",
                                   {"type"}, metrics::ExponentialBounds(0.005, 2, 20))
              .With({"by_range"})),
      unreachable(registry->AddHistogram("tikv_broadcast_normal_duration_seconds",
                                         "Time to notify all replicas that a store is unreachable.",
                                         metrics::ExponentialBounds(0.001, 1.59, 20))),
      critical_errors(
          registry->AddCounterFamily("tikv_critical_error_total", "Fatal errors.", {"type"})
              .With({"raftstore"})),
      message_batch(Sizes(registry, "tikv_server_raft_message_batch_size",
                          "Raft messages per received batch.", 1, 10)),
      snapshot_apply(registry
                         ->AddHistogramFamily("tikv_raftstore_snapshot_duration_seconds",
                                              "Duration of snapshot steps.", {"type"},
                                              metrics::ExponentialBounds(0.00001, 2, 26))
                         .With({"apply"})),
      snapshot_wait(Seconds(registry, "tikv_raftstore_snapshot_apply_wait_duration_seconds",
                            "Time that snapshots wait to be applied.")),
      snapshot_queue(Seconds(registry, "tikv_raftstore_snapshot_generation_wait_duration_seconds",
                             "Time that snapshots wait to be sent.")),
      snapshot_size(
          Sizes(registry, "tikv_snapshot_size", "Size of received snapshots in bytes.", 1024, 23)),
      snapshot_keys(Sizes(registry, "tikv_snapshot_kv_count",
                          "Number of keys in received snapshots.", 100, 21)),
      catch_up_bytes(
          registry->AddCounter("tikv_raftstore_catch_up_bytes_total",
                               "Bytes of old Raft entries read from disk for followers.")),
      replica_checks(registry->AddCounter("tikv_raftstore_replica_checks_total",
                                          "Comparisons of a region's replicas.")),
      inconsistent_replicas(
          registry->AddGaugeFamily("tikv_raftstore_inconsistent_replica",
                                   "1 for a replica that differs from the others or is unreadable.",
                                   {"region_id", "store_id"})),
      snapshot_read(registry
                        ->AddCounterFamily("tikv_snapshot_limit_generate_bytes",
                                           "Bytes read for snapshots.", {"type"})
                        .With({"kv"})),
      snapshot_sent(SnapshotTraffic(registry).With({"send"})),
      snapshot_received(SnapshotTraffic(registry).With({"recv"})),
      snapshot_send(registry->AddHistogram("tikv_server_send_snapshot_duration_seconds",
                                           "Time to send a snapshot.",
                                           metrics::ExponentialBounds(0.05, 2, 20))),
      local_reads(registry->AddCounter("tikv_raftstore_local_read_executed_requests",
                                       "Reads served under the lease, without the raft thread.")),
      local_read_rejects(
          registry
              ->AddCounterFamily(
                  "tikv_raftstore_local_read_reject_total",
                  "Reads that could not be served locally and went to the Raft thread.", {"reason"})
              .With({"lease_expire"})),
      follower_reads_asked(
          registry->AddCounter("tikv_raftstore_local_read_received_follower_read_requests",
                               "Reads that any replica may serve.")),
      follower_reads_served(
          registry->AddCounter("tikv_raftstore_local_read_executed_follower_read_requests",
                               "Reads that a follower served.")),
      stale_reads_asked(
          registry->AddCounter("tikv_raftstore_local_read_received_stale_read_requests",
                               "Stale reads received without a lease.")),
      stale_reads_served(
          registry->AddCounter("tikv_raftstore_local_read_executed_stale_read_requests",
                               "Those that the replica served by itself.")),
      disk_full_writes(registry->AddCounter("tikv_raftstore_disk_full_rejected_total",
                                            "Writes rejected because disks are full.")),
      dropped_messages(Dropped(registry).With({"disk_full"})),
      refused_messages(Dropped(registry).With({"stale_msg"})),
      rejected_messages(registry->AddCounter("tikv_server_raft_append_rejects",
                                             "Raft messages rejected because of a backlog.")),
      message_delay(registry
                        ->AddHistogramFamily("tikv_server_raft_message_duration_seconds",
                                             "Latency of Raft messages between stores.", {"type"},
                                             metrics::ExponentialBounds(0.00001, 2, 26))
                        .With({"receive_delay"})),
      clock_(clock),
      request_wait_(Seconds(registry, "tikv_raftstore_request_wait_time_duration_secs",
                            "Time that writes wait for the raft thread.")),
      log_write_(LogSeconds(registry, "raft_engine_write_duration_seconds",
                            "Duration of Raft log writes.")),
      write_wait_(
          Seconds(registry, "tikv_raftstore_store_write_task_wait_duration_secs",
                  "Time from collecting a batch of entries to the start of the Raft log write.")),
      write_loop_(
          Seconds(registry, "tikv_raftstore_store_write_loop_duration_seconds",
                  "Time from collecting a batch of entries to the end of the Raft log write.")),
      log_sync_(LogSeconds(registry, "raft_engine_sync_log_duration_seconds",
                           "Duration of synced Raft log writes.")),
      log_write_size_(registry->AddHistogram("raft_engine_write_size",
                                             "Size of Raft log writes in bytes.",
                                             metrics::ExponentialBounds(256, 1.8, 22))),
      write_batch_size_(Sizes(registry, "tikv_raftstore_store_write_trigger_wb_bytes",
                              "Bytes of entries and states per ready loop iteration.", 8, 24)),
      apply_proposals_(Sizes(registry, "tikv_raftstore_apply_proposal",
                             "Client writes per applied entry.", 1, 20)),
      until_arrived_(
          registry->AddHistogram("tikv_raftstore_store_wf_send_proposal_duration_seconds",
                                 "Time from a write's arrival until the Raft thread receives it.",
                                 metrics::ExponentialBounds(0.000001, 2, 26))),
      until_proposed_(Seconds(registry, "tikv_raftstore_store_wf_batch_wait_duration_seconds",
                              "Time from a write's arrival to its proposal.")),
      until_logged_(Seconds(registry, "tikv_raftstore_store_wf_before_write_duration_seconds",
                            "Time from a write's arrival to the start of the Raft log write.")),
      until_persisted_(
          Seconds(registry, "tikv_raftstore_store_wf_persist_duration_seconds",
                  "Time from a write's arrival until it is persisted in the local Raft log.")),
      until_committed_(LongSeconds(registry, "tikv_raftstore_store_wf_commit_log_duration_seconds",
                                   "Time from a write's arrival to its commit.")),
      until_committed_first_(
          LongSeconds(registry, "tikv_raftstore_store_wf_commit_not_persist_log_duration_seconds",
                      "Time from a write's arrival to its commit, if it committed before being "
                      "persisted locally.")),
      ingestions_(registry->AddHistogramFamily("tikv_storage_ingest_external_file_duration_secs",
                                               "Time to ingest SST files.", {"cf", "type"},
                                               metrics::ExponentialBounds(0.005, 2, 20))),
      // Writes wait meanwhile: the engine is not asked to let them pass.
      ingested_(registry
                    ->AddCounterFamily("tikv_storage_ingest_external_file_allow_write_counter",
                                       "SST file ingestions.", {"type"})
                    .With({"not_allow_write"})),
      snapshots_(registry->AddCounterFamily("tikv_raftstore_snapshot_total", "Snapshots.",
                                            {"type", "status"})),
      snapshot_tasks_(registry->AddCounterFamily("tikv_server_snapshot_task_total",
                                                 "Snapshots sent and received.", {"type"})),
      validations_(registry->AddCounterFamily("tikv_pd_validate_peer_total",
                                              "Results of checking leaderless replicas with PD.",
                                              {"type"})),
      failures_(registry->AddCounterFamily("tikv_server_report_failure_msg_total",
                                           "Messages that could not be delivered to other stores.",
                                           {"type", "store_id"})),
      admin_(registry->AddCounterFamily("tikv_raftstore_admin_cmd_total",
                                        "Administrative commands.", {"type", "status"})),
      sent_family_(registry->AddCounterFamily("tikv_raftstore_raft_sent_message_total",
                                              "Messages to other stores.", {"type", "status"})) {
  registry->AddAlias("tikv_raftstore_store_duration_secs",
                     "Duration of the Raft log write of a ready loop iteration.", append_log);
  registry->AddAlias("tikv_raftstore_apply_duration_secs",
                     "Duration of the apply step of a ready loop iteration.", apply_log);
  registry->AddAlias("tikv_raftstore_store_wf_write_end_duration_seconds",
                     "Time from a write's arrival to the end of the Raft log write.",
                     until_persisted_);
  // A round hands its entries to the log and to the network, and then waits for the disk.
  registry->AddAlias("tikv_raftstore_store_wf_send_to_queue_duration_seconds",
                     "Time from a write's arrival until it is handed to the log.", until_logged_);
  for (const char* cf : {"default", "lock", "write"}) ingestions_.With({cf, "block"});
  for (const char* outcome : {"region not found", "peer stale", "peer valid"}) {
    validations_.With({outcome});
  }
  for (const char* type : {"send", "send_dropped", "recv", "recv_dropped"}) {
    snapshot_tasks_.With({type});
  }
  for (const char* type : {"generate", "apply"}) {
    for (const char* status : {"all", "success", "fail"}) snapshots_.With({type, status});
  }
  for (const char* type : {"compact", "batch-split", "conf_change", "transfer_leader"}) {
    admin_.With({type, "all"});
    admin_.With({type, "success"});
  }
}

void StoreMetrics::ObserveLogWrite(Duration waited, Duration took, size_t bytes, bool synced) {
  const double seconds = std::chrono::duration<double>(took).count();
  write_wait_.Observe(std::chrono::duration<double>(waited).count());
  write_loop_.Observe(std::chrono::duration<double>(waited + took).count());
  append_log.Observe(seconds);
  log_write_.Observe(seconds);
  if (synced) log_sync_.Observe(seconds);
  log_write_size_.Observe(static_cast<double>(bytes));
  write_batch_size_.Observe(static_cast<double>(bytes));
}

void StoreMetrics::ObserveWrite(MonotonicTime begin, const WriteStages& stages, size_t requests) {
  const auto seconds = [](Duration d) { return std::chrono::duration<double>(d).count(); };
  until_proposed_.Observe(seconds(stages.proposed - begin));
  // Enough others may have had it before this store's disk.
  const bool others_first = stages.persisted == MonotonicTime();
  const MonotonicTime persisted = others_first ? stages.committed : stages.persisted;
  const MonotonicTime logged = stages.logged == MonotonicTime() ? persisted : stages.logged;
  until_logged_.Observe(seconds(logged - begin));
  until_persisted_.Observe(seconds(persisted - begin));
  until_committed_.Observe(seconds(stages.committed - begin));
  if (others_first) until_committed_first_.Observe(seconds(stages.committed - begin));
  commit_log.Observe(seconds(stages.committed - stages.proposed));
  apply_proposals_.Observe(static_cast<double>(requests));
}

void StoreMetrics::CountFailureOf(StoreId store, std::string_view type) {
  failures_.With({type, fmt::format("{}", store.value)}).Add();
}

void StoreMetrics::CountSent(int message_type) {
  const size_t i = static_cast<size_t>(message_type) % kMessageTypes;
  metrics::Counter* counter = sent_[i].load(std::memory_order_acquire);
  if (counter == nullptr) {
    counter = &sent_family_.With({MessageLabel(message_type), "accept"});
    sent_[i].store(counter, std::memory_order_release);
  }
  counter->Add();
}

}  // namespace tikv::server
