// ShardOutput: what a shard asks of the network, PD, background threads and other shards.
#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "lib/base/callback.h"
#include "proto/extensions.pb.h"
#include "proto/metapb.pb.h"
#include "proto/pdpb.pb.h"
#include "proto/raft_serverpb.pb.h"
#include "server/raftstore/apply/applier.h"
#include "server/raftstore/shard/merge_progress.h"
#include "server/raftstore/snapshot/snapshot_files.h"

namespace tikv::engine {
class Snapshot;
}

namespace tikv::server {

// Replace a replica's data by a snapshot: delete the old range and the new one, ingest the files,
// and write region and apply state, durably.
struct InstallTask {
  metapb::Region region;  // The new one.
  ApplyState state;
  MergePtr merge;  // Null outside of a merge.
  bool had_data = false;
  std::string old_start;
  std::string old_end;
  std::shared_ptr<SnapshotFiles> files;
};

// Find out how large a region is and where to cut it.
struct SplitCheckTask {
  RegionId region;
  uint64_t version = 0;
  std::string start;
  std::string end;
  bool forced = false;  // Cut also when small (asked by the placement driver).
};

// What a split check found.
struct SplitCheckResult {
  RegionId region;
  uint64_t version = 0;
  uint64_t bytes = 0;  // 0: could not be found out; 1: nothing is there.
  uint64_t keys = 0;
  std::vector<std::string> split_keys;  // User keys, inside the region; empty: leave it whole.
};

// Read all of a replica's data.
struct ChecksumTask {
  RegionPtr region;
  std::shared_ptr<const engine::Snapshot> data;
  uint64_t expiry_horizon = 0;  // See ChecksumRequested.
};

// A region that a split has written to the engine, on its way to the shard that will run it.
struct SplitChild {
  RegionPtr region;
  bool parent_leads = false;
  uint64_t approximate_bytes = 0;
  uint64_t approximate_keys = 0;
};

// How the log writer and the apply workers are doing, from best to worst.
enum class PipelineHealth : uint8_t {
  kRunning,
  kStalled,  // The engine takes no writes for the moment.
  kHung,     // The log does not answer, or the engine has been stalled for too long.
};

// Called on the shard's strand.  No call blocks; callbacks run later, on that strand.  Work that
// fails for good ends the store, and its callback is not called.
class ShardOutput {
 public:
  virtual ~ShardOutput() = default;

  virtual void Send(raft_serverpb::RaftMessage message) = 0;
  // A MsgSnapshot and its data.  Answered by Shard::OnSnapshotSent.
  virtual void SendSnapshot(raft_serverpb::RaftMessage message,
                            std::shared_ptr<const engine::Snapshot> data) = 0;
  // What was sent since the last call may leave.
  virtual void FlushMessages() = 0;
  // A hint, which may be out of date.  False if the zone of either is not known.
  virtual bool InSameZone(StoreId a, StoreId b) = 0;

  // Calls Shard::AdoptChild of the shard that runs the region, which may be this one.
  virtual void HandOver(SplitChild child) = 0;
  // Calls Shard::OnMergeNotice likewise.
  virtual void Notify(MergeNotice notice) = 0;
  // Calls Shard::Doubt likewise, unless that shard is overloaded.
  virtual void Doubt(RegionId region) = 0;
  // False while a shard of this store is stuck.
  virtual bool AllShardsRun() = 0;
  // Tells the other shards what this one sees, and returns the worst that any has seen.
  virtual PipelineHealth ShareHealth(PipelineHealth own) = 0;

  virtual void Install(InstallTask task, Task done) = 0;
  // Deletes user data in [start, end), of which no region is left.
  virtual void DeleteData(std::string start, std::string end, Task done) = 0;
  virtual void CheckSplit(SplitCheckTask task, Callback<SplitCheckResult> done) = 0;
  virtual void Checksum(ChecksumTask task, Callback<replicapb::ReplicaChecksum> done) = 0;
  // Makes the engine durable.
  virtual void SyncEngine(Task done) = 0;

  // Its interval goes from 0 to the seconds since the last one.
  virtual void ReportRegion(pdpb::RegionHeartbeatRequest heartbeat) = 0;
  // Called on every replica that applies a split, before any heartbeat of its parts.
  virtual void ReportSplit(std::vector<metapb::Region> regions) = 0;
  // Ids for `count` new regions.
  virtual void AskSplitIds(metapb::Region region, uint32_t count,
                           Callback<absl::StatusOr<std::vector<pdpb::SplitID>>> done) = 0;
  // The region as PD knows it.
  virtual void AskRegion(RegionId region, Callback<absl::StatusOr<metapb::Region>> done) = 0;
  // The region that holds the key, as PD knows it.
  virtual void AskRegionAt(std::string key, Callback<absl::StatusOr<metapb::Region>> done) = 0;
};

}  // namespace tikv::server
