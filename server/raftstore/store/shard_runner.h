// ShardRunner: a shard on its strand, with a bounded inbox and its own streams to other stores.
#pragma once

#include <atomic>
#include <memory>
#include <vector>

#include "server/raftstore/shard/shard.h"
#include "server/raftstore/store/store_services.h"
#include "server/raftstore/transport/raft_sender.h"

namespace tikv::server {

// Public methods are thread-safe, except that shard() and PublishCounts belong to the strand once
// it runs.
class ShardRunner final : public TaskRunner, private ShardOutput {
 public:
  // `services` must outlive it, and have its log writer and apply workers.
  ShardRunner(StoreServices* services, size_t index);
  ~ShardRunner() override;

  Shard& shard() { return shard_; }
  // Updates the store's statistics.
  void PublishCounts();
  // Begins to tick.
  void Start();
  void Reconfigure(RaftStoreConfig config);
  void SetHandoverCheck(HandoverCheck check);
  // As RaftStore::HandLeadersOver, for this shard.
  void HandLeadersOver(Callback<> done);

  // Runs the task on the strand, and a round after all that is queued by then, or much of it.
  void Post(Task task) override;
  bool TryPost(Task&& task) override;
  // As Post, but the task sees the children of every split that has been answered.
  void PostView(Task task);
  // Takes room in the inbox for a request or messages of this size; false when it is full.
  bool Reserve(size_t bytes);
  // As Post, and gives the room back.
  template <class Work>
  void PostReserved(size_t bytes, Work work) {
    strand_.Post([this, bytes, work = std::move(work)]() mutable {
      Release(bytes);
      work();
      OnInput(bytes);
    });
  }

  // Whether the shard has not run for so long that others lead its regions by now.
  bool StandsStill(MonotonicTime now) const;
  bool caught_up() const { return caught_up_; }  // As of the last tick.

 private:
  void Release(size_t bytes);
  void OnInput(size_t bytes);
  void Round();
  void Tick();
  void ContinueHandover(MonotonicTime deadline, Callback<> done);
  // A callback for any thread that passes its argument to `done` on the strand.
  template <class Result>
  auto OnStrand(Callback<Result> done) {
    return [this, done = std::move(done)](Result result) mutable {
      Post([done = std::move(done), result = std::move(result)]() mutable {
        std::move(done)(std::move(result));
      });
    };
  }

  // ShardOutput
  void Send(raft_serverpb::RaftMessage message) override;
  void SendSnapshot(raft_serverpb::RaftMessage message,
                    std::shared_ptr<const engine::Snapshot> data) override;
  void FlushMessages() override;
  void HandOver(SplitChild child) override;
  void Notify(MergeNotice notice) override;
  void Doubt(RegionId region) override;
  bool InSameZone(StoreId a, StoreId b) override { return services_.InSameZone(a, b); }
  bool AllShardsRun() override;
  PipelineHealth ShareHealth(PipelineHealth own) override;
  void Install(InstallTask task, Task done) override;
  void DeleteData(std::string start, std::string end, Task done) override;
  void CheckSplit(SplitCheckTask task, Callback<SplitCheckResult> done) override;
  void Checksum(ChecksumTask task, Callback<replicapb::ReplicaChecksum> done) override;
  void SyncEngine(Task done) override;
  void ReportRegion(pdpb::RegionHeartbeatRequest heartbeat) override;
  void ReportSplit(std::vector<metapb::Region> regions) override;
  void AskSplitIds(metapb::Region region, uint32_t count,
                   Callback<absl::StatusOr<std::vector<pdpb::SplitID>>> done) override;
  void AskRegion(RegionId region, Callback<absl::StatusOr<metapb::Region>> done) override;
  void AskRegionAt(std::string key, Callback<absl::StatusOr<metapb::Region>> done) override;

  StoreServices& services_;
  const RaftStoreOptions& options_;
  StoreMetrics& metrics_;
  Executor& strand_;

  // On the strand.
  RaftStoreConfig config_;  // options_.config is that of the start.
  HandoverCheck handover_check_;
  Random random_;
  RaftSender sender_;
  Shard shard_;
  bool round_scheduled_ = false;
  MonotonicTime round_asked_;
  int inputs_ = 0;  // Since the last round; so their bytes.
  size_t input_bytes_ = 0;
  uint64_t unflushed_messages_ = 0;
  std::vector<pdpb::RegionHeartbeatRequest> heartbeats_;  // Of the current round.
  struct Counts {
    uint64_t regions = 0;
    uint64_t leaders = 0;
    uint64_t sleeping = 0;
  } published_;

  std::atomic<PipelineHealth> health_{PipelineHealth::kRunning};
  std::atomic<bool> caught_up_{false};
  std::atomic<size_t> queued_{0};
  std::atomic<size_t> queued_bytes_{0};
  std::atomic<int64_t> last_round_{INT64_MAX};  // The MonotonicTime of its beginning.
};

}  // namespace tikv::server
