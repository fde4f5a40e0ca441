#include "server/raftstore/peer/commit_rule.h"

#include <algorithm>

#include "lib/raft/quorum.h"

namespace tikv::server {
namespace {

std::optional<uint64_t> AckedByMembers(const CommitRule& rule, const metapb::Region& region,
                                       const raft::RawNode& leader, bool voters_only) {
  uint64_t primary = 0, dr = 0;
  bool all_primary = true, all_dr = true;
  for (const metapb::Peer& member : region.peers()) {
    const bool votes = member.role() == metapb::Voter || member.role() == metapb::IncomingVoter;
    if (voters_only && !votes) continue;
    const bool in_primary = raft::Contains(rule.primary_stores, member.store_id());
    const bool in_dr = raft::Contains(rule.dr_stores, member.store_id());
    if (in_primary) primary = std::max(primary, leader.Match(member.id()));
    if (in_dr) dr = std::max(dr, leader.Match(member.id()));
    all_primary &= in_primary;
    all_dr &= in_dr;
  }
  if (all_primary || all_dr) return std::nullopt;
  return std::min(primary, dr);
}

}  // namespace

std::optional<uint64_t> CommitRule::AckedInBothSites(const metapb::Region& region,
                                                     const metapb::Region* next,
                                                     const raft::RawNode& leader) const {
  const std::optional<uint64_t> acked = AckedByMembers(*this, region, leader, /*voters_only=*/true);
  if (!acked.has_value() || next == nullptr) return acked;
  return AckedByMembers(*this, *next, leader, /*voters_only=*/true).value_or(*acked);
}

uint64_t CommitRule::MaxCommit(const metapb::Region& region, const metapb::Region* next,
                               const raft::RawNode& leader) const {
  if (!waits_for_both_sites()) return raft::kUnbounded;
  if (const auto acked = AckedInBothSites(region, next, leader)) return *acked;
  if (mode == Mode::kRecovering) return raft::kUnbounded;
  // PD may know of a promotion that a new leader can apply only after its first commit.
  return AckedByMembers(*this, region, leader, /*voters_only=*/false).value_or(0);
}

}  // namespace tikv::server
