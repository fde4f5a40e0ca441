#include "server/raftstore/apply/merge.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "server/raftstore/apply/region_change.h"

namespace tikv::server {
namespace {

bool IsLeftOf(const metapb::Region& left, const metapb::Region& right) {
  return left.start_key() < left.end_key() && left.end_key() == right.start_key() &&
         (right.end_key().empty() || right.start_key() < right.end_key());
}

bool IsOnStoresOf(const metapb::Region& region, const metapb::Region& other) {
  return std::ranges::all_of(region.peers(), [&](const metapb::Peer& peer) {
    return FindPeerOnStore(other, peer.store_id()) != nullptr;
  });
}

metapb::Region RaiseEpoch(metapb::Region region, uint64_t version, uint64_t conf_ver) {
  metapb::RegionEpoch* epoch = region.mutable_region_epoch();
  epoch->set_version(epoch->version() + version);
  epoch->set_conf_ver(epoch->conf_ver() + conf_ver);
  return region;
}

}  // namespace

bool SameEpoch(const metapb::RegionEpoch& a, const metapb::RegionEpoch& b) {
  return a.version() == b.version() && a.conf_ver() == b.conf_ver();
}

bool MergeState::IsSameMerge(const MergeState& other) const {
  return source.id() == other.source.id() && target.id() == other.target.id() &&
         SameEpoch(source.region_epoch(), other.source.region_epoch()) &&
         source.start_key() == other.source.start_key() &&
         source.end_key() == other.source.end_key();
}

absl::Status CheckMergeable(const metapb::Region& source, const metapb::Region& target) {
  if (source.id() == target.id() || (!IsLeftOf(source, target) && !IsLeftOf(target, source))) {
    return InvalidArgument("regions {} and {} are not adjacent", source.id(), target.id());
  }
  if (!IsOnStoresOf(source, target) || !IsOnStoresOf(target, source)) {
    return InvalidArgument("regions {} and {} are on different stores", source.id(), target.id());
  }
  if (InJointState(source) || InJointState(target)) {
    return InvalidArgument("region {} or {} is in joint state", source.id(), target.id());
  }
  return absl::OkStatus();
}

raft_cmdpb::AdminRequest PrepareMergeRequest(const metapb::Region& source,
                                             const metapb::Region& target) {
  raft_cmdpb::AdminRequest request;
  request.set_cmd_type(raft_cmdpb::AdminCmdType::PrepareMerge);
  *request.mutable_prepare_merge()->mutable_target() = target;
  *request.mutable_commit_merge()->mutable_source() = source;
  return request;
}

absl::StatusOr<MergeState> PrepareMerge(const metapb::Region& region,
                                        const raft_cmdpb::AdminRequest& request) {
  CHECK(request.cmd_type() == raft_cmdpb::AdminCmdType::PrepareMerge);
  const metapb::Region& target = request.prepare_merge().target();
  MergeState merge =
      target.id() == region.id()
          ? MergeState{MergeStage::kTargetPrepared, request.commit_merge().source(), region}
          : MergeState{MergeStage::kSourcePrepared, RaiseEpoch(region, 1, 1), target};
  RETURN_IF_ERROR(CheckMergeable(merge.source, merge.target));
  return merge;
}

metapb::Region MergedRegion(const MergeState& merge) {
  CHECK_OK(CheckMergeable(merge.source, merge.target));
  metapb::Region merged = merge.target;
  if (IsLeftOf(merge.source, merge.target)) {
    merged.set_start_key(merge.source.start_key());
  } else {
    merged.set_end_key(merge.source.end_key());
  }
  const uint64_t newest =
      std::max(merge.source.region_epoch().version(), merge.target.region_epoch().version());
  merged.mutable_region_epoch()->set_version(newest + 1);
  return merged;
}

metapb::Region RolledBackRegion(const MergeState& merge) {
  CHECK(merge.stage != MergeStage::kSourceCommitted);
  return merge.is_source() ? RaiseEpoch(merge.source, 1, 0) : RaiseEpoch(merge.target, 0, 1);
}

bool ProvesCommit(const MergeState& merge, const metapb::Region& later) {
  const metapb::Region& target = merge.target;
  const bool has_grown =
      later.start_key() < target.start_key() || later.end_key() != target.end_key();
  return later.region_epoch().version() > target.region_epoch().version() &&
         (has_grown || later.region_epoch().conf_ver() == target.region_epoch().conf_ver());
}

raft_serverpb::MergeState EncodeMerge(const MergeState& merge) {
  raft_serverpb::MergeState record;
  *record.mutable_target() = merge.partner();
  record.set_commit(static_cast<uint64_t>(merge.stage));
  return record;
}

absl::StatusOr<MergePtr> DecodeMerge(const metapb::Region& region,
                                     const raft_serverpb::MergeState& record) {
  if (record.commit() < static_cast<uint64_t>(MergeStage::kSourcePrepared) ||
      record.commit() > static_cast<uint64_t>(MergeStage::kTargetPrepared)) {
    return InvalidArgument("region {} has unknown merge stage {}", region.id(), record.commit());
  }
  MergeState merge{static_cast<MergeStage>(record.commit()), region, record.target()};
  if (!merge.is_source()) merge.source.Swap(&merge.target);
  RETURN_IF_ERROR(CheckMergeable(merge.source, merge.target));
  return std::make_shared<const MergeState>(std::move(merge));
}

}  // namespace tikv::server
