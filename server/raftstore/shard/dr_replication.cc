#include "server/raftstore/shard/dr_replication.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "lib/base/probe.h"

namespace tikv::server {

bool DrReplication::SetRule(CommitRule rule, MonotonicTime now) {
  CHECK(std::ranges::is_sorted(rule.primary_stores) && std::ranges::is_sorted(rule.dr_stores));
  const CommitRule before = std::exchange(context_.commit_rule, std::move(rule));
  Tick(now);
  if (before.waits_for_both_sites()) {
    // A leader with uncommitted entries does not sleep.
    replicas_.ForEachAwake([this](Replica* replica) {
      const raft::RawNode& node = replica->peer->raft();
      if (!replica->peer->IsLeader() || node.commit() == node.last_index()) return;
      replica->peer->RetryCommit();
      replicas_.MarkDirty(replica);
    });
  }
  return enabled() && before.state_id != context_.commit_rule.state_id;
}

void DrReplication::Tick(MonotonicTime now) {
  CommitRule& rule = context_.commit_rule;
  if (!enabled() || rule.mode == CommitRule::Mode::kSync || now < rule.expires) return;
  PROBE("dr: a store that does not hear from PD waits for both sites again");
  rule.mode = CommitRule::Mode::kSync;
}

void DrReplication::TickAwake(Replica* replica, MonotonicTime now) {
  Replica::SiteLag& lag = replica->site_lag;
  if (!enabled() || !replica->peer->IsLeader()) {
    lag = {};
    return;
  }
  const auto state = Measure(replica, now);
  if (state == replication_modepb::UNKNOWN || state == lag.reported) return;
  replica->peer->RequestHeartbeat();
  replicas_.MarkDirty(replica);
}

void DrReplication::AddStatus(Replica* replica, MonotonicTime now,
                              pdpb::RegionHeartbeatRequest* heartbeat) const {
  if (!enabled()) return;
  replica->site_lag.reported = Measure(replica, now);
  heartbeat->mutable_replication_status()->set_state(replica->site_lag.reported);
  heartbeat->mutable_replication_status()->set_state_id(context_.commit_rule.state_id);
}

replication_modepb::RegionReplicationState DrReplication::Measure(Replica* replica,
                                                                  MonotonicTime now) const {
  CHECK(replica->peer->IsLeader());
  const CommitRule& rule = context_.commit_rule;
  const raft::RawNode& node = replica->peer->raft();
  Replica::SiteLag& lag = replica->site_lag;
  const std::optional<uint64_t> acked = rule.AckedInBothSites(
      replica->peer->region(), replica->peer->proposer().proposed_members(), node);
  if (!acked.has_value()) {
    lag = {};
    return replication_modepb::UNKNOWN;
  }
  const bool waited_long = now - lag.since > context_.config->election_timeout();
  if (waited_long) lag.keeps_up = false;
  if (*acked >= lag.awaited) {
    lag.keeps_up = lag.awaited != 0 && !waited_long;
    lag.awaited = node.last_index();
    lag.since = now;
  }
  const bool waits = rule.waits_for_both_sites();
  if (waits && HasStalled(*replica->peer, now - lag.since))
    return replication_modepb::SIMPLE_MAJORITY;
  const bool synced = *acked >= node.commit() || (!waits && lag.keeps_up);
  return synced && node.CommittedInTerm() ? replication_modepb::INTEGRITY_OVER_LABEL
                                          : replication_modepb::UNKNOWN;
}

bool DrReplication::HasStalled(const Peer& leader, Duration waited) const {
  const CommitRule& rule = context_.commit_rule;
  CHECK(rule.waits_for_both_sites());
  if (waited > rule.wait_timeout) return true;
  if (waited <= context_.config->tick_interval * context_.config->heartbeat_ticks * 3) return false;
  // A site's only voter can have its damaged log replaced only while a majority is enough.
  const auto all_withheld = [&](const std::vector<uint64_t>& site) {
    int voters = 0, withheld = 0;
    for (const raft::PeerStatus& status : leader.raft().GetStatus().peers) {
      const metapb::Peer* member = FindPeerById(leader.region(), status.id);
      if (member == nullptr || status.learner ||
          !std::ranges::binary_search(site, member->store_id()))
        continue;
      ++voters;
      withheld += status.withheld ? 1 : 0;
    }
    return voters > 0 && withheld == voters;
  };
  return all_withheld(rule.dr_stores) || all_withheld(rule.primary_stores);
}

}  // namespace tikv::server
