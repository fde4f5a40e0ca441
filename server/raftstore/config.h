// Settings of the raftstore.  Defaults are TiKV's, except for the faster Raft timing.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>

namespace tikv::server {

// Plain values.  What RaftStore::Reconfigure takes over is marked; the rest is fixed once the store
// has started.
struct RaftStoreConfig {
  // ---- Raft ----
  std::chrono::milliseconds tick_interval{100};
  int heartbeat_ticks = 2;
  int election_ticks = 10;  // A follower campaigns after 10 to 20.
  // REQUIRES: < (election_ticks - 1) * tick_interval, less the drift of two clocks.
  std::chrono::milliseconds lease{895};  // Changeable.
  int read_index_retry_ticks = 4;
  uint64_t max_entry_bytes = 8 << 20;    // One request.  Changeable.
  uint64_t entry_batch_bytes = 1 << 20;  // Requests share an entry up to here.
  uint64_t max_uncommitted_bytes = 64 << 20;
  uint64_t apply_batch_bytes = 16 << 20;  // Of committed entries that are applied at once.
  uint64_t max_transfer_lag = 128;        // Entries a transferee may miss.
  // After a restart others do not hand leaders to this store if they have the choice: clients that
  // knew it connect again after a pause, in client-go of up to 3 s and a fifth.
  std::chrono::milliseconds return_time{4'000};

  // ---- hibernation (changeable) ----
  bool hibernate = true;
  // A sleeping leader wakes after this long, a follower after twice as long.  That finds replicas
  // that were removed and never heard of it.
  std::chrono::milliseconds max_sleep{3'600'000};

  // ---- log garbage (changeable) ----
  std::chrono::milliseconds log_gc_interval{3'000};
  uint64_t log_gc_threshold = 50;
  // What the slowest replica may lack before it is left to a snapshot: in entries, and in bytes.
  uint64_t log_gc_count_limit = 196'608;             // 0.75 * region size / 1 KiB.
  uint64_t log_gc_size_limit = uint64_t{192} << 20;  // 0.75 * region size.
  // Of all regions together; older entries go even if a member lacks them, unless it lacks little.
  uint64_t max_log_bytes = uint64_t{2} << 30;
  // The same bound for the log's index, which is in memory.
  uint64_t max_log_entries = 20'000'000;
  // Entries that were read from disk for one other store, and are not acknowledged yet.
  uint64_t catch_up_bytes = 4 << 20;

  // ---- regions (changeable) ----
  std::chrono::milliseconds split_check_interval{10'000};
  uint64_t region_split_bytes = uint64_t{256} << 20;
  uint64_t region_max_bytes = uint64_t{384} << 20;
  uint64_t region_split_keys = 2'560'000;
  uint64_t region_max_keys = 3'840'000;
  // Bytes written to a region before it is measured again; 0: derived from its size.
  uint64_t split_check_diff = 0;
  size_t max_split_batch = 10;
  bool split_on_table = false;      // Give each of TiDB's tables regions of its own.
  uint64_t merge_max_log_gap = 10;  // Committed entries that a member of a merge's source may lack.
  // Each region's replicas are compared about once in this time; 0: never.
  std::chrono::milliseconds consistency_check_interval{0};
  std::chrono::milliseconds leader_missing_check{60'000};

  // ---- the placement driver (changeable) ----
  std::chrono::milliseconds region_heartbeat_interval{60'000};
  std::chrono::milliseconds store_heartbeat_interval{10'000};
  std::chrono::milliseconds max_peer_down{600'000};

  // ---- bounds ----
  // Requests waiting for a shard, divided evenly among the shards.  As many bytes again may be on
  // their way to the log and the engine, half for each.
  size_t max_inbox_messages = 65'536;
  size_t max_inbox_bytes = size_t{256} << 20;
  size_t max_proposals_per_region = 16'384;
  size_t max_reads_per_region = 65'536;

  // ---- snapshots (changeable but for the folder) ----
  std::string snapshot_dir;  // Files being received.
  size_t max_sending_snapshots = 32;
  size_t max_receiving_snapshots = 32;
  // Of one that comes, before it is given up.
  std::chrono::milliseconds snapshot_stall{30'000};
  uint64_t snapshot_bytes_per_second = uint64_t{100} << 20;  // 0: no limit.

  // ---- traffic to other zones ----
  bool compress = false;
  size_t compress_from_bytes = 4096;

  // Handing leaders over before the end.  Changeable.
  std::chrono::milliseconds shutdown_transfer_timeout{10'000};

  std::chrono::milliseconds election_timeout() const { return tick_interval * election_ticks; }
  // For at least this long after a heartbeat, a follower votes for nobody else.
  std::chrono::milliseconds vote_delay() const { return election_timeout() - tick_interval; }
};

}  // namespace tikv::server
