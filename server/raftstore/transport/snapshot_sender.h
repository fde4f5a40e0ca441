// SnapshotSender: outgoing snapshots, from the engine's snapshot to the other store's stream.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "lib/base/mutex.h"
#include "lib/engine/engine.h"
#include "lib/env/clock.h"
#include "lib/env/executor.h"
#include "lib/env/pacer.h"
#include "lib/log/logger.h"
#include "lib/rpc/stream_client.h"
#include "proto/raft_serverpb.pb.h"
#include "server/raftstore/config.h"
#include "server/raftstore/snapshot/chunks.h"
#include "server/raftstore/transport/compressor.h"
#include "server/raftstore/transport/store_addresses.h"

namespace tikv::server {

// Lives on the first of `strands`; transfers take turns on all of them, and may block on the disk.
// Reads as fast as the receiver takes it, below the configured rate, which counts bytes before
// compression.  As many as may be under way may also wait their turn, and more fail.  A transfer
// may take any time, as long as it makes progress.
class SnapshotSender {
 public:
  // What a transfer has done, whether or not it succeeded.
  struct Outcome {
    bool success = false;  // If not, the log has the reason.
    Duration took{};
    uint64_t read_bytes = 0, sent_bytes = 0;
  };
  // Runs on the first strand, once per Send.
  using Done = std::function<void(RegionId, PeerId, const Outcome&)>;

  // Everything given must outlive this object.
  SnapshotSender(rpc::StreamClient* streams, StoreAddresses* addresses,
                 std::vector<Executor*> strands, Clock* clock, const RaftStoreConfig& config,
                 Done done, log::Logger log, const Compressor* compressor = nullptr);
  ~SnapshotSender();

  // On the first strand.
  void Send(raft_serverpb::RaftMessage message, std::shared_ptr<const engine::Snapshot> data);
  // On the first strand.
  void SetLimits(size_t max_active, uint64_t bytes_per_second);
  // Whether all stores understand compressed chunks.  Thread-safe.
  void AllowCompression(bool allow) { compress_ = allow; }

 private:
  class Transfer;

  Duration Reserve(size_t bytes);
  void StartNext();
  void Finished(const std::shared_ptr<Transfer>& transfer, const absl::Status& status);

  rpc::StreamClient* streams_;
  StoreAddresses* addresses_;
  const Compressor* compressor_;  // May be null.
  const std::vector<Executor*> strands_;
  size_t turn_ = 0;
  Clock* clock_;
  const Duration patience_;
  std::atomic<bool> compress_{false};
  size_t max_active_;
  Mutex mutex_;
  Pacer pacer_ ABSL_GUARDED_BY(mutex_);
  Done done_;
  log::Logger log_;
  std::deque<std::shared_ptr<Transfer>> waiting_;
  size_t active_ = 0;
};

}  // namespace tikv::server
