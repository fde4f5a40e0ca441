// RaftStore: a store's regions on their threads.  Routes requests, messages and PD's orders to
// shards.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "proto/extensions.pb.h"
#include "server/port/region_admin.h"
#include "server/port/region_observer.h"
#include "server/port/replicated_engine.h"
#include "server/raftstore/peer/commit_rule.h"
#include "server/raftstore/peer/disk_table.h"
#include "server/raftstore/store/options.h"

namespace tikv::rpc {
class Server;
}

namespace tikv::server {

class RegionMap;
class ShardRunner;
class StoreServices;

// Thread-safe once Start has returned OK.  Before that, only stats, RegisterServices and
// HandLeadersOver may be called.
class RaftStore : public ReplicatedEngine, public RegionAdmin, public RegionFeed {
 public:
  explicit RaftStore(RaftStoreOptions options);
  ~RaftStore() override;

  // Loads the regions (on the calling thread), then begins to tick.
  absl::Status Start(const CommitRule& rule = {});
  // Every shard obeys it before it answers a later CountRegions.
  void SetCommitRule(const CommitRule& rule);
  // Takes over what config.h marks as changeable.
  void Reconfigure(const RaftStoreConfig& config);
  // Lets snapshots use this part of their configured rate.  REQUIRES: 0 < share <= 1.
  void SetSnapshotShare(double share);
  // What that comes to, in bytes a second; 0: no limit.
  uint64_t snapshot_rate() const;
  // Turns on, for good, what this cluster format allows.
  void EnableFeatures(int format);
  // As the disk's watcher sees it, whenever it changes.
  void SetDiskUsage(DiskUsage usage, bool room_to_reclaim = false);
  // Has the regions in these ranges of data keys measured again soon.
  void OnDataShrunk(std::vector<KeyRange> ranges);
  // Raft, BatchRaft and Snapshot.  Before the server listens.
  void RegisterServices(rpc::Server* server);
  // Leaders go to other stores, also those that come later; `done` when none is left, or after
  // config.shutdown_transfer_timeout.  Requests are served until the shards stop; what waits then
  // is answered "TiKV is Closing".
  void HandLeadersOver(Callback<> done);

  // Starts what PD orders in an unsafe recovery.
  void ExecuteRecoveryPlan(const pdpb::RecoveryPlan& plan);
  // All replicas with data; nullopt while one is being created or destroyed.  Answers on a Raft
  // thread.
  void ReportReplicas(Callback<std::optional<pdpb::StoreReport>> done) {
    ReportReplicasFrom(0, {}, std::move(done));
  }

  const RaftStoreStats& stats() const;
  // Whether the replicas have caught up since the start (Readiness).
  bool CaughtUp() const;
  // Whether the store gives up its leaders because it is slow (StoreHealth).
  bool IsSlow() const;
  // Of the regions that it leads.  Answers on a Raft thread.
  void CollectLeaderViews(Callback<std::vector<replicapb::LeaderView>> done);
  // See ReplicaCheck::Start.
  void CheckReplicas(RegionId region, Callback<absl::StatusOr<replicapb::CheckResponse>> done);
  RegionMap* region_map();
  // Answers on a Raft thread, and so only while all shards run.
  void CountRegions(Callback<size_t> done) { CountRegionsFrom(0, 0, std::move(done)); }

  // ReplicatedEngine
  bool TryLocalRead(const RequestHeader& header, ReadMode mode, RegionView* view) override;
  void AsyncRead(const RequestHeader& header, Callback<ReadResult> done) override;
  void AsyncWrite(const RequestHeader& header, WriteCommand command,
                  Callback<WriteResult> done) override;
  void SetHandoverCheck(HandoverCheck check) override;
  void SetFlashback(const RequestHeader& header, bool frozen, Callback<WriteResult> done) override;
  // RegionFeed
  void Subscribe(RegionObserver* observer) override;
  void SetReadFencer(ReadFencer* fencer) override;
  void CollectPositions(Callback<std::vector<ReplicaPosition>> done) override;
  void SendToStores(std::vector<StoreMessage> messages) override;
  // RegionAdmin
  void SplitRegion(const RequestHeader& header, std::vector<std::string> keys,
                   Callback<SplitResult> done) override;
  void ListRegions(Callback<std::vector<RegionId>> done) override;
  void DescribeRegion(RegionId region, Callback<absl::StatusOr<RegionDetails>> done) override;
  void RaftEntry(RegionId region, uint64_t index,
                 Callback<absl::StatusOr<eraftpb::Entry>> done) override;

 private:
  // Reserves room in the shard's inbox, or says why the request cannot have any.
  RegionError Admit(ShardRunner* runner, const RequestHeader& header, size_t bytes) const;
  void ListenToPd();
  void OnMessages(std::vector<raft_serverpb::RaftMessage> messages);
  void Deliver(ShardRunner* runner, std::vector<raft_serverpb::RaftMessage> messages);
  // Returns the vote delay that this process must keep at first.
  absl::StatusOr<Duration> RecordVoteDelay();
  void ReportReplicasFrom(size_t shard, pdpb::StoreReport report,
                          Callback<std::optional<pdpb::StoreReport>> done);
  void CountRegionsFrom(size_t shard, size_t count, Callback<size_t> done);
  void CollectRegions(size_t shard, std::vector<RegionId> ids,
                      Callback<std::vector<RegionId>> done);

  const std::unique_ptr<StoreServices> services_;
  const RaftStoreOptions& options_;
  std::atomic<bool> started_{false};
};

}  // namespace tikv::server
