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
 public:
  StoreMetrics(metrics::Registry* registry, Clock* clock);

  MonotonicTime Now() const { return clock_->Now(); }
  void ObserveSince(MonotonicTime begin, metrics::Histogram* histogram) const {
    histogram->Observe(std::chrono::duration<double>(clock_->Now() - begin).count());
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

  metrics::Histogram& append_log;
  metrics::Histogram& commit_log;  // From proposal to commit.
  metrics::Histogram& apply_log;
  metrics::Histogram& apply_wait;  // From commit to apply.
  metrics::Histogram& propose_log_size;
  metrics::Histogram& process_ready;
  metrics::Histogram& process_tick;
  metrics::Histogram& gather;          // Collecting a round's writes for the log.
  metrics::Histogram& round_seconds;   // Of a round that had something to do,
  metrics::Histogram& round_replicas;  // how many replicas had,
  metrics::Histogram& round_passes;    // how often all was looked at until nothing was left,
  metrics::Histogram& round_wait;      // and how long it waited for the thread.
  metrics::Histogram& event_log_gc;
  metrics::Histogram& event_split_check;
  metrics::Histogram& log_lag;
  metrics::Histogram& region_size;
  metrics::Histogram& region_written_bytes;  // Between two heartbeats; so keys.
  metrics::Histogram& region_written_keys;
  metrics::Histogram& log_gc;
  metrics::Histogram& engine_sync;  // Before log is dropped.
  metrics::Histogram& split_check;
  metrics::Counter& split_checks;
  metrics::Counter& splits_found;
  metrics::Counter& splits_not_needed;
  metrics::Gauge& leader_missing;
  metrics::Counter& stale_checks;    // Replicas that were found so.
  metrics::Counter& log_gc_skipped;  // Logs too short to be cut.
  metrics::Counter& cleaned_ranges;  // Of replicas that are gone.
  metrics::Gauge& ranges_to_clean;
  metrics::Histogram& range_clean;
  metrics::Histogram& unreachable;  // Telling all replicas that a store does not answer.
  metrics::Counter& critical_errors;
  metrics::Histogram& message_batch;  // Messages that came together.
  metrics::Histogram& snapshot_apply;
  metrics::Histogram& snapshot_wait;   // Until its turn to be applied.
  metrics::Histogram& snapshot_queue;  // Until its turn to be sent.
  metrics::Histogram& snapshot_size;
  metrics::Histogram& snapshot_keys;
  metrics::Counter& catch_up_bytes;
  metrics::Counter& replica_checks;
  metrics::Family<metrics::Gauge>& inconsistent_replicas;
  metrics::Counter& snapshot_read;      // Bytes that were sent, as read from the engine...
  metrics::Counter& snapshot_sent;      // ...and as sent.
  metrics::Counter& snapshot_received;  // Bytes.
  metrics::Histogram& snapshot_send;
  metrics::Counter& local_reads;
  metrics::Counter& local_read_rejects;
  metrics::Counter& follower_reads_asked;
  metrics::Counter& follower_reads_served;  // Here, by a follower.
  metrics::Counter& stale_reads_asked;
  metrics::Counter& stale_reads_served;
  metrics::Counter& disk_full_writes;
  metrics::Counter& dropped_messages;   // Not sent: the receiver's disk is full.
  metrics::Counter& refused_messages;   // Not taken: their sender cannot be who it says.
  metrics::Counter& rejected_messages;  // Not taken: too much waits already.
  metrics::Histogram& message_delay;    // Of batches, by two clocks.

 private:
  static constexpr size_t kMessageTypes = 32;

  Clock* const clock_;
  metrics::Histogram& request_wait_;
  metrics::Histogram& log_write_;
  metrics::Histogram& write_wait_;
  metrics::Histogram& write_loop_;
  metrics::Histogram& log_sync_;
  metrics::Histogram& log_write_size_;
  metrics::Histogram& write_batch_size_;
  metrics::Histogram& apply_proposals_;
  // From a request's arrival to stages of its entry.
  metrics::Histogram& until_arrived_;
  metrics::Histogram& until_proposed_;
  metrics::Histogram& until_logged_;
  metrics::Histogram& until_persisted_;
  metrics::Histogram& until_committed_;
  metrics::Histogram& until_committed_first_;  // By others, before this store's disk had it.
  metrics::Family<metrics::Histogram>& ingestions_;
  metrics::Counter& ingested_;
  metrics::Family<metrics::Counter>& snapshots_;
  metrics::Family<metrics::Counter>& snapshot_tasks_;
  metrics::Family<metrics::Counter>& validations_;
  metrics::Family<metrics::Counter>& failures_;
  metrics::Family<metrics::Counter>& admin_;
  metrics::Family<metrics::Counter>& sent_family_;
  std::array<std::atomic<metrics::Counter*>, kMessageTypes> sent_{};
};

}  // namespace tikv::server
