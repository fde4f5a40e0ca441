#include "server/raftstore/shard/leader_view.h"

namespace tikv::server {
namespace {

void AddVoterSet(const metapb::Region& region, metapb::PeerRole joint_role,
                 replicapb::LeaderView* view) {
  replicapb::VoterSet* voters = view->add_voter_sets();
  for (const metapb::Peer& member : region.peers()) {
    if (member.role() == metapb::Voter || member.role() == joint_role)
      voters->add_stores(member.store_id());
  }
}

}  // namespace

replicapb::LeaderView LeaderViewOf(const Peer& leader, const ShardContext& context) {
  CHECK(leader.IsLeader());
  replicapb::LeaderView view;
  view.set_region_id(leader.region().id());
  AddVoterSet(leader.region(), metapb::IncomingVoter, &view);
  if (InJointState(leader.region())) AddVoterSet(leader.region(), metapb::DemotingVoter, &view);
  if (const metapb::Region* next = leader.proposer().proposed_members())
    AddVoterSet(*next, metapb::IncomingVoter, &view);
  const MonotonicTime now = context.Now();
  for (const metapb::Peer& member : leader.region().peers()) {
    const bool self = member.id() == leader.id().value;
    const std::optional<MonotonicTime> alive = self ? now : leader.members().LastAlive(member.id());
    const Reluctance reluctance =
        self ? context.disks.own_reluctance() : context.disks.ReluctanceOf(member.store_id());
    if (!alive || now - *alive >= context.config->election_timeout() || reluctance == kLeaving) {
      view.add_unavailable(member.store_id());
    } else if (leader.members().Lags(member.id())) {
      view.add_lagging(member.store_id());
    }
  }
  return view;
}

}  // namespace tikv::server
