// Requests to the leaders of all regions of a range.  Ranges are in the form of region boundaries.
// Calls block.
#pragma once

#include <absl/functional/function_ref.h>

#include <set>

#include "backup/cluster/cluster_link.h"

namespace tikv::client {

// Those strictly within the range, ascending.
absl::StatusOr<std::vector<std::string>> RegionBoundaries(ClusterLink* cluster,
                                                          const KeyRange& range);
// The kinds that the range's regions have, as PD knows them.
absl::StatusOr<std::set<protocol::FenceKind>> FencesIn(ClusterLink* cluster, const KeyRange& range);

// Gets a region and its share of the range.  After Unavailable, the region is looked up again.
using RegionVisitor = absl::FunctionRef<absl::Status(const RegionLeader&, const KeyRange&)>;
// In ascending order.  Gives up after the cluster's patience without progress.
absl::Status VisitRegions(ClusterLink* cluster, KeyRange range, RegionVisitor visit);

// Of the value that a transactional user key has at `ts`, whatever its locks; 0 if it has none.
absl::StatusOr<uint64_t> CommitTimestampOf(ClusterLink* cluster, const std::string& key,
                                           uint64_t ts);

// A plain value.
struct Fence {
  protocol::FenceKind kind = protocol::FenceKind::kNone;
  uint64_t token = 0;
};

// What a request must say to pass the fence with this token; nothing for 0.
rpc::Metadata FenceHeaders(uint64_t token);
// Unavailable if the request may be repeated.
absl::Status StatusOf(const errorpb::Error& error);

// Splits regions at the range's ends, and keeps clients out of it (protocol/fence.h).  Where
// boundaries must be decodable, the fence reaches to the nearest keys that are.
// An error from `check`, which is called from several threads before each region, ends it.
absl::Status SetFence(ClusterLink* cluster, const KeyRange& range, Fence fence,
                      absl::FunctionRef<absl::Status()> check);
// Leaves alone the fences that it does not outrank.
absl::Status LiftFence(ClusterLink* cluster, const KeyRange& range, Fence fence);
// Deletes all data of a part (kTxnPart or kRawPart) behind that fence.
absl::Status ClearFenced(ClusterLink* cluster, const std::string& part, const KeyRange& range,
                         uint64_t token);

// The same for ranges of user keys, which may span both kinds of data.
absl::Status ClearKeys(ClusterLink* cluster, const std::string& part, const RangeSet& ranges,
                       uint64_t token);
// Waits for an answer from every leader, which also replaces connections that have died in silence.
absl::Status ReachAllRegions(ClusterLink* cluster);
// Completes the transactions that have committed, and rolls all others back, until no lock is left.
// `check`: as for SetFence.  REQUIRES: the whole cluster is fenced.
absl::Status EndAllTransactions(ClusterLink* cluster, absl::FunctionRef<absl::Status()> check);

}  // namespace tikv::client
