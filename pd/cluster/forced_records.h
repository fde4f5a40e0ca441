// What changes in the records of a member that is forced to go on alone.
#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace tikv::pd {

// The id of the global GC barrier that such a member gets.
inline constexpr char kForcedBarrier[] = "force-new-cluster";

// The member may have missed any number of changes.  The result, to be put before it serves,
//   - skips the ids, keyspace ids and timestamps that the lost members may have given out;
//   - holds GC for a day, since a barrier or a longer lifetime may be missing;
//   - cancels the deletions of keyspaces that can still be undone, since they may have been;
//   - gives the cluster's history a new identity, made from the random `nonce`.
// `records` are all those below "/pd/".  Empty if they have no cluster id yet.
std::map<std::string, std::string> ForcedRecords(const std::map<std::string, std::string>& records,
                                                 int64_t now_ms, uint64_t nonce);

}  // namespace tikv::pd
