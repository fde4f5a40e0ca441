// What a RaftStore is given, and the figures that it keeps.
#pragma once

#include <atomic>
#include <functional>
#include <vector>

#include "lib/engine/engine.h"
#include "lib/env/clock.h"
#include "lib/env/executor.h"
#include "lib/env/file_system.h"
#include "lib/log/logger.h"
#include "lib/metrics/metrics.h"
#include "lib/raftlog/raft_log.h"
#include "lib/rpc/stream_client.h"
#include "server/admission/admission_controller.h"
#include "server/pdclient/pd_client.h"
#include "server/raftstore/config.h"
#include "server/raftstore/peer/observer.h"

namespace tikv::server {

// Everything outlives the RaftStore; the strands must be stopped before it is destroyed.
struct RaftStoreOptions {
  RaftStoreConfig config;
  StoreId store;
  engine::KvEngine* engine = nullptr;
  raftlog::RaftLog* log = nullptr;
  FileSystem* fs = nullptr;
  Clock* clock = nullptr;
  PdClient* pd = nullptr;
  AdmissionController* admission = nullptr;
  rpc::StreamClient* streams = nullptr;
  // The stages of the pipeline: at least one strand each, and no strand twice.
  std::vector<Executor*> shards;
  Executor* log_writer = nullptr;
  Executor* log_syncer = nullptr;  // Optional.
  std::vector<Executor*> apply_workers;
  std::vector<Executor*> snapshot_threads;  // Read and write whole regions.
  Executor* install_thread = nullptr;  // Ingests them, which holds up writes.  May be one of those.
  TaskRunner* background = nullptr;    // May block: deletions, split checks, engine syncs.
  TaskRunner* log_reader = nullptr;    // Reads old entries for followers.
  TaskRunner* checksums = nullptr;     // Reads whole regions to compare them.
  const engine::CompactionFilterFactory* expiry = nullptr;  // Null where values do not expire.
  std::function<bool()> reaches_pd = [] { return true; };   // Called on a shard.
  // Hears, on a shard, that RaftStore::IsSlow has changed.
  std::function<void()> on_slowness_change = [] {};
  // The vote delay of the last process, in case that was too old to record it; 0: unknown.
  std::chrono::milliseconds last_vote_delay{0};
  uint64_t seed = 0;
  metrics::Registry* metrics = nullptr;  // Null: figures are kept for nobody.
  ReplicaObserver* observer = nullptr;   // Null: nobody looks.
  log::Logger logger;
  // The disk failed or the data is damaged.  Must end the process; called on any thread.
  std::function<void(const absl::Status&)> on_fatal;
};

// Figures for metrics; any thread.
struct RaftStoreStats {
  std::atomic<uint64_t> regions{0};
  std::atomic<uint64_t> leaders{0};
  std::atomic<uint64_t> leaders_gained{0};
  std::atomic<uint64_t> sleeping{0};  // Replicas that hibernate.
  std::atomic<uint64_t> rounds{0};
  std::atomic<uint64_t> reads{0};  // Through a shard.
  std::atomic<uint64_t> writes{0};
  std::atomic<uint64_t> refused{0};  // Requests and messages that found a shard's inbox full.
  std::atomic<uint64_t> messages_received{0};
  std::atomic<uint64_t> bytes_written{0};  // By requests that this store proposed; so keys.
  std::atomic<uint64_t> keys_written{0};
  std::atomic<uint64_t> snapshots_ended{0};    // Sent or received.
  std::atomic<uint64_t> sending_snapshots{0};  // These three: at the moment.
  std::atomic<uint64_t> receiving_snapshots{0};
  std::atomic<uint64_t> applying_snapshots{0};
};

}  // namespace tikv::server
