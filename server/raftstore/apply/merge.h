// How a merge changes its two regions: pure functions.  ../merge.md describes the protocol.
#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>

#include "proto/metapb.pb.h"
#include "proto/raft_cmdpb.pb.h"
#include "proto/raft_serverpb.pb.h"

namespace tikv::server {

// The numbers are stored.
enum class MergeStage : uint8_t {
  kSourcePrepared = 1,   // Frozen: it serves no reads and applies no writes.
  kSourceCommitted = 2,  // Frozen for good.
  kTargetPrepared = 3,   // It serves as usual, but its range and members cannot change.
};

// A region's part in a merge.  Replicated and immutable.
struct MergeState {
  MergeStage stage = MergeStage::kSourcePrepared;
  // Neither changes while it is prepared, and no later merge has the same source.
  metapb::Region source;
  metapb::Region target;

  bool is_source() const { return stage != MergeStage::kTargetPrepared; }
  const metapb::Region& partner() const { return is_source() ? target : source; }
  bool IsSameMerge(const MergeState& other) const;
};
using MergePtr = std::shared_ptr<const MergeState>;

bool SameEpoch(const metapb::RegionEpoch& a, const metapb::RegionEpoch& b);

// InvalidArgument unless the regions are neighbours on the same stores, and not in a joint state.
absl::Status CheckMergeable(const metapb::Region& source, const metapb::Region& target);

// The entry by which either of them prepares.
raft_cmdpb::AdminRequest PrepareMergeRequest(const metapb::Region& source,
                                             const metapb::Region& target);
// What that entry makes of `region`.  A source's version and conf_ver grow by one.
absl::StatusOr<MergeState> PrepareMerge(const metapb::Region& region,
                                        const raft_cmdpb::AdminRequest& request);
// The target with both ranges, and a version above both.
metapb::Region MergedRegion(const MergeState& merge);
// The region after a rollback.  A source's version grows, and a target's conf_ver, so that entries
// and messages of this merge are void from now on.
metapb::Region RolledBackRegion(const MergeState& merge);
// Whether `later` can only follow from the commit of this merge.  It is a state of the target that
// still has the member which knows `merge`, and so has been the target of no other merge since.
bool ProvesCommit(const MergeState& merge, const metapb::Region& later);

// The stored form, in the region's state record and in snapshots: `target` holds the partner, and
// `commit` the stage.
raft_serverpb::MergeState EncodeMerge(const MergeState& merge);
// InvalidArgument if `region` cannot be in that state.
absl::StatusOr<MergePtr> DecodeMerge(const metapb::Region& region,
                                     const raft_serverpb::MergeState& record);

}  // namespace tikv::server
