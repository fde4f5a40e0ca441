// Where things are in the engine.
//
// User data: 'z' + key in default, lock and write.  The store's own records are in family raft
// under the prefix 0x01:
//   01 01                          store ident (StoreIdent)
//   01 02                          bootstrap in progress (Region, deleted when PD knows it)
//   01 02 + region BE8 + 03        apply state of a region (RaftApplyState)
//   01 02 + region BE8 + 04        Raft state of the snapshot being applied (RaftLocalState)
//   01 03 + region BE8 + 01        region state (RegionLocalState)
//   01 04                          number of the last change that must never be lost (BE8)
//   01 05                          highest cluster format that PD has told this store (decimal)
//   01 06                          vote delay that a restart must keep, in milliseconds (BE8)
//   01 07                          number of starts (BE8)
//   01 08                          copy of PD's access table (replicapb.AccessTable)
//   01 09                          GC safe points: unified, then pairs of keyspace and point (BE8)
//   01 0a                          keyspaces that are closed (replicapb.Restrictions)
//   01 0b                          history epoch (replicapb.EpochFields)
// Raft entries and hard states are not here but in lib/raftlog.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "lib/base/strong_id.h"

namespace tikv::server {

inline constexpr char kDataPrefix = 'z';
// First key after all user data.
inline constexpr std::string_view kDataEnd = "{";

std::string DataKey(std::string_view key);
// The end bound of user data: "" (no end) becomes the end of all user data.
std::string DataEndKey(std::string_view end);
// REQUIRES: begins with the data prefix.
std::string_view StripDataPrefix(std::string_view data_key);

// Whether start <= key < end, where an empty end means no bound.
constexpr bool InRange(std::string_view key, std::string_view start, std::string_view end) {
  return key >= start && (end.empty() || key < end);
}

inline constexpr std::string_view kStoreIdentKey{"\x01\x01", 2};
inline constexpr std::string_view kPrepareBootstrapKey{"\x01\x02", 2};
inline constexpr std::string_view kMilestoneKey{"\x01\x04", 2};
inline constexpr std::string_view kClusterFormatKey{"\x01\x05", 2};
inline constexpr std::string_view kVoteDelayKey{"\x01\x06", 2};
inline constexpr std::string_view kStartCountKey{"\x01\x07", 2};
inline constexpr std::string_view kAccessTableKey{"\x01\x08", 2};
inline constexpr std::string_view kSafePointsKey{"\x01\x09", 2};
inline constexpr std::string_view kClosedKeyspacesKey{"\x01\x0a", 2};
inline constexpr std::string_view kEpochKey{"\x01\x0b", 2};
std::string ApplyStateKey(RegionId region);
std::string RegionStateKey(RegionId region);
// [first, last) holds all RegionStateKeys.
inline constexpr std::string_view kRegionStateFirst{"\x01\x03", 2};
inline constexpr std::string_view kRegionStateLast{"\x01\x04", 2};
// nullopt when it is no RegionStateKey.
std::optional<RegionId> ParseRegionStateKey(std::string_view key);

}  // namespace tikv::server
