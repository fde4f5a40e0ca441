// What the engine and the Raft log record about a replica besides its data and entries.
#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <optional>
#include <string_view>

#include "lib/base/strong_id.h"
#include "lib/raftlog/raft_log.h"
#include "proto/raft_serverpb.pb.h"
#include "server/raftstore/apply/applier.h"

namespace tikv::engine {
class Reader;
}  // namespace tikv::engine

namespace tikv::server {

// A new region's log begins behind this entry, which never existed: so a replica without data
// cannot be mistaken for one that has seen everything from the beginning.
inline constexpr uint64_t kInitialIndex = 5;
inline constexpr uint64_t kInitialTerm = 5;
inline constexpr ApplyState kInitialApplyState{kInitialIndex, kInitialIndex, kInitialTerm};

// Records beside a group's entries in the Raft log.
inline constexpr std::string_view kPeerIdRecord = "peer";
// The term and index of a snapshot that was lost half installed, together with the log before it.
inline constexpr std::string_view kVoteFloorRecord = "vote-floor";
// With no group: the id of the store's last rollback (server/control/rollback_check.h).  With a
// region: that of the last one from which its replica has recovered.
inline constexpr std::string_view kRollbackRecord = "rollback";
// Records of the store itself are with no group.
inline constexpr raftlog::GroupId kNoGroup = 0;
inline constexpr std::string_view kMilestoneRecord = "milestone";
inline constexpr std::string_view kOwnerRecord = "owner";

// The replica that the region's log belongs to; 0 if it does not say.
PeerId StoredPeer(const raftlog::RaftLog& log, RegionId region);
void PutPeer(RegionId region, PeerId peer, raftlog::LogBatch* batch);
// 0 without a kRollbackRecord.
uint64_t StoredRollback(const raftlog::RaftLog& log, raftlog::GroupId group);
void PutRollback(raftlog::GroupId group, uint64_t id, raftlog::LogBatch* batch);
// Replaces a group's log by an empty one that continues after `start`.
void ResetLog(RegionId region, PeerId peer, raftlog::HardState hard, const ApplyState& start,
              raftlog::LogBatch* batch);

// nullopt: never heard of.  A record that cannot be read has the state Unavailable.
std::optional<raft_serverpb::RegionLocalState> ReadRegionState(const engine::Reader& engine,
                                                               RegionId region);
// nullopt: missing or damaged.
std::optional<ApplyState> ReadApplyState(const engine::Reader& engine, RegionId region);

// This replica of the region is dead and must not come back.  `region` may lack it.
void AddTombstone(metapb::Region region, const metapb::Peer& dead, engine::WriteBatch* batch);

// Whether the engine has a tombstone of this replica, or of a later one on its store.
bool WasDestroyed(const engine::Reader& engine, RegionId region, const metapb::Peer& peer);

}  // namespace tikv::server
