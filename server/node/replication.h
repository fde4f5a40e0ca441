// Replication: the store as a member of its cluster: the PD client, its identity and its regions.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>

#include "lib/access/authorizer.h"
#include "lib/pdchannel/pd_channel.h"
#include "lib/rpc/stream_client.h"
#include "server/control/damage_repair.h"
#include "server/control/identity.h"
#include "server/control/store_load.h"
#include "server/control/store_reporter.h"
#include "server/disk/space_reclaimer.h"
#include "server/disk/ttl_checker.h"
#include "server/load/load_monitor.h"
#include "server/load/snapshot_throttle.h"
#include "server/node/engines.h"
#include "server/pdclient/pd_client_grpc.h"

namespace tikv::server {

// The steps of a start are for the main thread, in this order, once the engines are open.
struct Replication {
  explicit Replication(Engines* all)
      : process(all->process), threads(all->threads), engines(*all) {}

  // Keeps trying until `interrupted` says to give up (Cancelled).
  absl::Status ConnectPd(const std::function<bool()>& interrupted, access::Authorizer* authorizer);
  // Bootstraps the cluster too, if this is its first store.
  absl::Status Identify();
  absl::Status StartRegions();
  // Registers the store with PD and begins its heartbeats.  `reads` must outlive the threads.
  // `add_history` runs for each heartbeat, on PD's strand.
  void StartReporting(const ReadFlow* reads, std::function<void(pdpb::StoreStats*)> add_history);

  // Thread-safe.  REQUIRES: StartRegions has succeeded.
  int32_t SlowScore() const;
  // A store that PD has removed, or refused as too old, sends itself SIGTERM; this is then the
  // reason.
  absl::Status CheckNotRemoved() const { return removed_ ? why_removed_ : absl::OkStatus(); }

  Process& process;
  Threads& threads;
  Engines& engines;
  rpc::GrpcChannelPool channels{{.tls = process.Tls()}};
  rpc::Http2StreamClient streams{{.tls = process.Tls()}};  // Raft messages and snapshots.
  std::optional<pdchannel::PdChannel> pd_channel;
  std::optional<PdClientGrpc> pd;
  StoreIdentity identity;
  metapb::Store store;
  std::unique_ptr<RaftStore> regions;
  std::optional<LoadMonitor> load_monitor;
  std::optional<StoreReporter> reporter;
  std::optional<TtlChecker> ttl_checker;  // Where values may expire.
  std::optional<SpaceReclaimer> space_reclaimer;
  std::optional<DamageRepair> damage_repair;

 private:
  RaftStoreOptions RegionsOptions();
  void StartSpaceReclaimer();
  void StartLoadMonitor();
  void StartDamageRepair();
  void ExitFatally(const absl::Status& status);
  // On the PD strand.
  void ThrottleSnapshots(uint64_t ended_before);
  void AddLoad(pdpb::StoreStats* stats);
  void OnRemoved();
  void LeaveCluster(const absl::Status& why);

  const ReadFlow* reads_ = nullptr;
  std::function<void(pdpb::StoreStats*)> add_history_;
  StoreLoad load_;
  SnapshotThrottle throttle_;
  std::atomic<bool> removed_{false};
  absl::Status why_removed_;  // Written once, before `removed_`.
};

}  // namespace tikv::server
