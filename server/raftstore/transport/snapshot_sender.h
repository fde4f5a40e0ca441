// SnapshotSender: outgoing snapshots, from the engine's snapshot to the other store's stream.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>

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

// Lives on `strand`, which may block on the disk.  Reads as fast as the receiver takes it, below
// the configured rate; as many as may be under way may also wait their turn, and more fail.
class SnapshotSender {
 public:
  // Success, or the reason in the log; `bytes`: what of the region was sent.  Runs on `strand`,
  // once per Send.
  using Done = std::function<void(RegionId, PeerId, bool success, Duration took, uint64_t bytes)>;

  // Everything given must outlive this object.
  SnapshotSender(rpc::StreamClient* streams, StoreAddresses* addresses, Executor* strand,
                 Clock* clock, const RaftStoreConfig& config, Done done, log::Logger log,
                 const Compressor* compressor = nullptr);
  ~SnapshotSender();

  // On `strand`.
  void Send(raft_serverpb::RaftMessage message, std::shared_ptr<const engine::Snapshot> data);
  // On `strand`.
  void SetLimits(size_t max_active, uint64_t bytes_per_second);

 private:
  class Transfer;

  void StartNext();
  void Finished(const std::shared_ptr<Transfer>& transfer, const absl::Status& status);

  rpc::StreamClient* streams_;
  StoreAddresses* addresses_;
  const Compressor* compressor_;  // May be null.
  Executor* strand_;
  Clock* clock_;
  size_t max_active_;
  Pacer pacer_;
  Done done_;
  log::Logger log_;
  std::deque<std::shared_ptr<Transfer>> waiting_;
  size_t active_ = 0;
};

}  // namespace tikv::server
