// RaftSender: Raft messages to the other stores, batched per store and round.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "lib/env/clock.h"
#include "lib/env/executor.h"
#include "lib/log/logger.h"
#include "lib/metrics/metrics.h"
#include "lib/rpc/stream_client.h"
#include "proto/raft_serverpb.pb.h"
#include "server/raftstore/transport/compressor.h"
#include "server/raftstore/transport/store_addresses.h"

namespace tikv::server {

// Lives on a shard's `strand`.  One BatchRaft stream per store, opened when there is
// something to say, its address asked of PD each time.  A message is serialised once, when it is
// sent, into the bytes that Flush writes to the socket.  Messages may be lost: when no stream
// stands, when its queue is full, when it breaks; Raft repeats what matters.
class RaftSender {
 public:
  // `on_unreachable` hears, at most once a second per store, that messages to it were lost.
  // Everything given must outlive this object.
  RaftSender(rpc::StreamClient* streams, StoreAddresses* addresses, Executor* strand, Clock* clock,
             log::Logger log, std::function<void(StoreId)> on_unreachable,
             metrics::Registry* registry, const Compressor* compressor = nullptr);
  ~RaftSender();

  void Send(const raft_serverpb::RaftMessage& message);
  // Hands what was sent since the last call to the streams.
  void Flush();

 private:
  struct Connection;
  class Handler;

  void Open(StoreId store, const std::shared_ptr<Connection>& connection);
  void OnAddress(StoreId store, const std::shared_ptr<Connection>& connection,
                 absl::StatusOr<std::string> address);
  void OnClosed(StoreId store, const std::shared_ptr<Connection>& connection,
                const absl::Status& status);
  // `reason`: counted, unless the batch is empty.
  void EndBatch(StoreId store, Connection* connection, metrics::Counter* reason);
  void Lost(StoreId store, Connection* connection);

  rpc::StreamClient* streams_;
  StoreAddresses* addresses_;
  const Compressor* compressor_;  // May be null.
  Executor* strand_;
  Clock* clock_;
  log::Logger log_;
  std::function<void(StoreId)> on_unreachable_;
  absl::flat_hash_map<uint64_t, std::shared_ptr<Connection>> connections_;
  std::vector<uint64_t> pending_;  // Stores with unflushed messages.
  metrics::Histogram& resolve_seconds_;
  metrics::Histogram& wait_seconds_;  // Of messages, for the end of their batch.
  metrics::Counter& full_;            // Batches that ended because they were full...
  metrics::Counter& complete_;        // ...or because there was no more to say.
};

}  // namespace tikv::server
