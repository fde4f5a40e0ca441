#include "e2e/sim/world/two_sites.h"

#include <algorithm>

#include "pd/cluster/cluster.h"
#include "server/raftstore/pipeline/records.h"

namespace tikv::sim {

std::string TwoSites::WhyNotInSync() {
  if (!cluster_->plan().options.two_sites) return "";
  pd::Cluster* const leader = cluster_->pd();
  if (leader == nullptr) return "PD has no leader";
  return leader->ReadView([](const pd::ClusterState& s, const pd::ClusterView& view) {
    return s.dr.state() == "sync"
               ? ""
               : "dr-auto-sync waits for " + s.dr.WaitingFor(s.DrView(view.now_ms));
  });
}

std::string TwoSites::FindUnprotectedCommit() {
  if (!cluster_->plan().options.two_sites) return "";
  for (uint32_t i = 0; i < cluster_->stores().size(); ++i) {
    for (const auto& [region, replica] : cluster_->stores()[i]->witness.replicas()) {
      std::set<PeerId>& peers = dr_replicas_[region];
      if (IsDr(i + 1)) peers.insert(replica.peer);
    }
  }
  if (!WhyNotInSync().empty()) return "";
  cluster_->Count("checks in sync");
  RaftLedger& ledger = cluster_->raft_ledger();
  for (const auto& [region, peers] : dr_replicas_) {
    uint64_t held = server::kInitialApplyState.applied;  // That much is in its parent's log.
    for (const PeerId peer : peers) held = std::max(held, ledger.DurableIndex(region, peer.value));
    if (held >= ledger.CommitIndex(region)) continue;
    return fmt::format("the state is sync, but region {} has committed {} and the DR site has {}",
                       region, ledger.CommitIndex(region), held);
  }
  return "";
}

}  // namespace tikv::sim
