#include "server/raftstore/peer/store_metrics.h"

#include <fmt/core.h>

#include "proto/eraftpb.pb.h"

namespace tikv::server {
namespace {

// How dashboards call the messages.
std::string_view MessageLabel(int type) {
  static constexpr std::pair<eraftpb::MessageType, std::string_view> kLabels[] = {
      {eraftpb::MsgAppend, "append"},
      {eraftpb::MsgAppendResponse, "append_resp"},
      {eraftpb::MsgRequestPreVote, "prevote"},
      {eraftpb::MsgRequestPreVoteResponse, "prevote_resp"},
      {eraftpb::MsgRequestVote, "vote"},
      {eraftpb::MsgRequestVoteResponse, "vote_resp"},
      {eraftpb::MsgSnapshot, "snapshot"},
      {eraftpb::MsgHeartbeat, "heartbeat"},
      {eraftpb::MsgHeartbeatResponse, "heartbeat_resp"},
      {eraftpb::MsgTransferLeader, "transfer_leader"},
      {eraftpb::MsgTimeoutNow, "timeout_now"},
      {eraftpb::MsgReadIndex, "read_index"},
      {eraftpb::MsgReadIndexResp, "read_index_resp"},
  };
  for (const auto& [known, label] : kLabels) {
    if (known == type) return label;
  }
  return "other";
}

}  // namespace

metrics::Histogram& StoreMetrics::Histogram(const char* name, const char* help, Buckets buckets,
                                            const char* type) {
  const auto bounds = metrics::ExponentialBounds(buckets.first, buckets.factor, buckets.count);
  if (type == nullptr) return registry_->AddHistogram(name, help, bounds);
  return registry_->AddHistogram(name, help, bounds, {"type", type});
}

metrics::Counter& StoreMetrics::Counter(const char* name, const char* help, const char* label,
                                        const char* value) {
  return registry_->AddCounter(name, help, {label, value});
}

metrics::Histogram& StoreMetrics::Process(const char* type) {
  return Histogram("tikv_raftstore_raft_process_duration_secs",
                   "Processing time on the Raft thread.", kSeconds, type);
}

metrics::Histogram& StoreMetrics::Events(const char* type) {
  return Histogram("tikv_raftstore_event_duration",
                   "Duration of periodic tasks on the Raft thread.", {0.001, 1.59, 21}, type);
}

metrics::Counter& StoreMetrics::SplitChecks(const char* type) {
  return Counter("tikv_raftstore_check_split_total", "Split checks.", "type", type);
}

metrics::Counter& StoreMetrics::Dropped(const char* type) {
  return Counter("tikv_raftstore_raft_dropped_message_total", "Dropped Raft messages.", "type",
                 type);
}

metrics::Counter& StoreMetrics::SnapshotTraffic(const char* type) {
  return Counter("tikv_snapshot_limit_transport_bytes", "Snapshot bytes transferred.", "type",
                 type);
}

StoreMetrics::StoreMetrics(metrics::Registry* registry, Clock* clock)
    : registry_(registry), clock_(clock) {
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
  write_wait_.Observe(waited);
  write_loop_.Observe(waited + took);
  append_log.Observe(took);
  log_write_.Observe(took);
  if (synced) log_sync_.Observe(took);
  log_write_size_.Observe(static_cast<double>(bytes));
  write_batch_size_.Observe(static_cast<double>(bytes));
}

void StoreMetrics::ObserveWrite(MonotonicTime begin, const WriteStages& stages, size_t requests) {
  until_proposed_.Observe(stages.proposed - begin);
  // Enough others may have had it before this store's disk.
  const bool others_first = stages.persisted == MonotonicTime();
  const MonotonicTime persisted = others_first ? stages.committed : stages.persisted;
  const MonotonicTime logged = stages.logged == MonotonicTime() ? persisted : stages.logged;
  until_logged_.Observe(logged - begin);
  until_persisted_.Observe(persisted - begin);
  until_committed_.Observe(stages.committed - begin);
  if (others_first) until_committed_first_.Observe(stages.committed - begin);
  commit_log.Observe(stages.committed - stages.proposed);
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
