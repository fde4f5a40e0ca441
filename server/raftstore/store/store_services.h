// StoreServices: the parts of a running store that all of its shards use.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <vector>

#include "server/raftstore/pipeline/apply_worker.h"
#include "server/raftstore/pipeline/log_writer.h"
#include "server/raftstore/router/read_delegates.h"
#include "server/raftstore/router/region_map.h"
#include "server/raftstore/shard/store_health.h"
#include "server/raftstore/store/options.h"
#include "server/raftstore/store/region_reporter.h"
#include "server/raftstore/transport/snapshot_receiver.h"
#include "server/raftstore/transport/snapshot_sender.h"

namespace tikv::server {

class Shard;
class ShardRunner;

// The methods are thread-safe; each member says for itself where it may be used.  The two vectors
// are filled once, by RaftStore::Start.
class StoreServices {
 public:
  explicit StoreServices(RaftStoreOptions given);
  ~StoreServices();

  ShardRunner& RunnerOf(RegionId region) const { return *runners[ShardOf(region, runners.size())]; }
  // Has every shard do this on its strand.
  void PostToAll(const std::function<void(Shard&)>& work) const;
  // They reach PD in the order of the calls (RegionReporter).
  void ReportRegions(std::vector<pdpb::RegionHeartbeatRequest> heartbeats);
  void ReportSplit(std::vector<metapb::Region> parts);
  bool InSameZone(StoreId a, StoreId b) { return addresses.InSameZone(a, b, options.clock->Now()); }
  void ConfigureSnapshots(const RaftStoreConfig& config);
  void SetSnapshotShare(double share);
  uint64_t snapshot_rate() const { return snapshot_rate_.load(std::memory_order_relaxed); }
  void CountUnreachable(StoreId store);
  // With each tick of the first shard.
  void WatchHealth();
  void Fatal(const absl::Status& status);
  bool failed() const { return failed_.load(std::memory_order_relaxed); }

  const RaftStoreOptions options;
  const std::unique_ptr<metrics::Registry> own_registry;  // When none is given.
  metrics::Registry* const registry;
  StoreMetrics metrics;
  RaftStoreStats stats;
  StoreHealth health;
  NullObserver no_observer;
  ReplicaObserver* const observer;
  RegionMap regions;
  ReadDelegates delegates;
  ObserverList observers;
  const PipelineContext pipeline;
  LogWriter log_writer;
  std::vector<std::unique_ptr<ApplyWorker>> apply_workers;
  StoreAddresses addresses;
  const std::unique_ptr<Compressor> compressor;  // Null unless it is configured.
  SnapshotSender snapshot_sender;
  const std::shared_ptr<SnapshotReceiver> snapshot_receiver;
  std::vector<std::unique_ptr<ShardRunner>> runners;

 private:
  // The strand of the addresses and the reporter.
  Executor& first_shard() const { return *options.shards.front(); }
  std::unique_ptr<Compressor> NewCompressor();
  void ApplySnapshotLimits();
  void OnSnapshotSent(RegionId region, PeerId to, const SnapshotSender::Outcome& outcome);
  void OnSnapshotReceived(raft_serverpb::RaftMessage message, std::shared_ptr<SnapshotFiles> files);
  void MayTakeSnapshot(raft_serverpb::RaftMessage message, Callback<bool> answer) const;
  void SendSplit(const std::vector<metapb::Region>& parts);

  RegionReporter reporter_;
  // These three are for the first snapshot thread.
  size_t max_sending_ = options.config.max_sending_snapshots;
  uint64_t configured_rate_ = options.config.snapshot_bytes_per_second;
  double snapshot_share_ = 1;
  std::atomic<uint64_t> snapshot_rate_{configured_rate_};
  MonotonicTime pd_seen_;
  std::optional<Dependency> logged_slow_;
  std::atomic<bool> failed_{false};
};

}  // namespace tikv::server
