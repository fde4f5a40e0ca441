// Transactions: the transactional half of a store, assembled.  The server and the simulator both
// use it, so that they run the same wiring.
#pragma once

#include "lib/log/logger.h"
#include "server/cdc/change_feed.h"
#include "server/control/detector_client.h"
#include "server/raftstore/store/raft_store.h"
#include "server/resolved_ts/replica_read_guard.h"
#include "server/resolved_ts/resolver.h"
#include "server/service/deadlock_service.h"
#include "server/service/txn_commands.h"
#include "server/storage/gc/gc_worker.h"

namespace tikv::server {

// All must outlive the Transactions, and the strands are stopped before they are destroyed.
struct TransactionsDependencies {
  RaftStore* regions = nullptr;
  ReadScheduler* reads = nullptr;
  const RequestGate* gate = nullptr;
  PdClient* pd = nullptr;
  rpc::StreamClient* streams = nullptr;  // To the store that detects deadlocks.
  Clock* clock = nullptr;
  Executor* strand = nullptr;  // For lock waits and calls to PD.
  metrics::Registry* metrics = nullptr;
  log::Logger log;
  StoreId store;
  engine::KvEngine* engine = nullptr;
  Executor* resolver_strand = nullptr;  // May wait for the disk.
  std::function<int()> cluster_format;  // As in TxnDependencies.
  ApiVersion api = ApiVersion::kV1;
  Executor* gc_strand = strand;               // May wait for the disk.
  engine::TableFiles* write_files = nullptr;  // As in GcDependencies.
  bool closes_timestamps = true;              // Whether the resolver will be started.
  Executor* feed_strand = resolver_strand;    // As in cdc::FeedDependencies.
  TaskRunner* feed_scanner = feed_strand;
};

// Owns the parts and connects them.  The GC worker and the resolver wait for their Start().
struct Transactions {
  explicit Transactions(const TransactionsDependencies& deps);

  // How long a request may wait for a lock.  Thread-safe.
  void SetMaxLockWait(Duration wait);

  TxnStorage storage;
  DetectorClient detector;
  DeadlockService deadlocks;
  TxnCommands commands;
  GcWorker gc_worker;
  ReplicaReadGuard replica_reads;
  cdc::ChangeFeed feed;
  Resolver resolver;
};

}  // namespace tikv::server
