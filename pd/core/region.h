// One region as its leader last reported it.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "lib/base/strong_id.h"
#include "proto/metapb.pb.h"
#include "proto/pdpb.pb.h"

namespace tikv::pd {

// What only a region's leader knows: health of the peers, sizes, traffic.
struct RegionReport {
  metapb::Peer leader;  // Id 0: no leader has reported since this PD leads.
  std::vector<pdpb::PeerStats> down_peers;
  std::vector<metapb::Peer> pending_peers;
  uint64_t term = 0;
  uint64_t approximate_size_mib = 0;  // 0: not reported; at least 1 in a RegionTable.
  uint64_t approximate_keys = 0;
  uint64_t measured_bytes = 0;  // 0: no heartbeat has given the size of this key range.
  int64_t split_at_ms = 0;      // Of its first heartbeat to this leader since it last shrank.
  uint64_t approximate_kv_size_mib = 0;
  // Over the reported interval, in bytes and keys.
  uint64_t written_bytes = 0, written_keys = 0, read_bytes = 0, read_keys = 0;
  uint64_t read_queries = 0, write_queries = 0;
  uint64_t cpu_usage = 0;
  uint64_t interval_start_s = 0, interval_end_s = 0;
  // dr-auto-sync: the latest state in which both sites had the region's data, and the state in
  // which its writes have waited too long for one of them; 0 for none.
  uint64_t synced_state_id = 0, stalled_state_id = 0;
  bool reported = false;  // By a heartbeat to this leader, not from the cache or a split report.
};

// A region's descriptor with its leader's report.  It never changes while somebody outside the
// RegionTable holds a RegionPtr to it, so such readers need no lock.
struct RegionInfo : RegionReport {
  metapb::Region meta;

  RegionId id() const { return RegionId(meta.id()); }
  std::string_view start() const { return meta.start_key(); }
  std::string_view end() const { return meta.end_key(); }  // "" = no bound.
  bool Contains(std::string_view key) const {
    return key >= start() && (end().empty() || key < end());
  }
  bool Covers(const RegionInfo& other) const {
    return start() <= other.start() &&
           (end().empty() || (!other.end().empty() && other.end() <= end()));
  }
  bool HasValidRange() const { return end().empty() || start() < end(); }
  uint64_t interval_s() const {
    return interval_end_s > interval_start_s ? interval_end_s - interval_start_s : 0;
  }

  // nullptr when no peer matches.
  const metapb::Peer* PeerOn(StoreId store) const;
  const metapb::Peer* PeerWith(PeerId peer) const;
  bool IsDown(PeerId peer) const;
  bool IsPending(PeerId peer) const;
  // A conf change entered a joint configuration and did not leave it.
  bool InJointState() const;
  // No down peer and no pending peer.
  bool Healthy() const { return down_peers.empty() && pending_peers.empty(); }
};
using RegionPtr = std::shared_ptr<const RegionInfo>;

// Voters of the coming configuration: plain voters and those that are becoming one.
inline bool IsVoter(const metapb::Peer& p) {
  return p.role() == metapb::Voter || p.role() == metapb::IncomingVoter;
}
inline bool IsLearner(const metapb::Peer& p) { return p.role() == metapb::Learner; }

// Takes the descriptor and the statistics out of a heartbeat, which is left without them.
std::shared_ptr<RegionInfo> TakeRegion(pdpb::RegionHeartbeatRequest* heartbeat);

// Fills what region queries answer: descriptor, leader, down and pending peers.
// pdpb has three messages with these fields.
template <class Message>
void FillRegion(const RegionInfo& region, Message* out) {
  *out->mutable_region() = region.meta;
  if (region.leader.id() != 0) *out->mutable_leader() = region.leader;
  for (const auto& d : region.down_peers) *out->add_down_peers() = d;
  for (const auto& p : region.pending_peers) *out->add_pending_peers() = p;
}

// "id:7 start:... version:2 conf_ver:3", for error texts and logs.
std::string Describe(const RegionInfo& region);

}  // namespace tikv::pd
