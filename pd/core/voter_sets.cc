#include "pd/core/voter_sets.h"

#include <algorithm>

#include "lib/base/check.h"

namespace tikv::pd {
namespace {

VoterSet VoterSetOf(const RegionInfo& region) {
  VoterSet set;
  const bool joint = region.InJointState();
  for (const metapb::Peer& peer : region.meta.peers()) {
    if (IsVoter(peer)) set.incoming.push_back(peer.store_id());
    if (joint && (peer.role() == metapb::Voter || peer.role() == metapb::DemotingVoter)) {
      set.outgoing.push_back(peer.store_id());
    }
  }
  std::sort(set.incoming.begin(), set.incoming.end());
  std::sort(set.outgoing.begin(), set.outgoing.end());
  return set;
}

}  // namespace

void VoterSets::Add(const RegionInfo& region) {
  ++counts_[VoterSetOf(region)];
  ++version_;
}

void VoterSets::Remove(const RegionInfo& region) {
  const auto it = counts_.find(VoterSetOf(region));
  CHECK(it != counts_.end()) << "region " << region.meta.id() << " was not counted";
  if (--it->second == 0) counts_.erase(it);
  ++version_;
}

void VoterSets::Clear() {
  counts_.clear();
  ++version_;
}

}  // namespace tikv::pd
