#include "pd/schedule/boundary_repair.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/boundaries.h"
#include "lib/base/status.h"
#include "pd/schedule/builder.h"
#include "pd/schedule/filter.h"
#include "pd/schedule/merge.h"

namespace tikv::pd {
namespace {

// The decodable keys inside the region that are next to its raw boundaries.
std::vector<std::string> KeysNextToRawBoundaries(const RegionInfo& region) {
  std::vector<std::string> keys;
  for (const std::string& key : {DecodableAfter(region.start()), DecodableBefore(region.end())}) {
    if (key > (keys.empty() ? region.start() : keys.back()) && region.Contains(key)) {
      keys.push_back(key);
    }
  }
  return keys;
}

// Of the regions from `first` to the next decodable key.  The last may reach far beyond that, and
// counts only once it has been split.
absl::Status CheckRunCanMerge(const ClusterView& view, const RegionPtr& first) {
  constexpr int kMaxLookups = 256;
  const std::string end = DecodableAfter(first->end());
  uint64_t bytes = 0;
  RegionPtr region = first;
  for (int i = 0; i < kMaxLookups && region != nullptr && !region->Contains(end); ++i) {
    if (region->measured_bytes == 0) return Unavailable("a region has not been measured yet");
    bytes += region->measured_bytes;
    if (bytes > kMaxRepairedRegionBytes) return FailedPrecondition("the region would be too large");
    region = region->end() == end ? nullptr : view.regions.Next(*region);
  }
  return absl::OkStatus();
}

absl::Status CheckMayChange(const ClusterView& view, const OperatorController& running,
                            const RegionPtr& region) {
  if (region == nullptr || !region->reported || region->leader.id() == 0) {
    return Unavailable("a region has not reported yet");
  }
  if (region->meta.is_in_flashback()) return FailedPrecondition("a region is fenced");
  if (const Operator* op = running.Running(region->id());
      op != nullptr && !op->YieldsToRepair(view.now_ms)) {
    return Unavailable("a region has an operator");
  }
  if (!view.config.schedule().allow_split) return FailedPrecondition("splits are turned off");
  return absl::OkStatus();
}

bool AllPeersAreSound(const ClusterView& view, const RegionInfo& region) {
  return !region.InJointState() &&
         std::ranges::all_of(region.meta.peers(),
                             [&](const metapb::Peer& peer) { return IsSound(view, region, peer); });
}

// Whatever merge-schedule-limit says: this is no matter of tuning.
absl::StatusOr<Operator> MergeAtRawBoundary(const ClusterView& view,
                                            const OperatorController& running, RegionPtr left,
                                            RegionPtr right) {
  constexpr size_t kMaxMerges = 32;
  if (running.Count(kOpMerge) >= 2 * kMaxMerges) return Unavailable("too many merges are running");
  RETURN_IF_ERROR(CheckRunCanMerge(view, left));
  if (!AllPeersAreSound(view, *left) || !AllPeersAreSound(view, *right)) {
    return Unavailable("a replica is down or behind");
  }
  if (left->measured_bytes > right->measured_bytes) left.swap(right);  // The smaller one moves.
  return MergeInto(view, std::move(left), std::move(right), kRepairBoundary, 0);
}

}  // namespace

bool HasRawBoundary(const RegionInfo& region) {
  return !IsDecodable(region.start()) || !IsDecodable(region.end());
}

absl::StatusOr<Operator> RepairBoundary(const ClusterView& view, const OperatorController& running,
                                        const RegionPtr& region) {
  const RegionPtr next = view.regions.Next(*region);
  for (const RegionPtr& part : {region, next}) {
    RETURN_IF_ERROR(CheckMayChange(view, running, part));
    if (std::vector<std::string> keys = KeysNextToRawBoundaries(*part); !keys.empty()) {
      Operator op = SplitAt(view, *part, pdpb::USEKEY, std::move(keys), kRepairBoundary, 0);
      op.priority = OperatorPriority::kHigh;
      return op;
    }
    if (!IsDecodable(region->start())) return Unavailable("the region on the left goes first");
  }
  return MergeAtRawBoundary(view, running, region, next);
}

}  // namespace tikv::pd
