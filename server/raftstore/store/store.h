// Store: all replicas of a store and the rounds in which they advance.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "lib/engine/write_batch.h"
#include "lib/env/clock.h"
#include "lib/raftlog/raft_log.h"
#include "proto/pdpb.pb.h"
#include "server/port/region_admin.h"
#include "server/raftstore/peer/peer.h"
#include "server/raftstore/store/early_messages.h"
#include "server/raftstore/store/store_output.h"

namespace tikv::server {

// Pure but for the engine and the Raft log, which it writes itself, once per round for all
// replicas.  Owns no thread; every call comes from the raft thread, and whatever they start is
// carried out by the next Round().  After Fatal nothing is done any more.
class Store : public RegionNeighbours {
 public:
  // Everything in `context` (but neighbours) and `output` must outlive the store.
  Store(PeerContext context, StoreOutput* output);
  ~Store() override;

  // Loads all replicas, finishes what a crash interrupted, removes data that no region owns.
  absl::Status Recover(MonotonicTime now);

  // ---- inputs ----
  // `files` comes with a MsgSnapshot.
  void OnMessage(raft_serverpb::RaftMessage message, std::shared_ptr<SnapshotFiles> files,
                 MonotonicTime now);
  void Write(const RequestHeader& header, WriteCommand command, Callback<WriteResult> done);
  void Read(const RequestHeader& header, MonotonicTime now, Callback<ReadResult> done);
  void SplitRegion(const RequestHeader& header, std::vector<std::string> keys,
                   Callback<SplitResult> done);
  void OnPdOrder(const pdpb::RegionHeartbeatResponse& order);
  // The placement driver has a new leader, which knows nothing: report every led region.
  void OnPdReconnected();
  // How full the disk here is; leaders move away from one that is not normal.
  void SetDiskUsage(DiskUsage usage) { disks_.SetOwn(usage); }
  // Compactions may have removed data between these data keys: regions there are measured again.
  void OnDataShrunk(std::string_view begin, std::string_view end);
  void Tick(MonotonicTime now);
  void Round(MonotonicTime now);

  // Whether a snapshot with this message would be taken if its data came now.
  bool MayTakeSnapshot(const raft_serverpb::RaftMessage& message);

  // ---- answers to StoreOutput ----
  void OnUnreachable(StoreId store);
  void OnSnapshotSent(RegionId region, PeerId to, bool success);
  void OnInstalled(RegionId region, const absl::Status& status);
  void OnCleaned(const std::string& start, const std::string& end, const absl::Status& status);
  void OnSplitChecked(const SplitCheckResult& result);
  void OnEngineSynced(const absl::Status& status);
  void OnSplitIds(uint64_t token, const absl::StatusOr<std::vector<pdpb::SplitID>>& ids);
  void OnRegionInfo(RegionId region, const absl::StatusOr<metapb::Region>& info);

  // ---- views ----
  std::vector<RegionId> Regions() const;
  absl::StatusOr<RegionDetails> Describe(RegionId region) const;
  absl::StatusOr<eraftpb::Entry> RaftEntry(RegionId region, uint64_t index) const;
  Peer* FindPeer(RegionId region);
  size_t leader_count() const;
  size_t region_count() const { return peers_.size(); }
  bool failed() const { return failed_; }

  // ---- the end ----
  // Asks the best follower of each led region to lead it; returns how many are still led.
  size_t TransferLeadersAway();
  void FailEverything(absl::FunctionRef<RegionError()> error);

  // RegionNeighbours
  std::vector<metapb::Region> Around(const metapb::Region& region, uint64_t known) override;

 private:
  struct RoundWork {
    Peer* peer;
    raft::Ready ready;
    bool log_first = false;  // The messages say what must not be forgotten.
  };
  struct PendingSplit {
    RequestHeader header;
    std::vector<std::string> keys;
    Callback<SplitResult> done;
    std::vector<pdpb::SplitID> ids;
    int waited_ticks = 0;  // For the HandoverCheck.
  };

  // store_recovery.cc
  absl::Status CheckMilestones();
  struct Survivor {
    metapb::Region region;
    ApplyState apply;
  };
  absl::StatusOr<std::vector<Survivor>> Mend(std::vector<raft_serverpb::RegionLocalState> states);
  void ForgetLog(const metapb::Region& region);
  std::optional<metapb::Peer> RemovedSelf(const metapb::Region& region) const;
  void ResetInterruptedInstall(const metapb::Region& region, engine::WriteBatch* batch);
  absl::StatusOr<ApplyState> MendLog(const metapb::Region& region);
  absl::Status Revive(Survivor survivor, MonotonicTime now);
  absl::Status CleanGaps();

  // Numbers a change that is about to be synced and must never be lost, in the engine and in the
  // Raft log, so that an engine that has lost it is found out.
  void AddMilestone(engine::WriteBatch* batch);
  // The replica that the region's log is of; 0: it does not say.
  uint64_t KnownPeer(uint64_t region) const;
  // Replaces a group's log by nothing but a starting point, in log_batch_.
  void ResetLog(RegionId region, PeerId peer, raftlog::HardState hard, const ApplyState& start);

  // store_round.cc
  void MarkDirty(Peer* peer);
  // For whoever looks on.
  void ShowRegion(PeerId peer, const metapb::Region& region) const;
  size_t Work(MonotonicTime now);  // How often it had to look at all that is dirty.
  bool TakeReadies(std::vector<RoundWork>* work, MonotonicTime now);
  void CountEffect(const ApplyEffect& effect);
  bool ApplyEntries(RoundWork* item, std::vector<ApplyEffect>* effects);
  bool ApplyAhead(std::vector<RoundWork>* work, MonotonicTime taken);
  bool WriteLog(std::vector<RoundWork>* work, MonotonicTime taken);
  // `taken`: when what is in the batch was found to be committed; *end: when it was written.
  bool WriteEngine(MonotonicTime taken, bool sync, MonotonicTime* end);
  bool ApplyAll(std::vector<RoundWork>* work, MonotonicTime now, MonotonicTime taken);
  void SendAll(Peer* peer, std::vector<eraftpb::Message> messages);
  void SendOne(Peer* peer, eraftpb::Message message);
  bool HeldBackByDisk(const Peer& peer, const raft_serverpb::RaftMessage& message) const;
  void StartInstall(Peer* peer, raft::Ready ready);
  void TakeWantedSnapshot(Peer* peer);
  void Fail(const absl::Status& status);

  // store_messages.cc
  Peer* PeerForMessage(const raft_serverpb::RaftMessage& message, MonotonicTime now);
  Peer* MaybeCreatePeer(const raft_serverpb::RaftMessage& message, MonotonicTime now);
  bool MayCreate(const raft_serverpb::RaftMessage& message);
  // Replicas without data, which anybody's messages may bring to life.  A store that is being
  // filled has some dozens.
  static constexpr size_t kMaxNewcomers = 4096;
  size_t Newcomers() const;
  void KeepFirstAppend(const raft_serverpb::RaftMessage& message);
  bool Plausible(const raft_serverpb::RaftMessage& message, const Peer* peer) const;
  bool IsBelowVoteFloor(const raft_serverpb::RaftMessage& message) const;
  void Refuse();
  bool AcceptSnapshot(Peer* peer, const raft_serverpb::RaftMessage& message);
  void OnTombstone(const raft_serverpb::RaftMessage& message);
  void SendTombstone(const raft_serverpb::RaftMessage& cause, const metapb::RegionEpoch& epoch);

  // store_lifecycle.cc
  void PrepareChildren(const RegionSplit& split, engine::WriteBatch* batch,
                       std::vector<metapb::Region>* created);
  bool MayBecome(const metapb::Region& child, const metapb::Peer& self);
  void FinishSplit(Peer* parent, const RegionSplit& split,
                   const std::vector<metapb::Region>& created, MonotonicTime now);
  void DestroyPeer(Peer* peer);
  void AddRange(const metapb::Region& region);
  void RemoveRange(const metapb::Region& region);
  // A region with data here that overlaps, other than `except`; nullptr when none.
  Peer* Overlapping(std::string_view start, std::string_view end, RegionId except);
  bool BeingCleaned(std::string_view start, std::string_view end) const;

  // store_admin.cc
  void ProposeOrDeferSplit(PendingSplit split);
  void TickDeferredSplits();
  void ProposeSplit(const RequestHeader& header, std::vector<std::string> keys,
                    const std::vector<pdpb::SplitID>& ids, Callback<SplitResult> done);
  RegionError CheckSplit(const RequestHeader& header, std::vector<std::string>* keys);
  void ChangePeersByOrder(Peer* peer, const pdpb::RegionHeartbeatResponse& order);
  void SplitByOrder(Peer* peer, const pdpb::SplitRegion& order);
  void FindSplitKeys(Peer* peer, bool forced);
  RequestHeader OwnHeader(const Peer& peer) const;

  // store_ticks.cc
  MonotonicTime Now(MonotonicTime now) const;
  bool Due(MonotonicTime now, MonotonicTime* last, Duration interval);
  void Heartbeat(Peer* peer, MonotonicTime now);
  void CompactLogs();
  void ShrinkLog();
  void TruncateLogs();
  void CheckSplits(MonotonicTime now);
  bool HasChanged(const Peer& peer) const;
  void CheckLeaderless(MonotonicTime now);
  void AskWhetherWanted(Peer* peer, MonotonicTime now);
  void LeaveFullDisk();
  // The best other voter to lead, on a disk no fuller than `most`; 0: none.
  uint64_t Successor(const Peer& peer, DiskUsage most) const;
  // Becomes as good for leaders as others, step by step.
  void SettleIn(MonotonicTime now);

  PeerContext context_;
  DiskTable disks_;
  std::optional<MonotonicTime> returned_at_;  // Of a store that has just started again.
  StoreOutput* output_;
  bool failed_ = false;

  // Walked in an order that a seed can replay, which abseil's hash maps do not have.
  std::unordered_map<uint64_t, std::unique_ptr<Peer>> peers_;
  std::map<std::string, uint64_t> ranges_;  // Data end key -> region, of replicas with data.
  std::vector<Peer*> dirty_;
  std::vector<std::unique_ptr<Peer>> graveyard_;  // Destroyed in this round.
  // Files of snapshots that came in this round, by region.
  std::unordered_map<uint64_t, std::shared_ptr<SnapshotFiles>> received_;
  EarlyMessages early_messages_;
  std::vector<std::pair<std::string, std::string>> cleaning_;

  uint64_t next_token_ = 1;
  std::vector<PendingSplit> deferred_splits_;  // They have their ids.
  std::unordered_map<uint64_t, PendingSplit> splits_;
  size_t questions_ = 0;  // AskRegion, not yet answered.

  uint64_t milestones_ = 0;
  raftlog::LogBatch log_batch_;
  engine::WriteBatch engine_batch_;

  bool syncing_engine_ = false;
  std::map<uint64_t, std::pair<uint64_t, uint64_t>> truncate_wanted_;   // region -> index, term
  std::map<uint64_t, std::pair<uint64_t, uint64_t>> truncate_syncing_;  // Covered by the sync.

  MonotonicTime last_log_gc_;
  MonotonicTime last_split_check_;
  MonotonicTime last_leaderless_check_;
  MonotonicTime last_snapshot_drop_;
  MonotonicTime last_disk_check_;
};

// Records beside a group's entries in the Raft log.
inline constexpr std::string_view kPeerIdRecord = "peer";
// The term and index of a snapshot that was lost half installed, together with the log before it.
inline constexpr std::string_view kVoteFloorRecord = "vote-floor";
// Records of the store itself are with no group.
inline constexpr raftlog::GroupId kNoGroup = 0;
inline constexpr std::string_view kMilestoneRecord = "milestone";

}  // namespace tikv::server
