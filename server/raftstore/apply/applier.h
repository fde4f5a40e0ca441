// Applier: the state machine of one replica.  Turns committed entries into changes of the engine.
#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "proto/eraftpb.pb.h"
#include "proto/metapb.pb.h"
#include "proto/raft_cmdpb.pb.h"
#include "server/port/region_error.h"
#include "server/port/write_command.h"
#include "server/raftstore/apply/merge.h"
#include "server/raftstore/apply/region_change.h"

namespace tikv::engine {
class WriteBatch;
}

namespace tikv::server {

// The position of a replica's data: everything up to `applied` is in the engine, and the Raft log
// up to `truncated_index` is not needed any more.
struct ApplyState {
  uint64_t applied = 0;
  uint64_t truncated_index = 0;
  uint64_t truncated_term = 0;
  // Only on disk: the term of entry `applied` if it was applied before it was in the log, else 0.
  uint64_t unlogged_term = 0;
};

// A region's metadata, shared by everybody who needs this version of it.
using RegionPtr = std::shared_ptr<const metapb::Region>;

// What an entry did beyond the keys it wrote; carried out by the owner of the replica once the
// batch is written.
struct PeersChanged {
  PeerChanges changes;
  metapb::Region region;
};
// The entry cut the region.
struct RegionSplit {
  std::vector<metapb::Region> regions;  // Left to right; the last is this one.
};
struct LogCompacted {};
// The region prepared a merge, rolled one back, or committed one as its source.
struct MergeAdvanced {};
// The region has taken over the source's keys.
struct RegionMerged {
  MergePtr merge;
};
// The region was frozen for a flashback, or thawed.
struct FlashbackChanged {};
// The replicas are to be compared as they are after this entry.
struct ChecksumRequested {
  uint64_t expiry_horizon = 0;  // Values that expire by this Unix time are left out.
};
using ApplyEffect = std::variant<std::monostate, PeersChanged, RegionSplit, LogCompacted,
                                 MergeAdvanced, RegionMerged, FlashbackChanged, ChecksumRequested>;

// The epoch check failed, or the command broke its rules; nothing was changed by it.
enum class ApplyVerdict : uint8_t { kDone, kEpochNotMatch, kRefused };

// What became of one entry.
struct ApplyOutcome {
  ApplyVerdict verdict = ApplyVerdict::kDone;
  std::string reason;  // When refused.
  ApplyEffect effect;
  CommandKind kind = CommandKind::kUnknown;  // Of one of these two:
  std::string_view commands;  // The WriteCommands that it added to the batch; into the entry.
  std::string_view tables;    // A WriteCommand that must be ingested before the batch is written.
};

// Pure: no engine, no thread.  Everything it decides depends on the entries alone, so that all
// replicas decide alike.  Cheap to copy: an apply worker advances a copy, which then replaces the
// replica's own.
class Applier {
 public:
  Applier(RegionPtr region, ApplyState state, MergePtr merge = nullptr);
  Applier(metapb::Region region, ApplyState state, MergePtr merge = nullptr);

  // REQUIRES: entries in order without gaps.  Adds the entry's changes to the batch.
  // DataLoss: an entry that no version of this program can have written; the replica must stop.
  absl::StatusOr<ApplyOutcome> Apply(const eraftpb::Entry& entry, engine::WriteBatch* batch);
  // Whether the entry, applied now, would take over the keys of a merge's source.
  bool CompletesMerge(const eraftpb::Entry& entry) const;

  // Adds the apply state to the batch that holds the changes it stands for.
  void SaveState(engine::WriteBatch* batch, bool ahead_of_log = false) const;
  // Adds a region state record.
  static void SaveRegion(const metapb::Region& region, int peer_state, engine::WriteBatch* batch);
  // The same for a live replica; `merge` may be null.
  static void SaveLiveRegion(const metapb::Region& region, const MergeState* merge,
                             engine::WriteBatch* batch);
  static void SaveApplyState(uint64_t region_id, const ApplyState& state,
                             engine::WriteBatch* batch);

  const metapb::Region& region() const { return *region_; }
  const RegionPtr& shared_region() const { return region_; }
  const ApplyState& state() const { return state_; }
  const MergePtr& merge() const { return merge_; }  // Null outside of a merge.
  // Whether it is the source of a merge, and so must not be read or written.
  bool frozen() const { return merge_ != nullptr && merge_->is_source(); }
  uint64_t applied_term() const { return applied_term_; }
  void set_applied_term(uint64_t term) { applied_term_ = term; }

  // Everything but the statistics restarts from a snapshot.
  void Reset(const Applier& snapshot);

  // Written since the start, for statistics.
  uint64_t written_bytes() const { return written_bytes_; }
  // The last entry with table files since this process started; 0: none.
  uint64_t last_ingest_index() const { return last_ingest_index_; }
  uint64_t written_keys() const { return written_keys_; }

 private:
  absl::StatusOr<ApplyOutcome> ApplyWrite(std::string_view data, engine::WriteBatch* batch);
  absl::StatusOr<ApplyOutcome> ApplyAdmin(std::string_view data, engine::WriteBatch* batch);
  ApplyOutcome ApplyPeers(const raft_cmdpb::AdminRequest& request, engine::WriteBatch* batch);
  ApplyOutcome ApplySplit(const raft_cmdpb::BatchSplitRequest& request, engine::WriteBatch* batch);
  ApplyOutcome ApplyCompactLog(const raft_cmdpb::CompactLogRequest& request);
  ApplyOutcome ApplyPrepareMerge(const raft_cmdpb::AdminRequest& request,
                                 engine::WriteBatch* batch);
  ApplyOutcome ApplyCommitMerge(engine::WriteBatch* batch);
  ApplyOutcome ApplyRollbackMerge(engine::WriteBatch* batch);
  ApplyOutcome ApplyFlashback(const raft_cmdpb::AdminRequest& request, engine::WriteBatch* batch);
  void SetRegion(metapb::Region region, MergePtr merge, engine::WriteBatch* batch);

  RegionPtr region_;
  MergePtr merge_;
  ApplyState state_;
  uint64_t applied_term_ = 0;
  uint64_t written_bytes_ = 0;
  uint64_t last_ingest_index_ = 0;
  uint64_t written_keys_ = 0;
};

}  // namespace tikv::server
