// When the cluster format rises, and which stores it keeps out.  Pure.
#pragma once

#include <absl/status/status.h>

#include <set>
#include <string>
#include <vector>

#include "pd/cluster/state.h"
#include "pd/meta/meta_store.h"

namespace tikv::pd {

// Whether the user holds the format back, by the marker or in any member's configuration.
bool IsFormatHeld(const ClusterState& state, const std::vector<meta::Member>& members);

// The format that the cluster should have: the newest that all servers understand, unless it is
// held, and never below `state.format`.  Servers that are down count.  Tombstones, `failed_stores`
// and members that have never started do not.
int NextFormat(const ClusterState& state, const std::vector<meta::Member>& members,
               const std::set<uint64_t>& failed_stores = {});

// One sentence for each hold, and for each server that does not understand kCurrentFormat.
std::vector<std::string> FormatBlockers(const ClusterState& state,
                                        const std::vector<meta::Member>& members);

// An error for which IsServerTooOld holds if the store may not register.  It is OutOfRange, as for
// a tombstone, if only that answer keeps the store from serving.
absl::Status CheckStoreFormat(const ClusterState& state, const metapb::Store& store);

}  // namespace tikv::pd
