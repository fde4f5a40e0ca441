#include "e2e/bench/pd/fleet.h"

#include <fmt/core.h>

#include <algorithm>
#include <numeric>

#include "lib/base/bytes.h"
#include "lib/base/check.h"
#include "lib/base/memcomparable.h"
#include "lib/env/random.h"

namespace tikv::bench {
namespace {

constexpr uint64_t kZones = 5, kRacksPerZone = 10;
constexpr uint64_t kRegionBytes = uint64_t{256} << 20;
// Above every id that PD allocates during a run.
constexpr uint64_t kFirstRegionId = uint64_t{1} << 27, kFirstPeerId = uint64_t{1} << 30;

template <class T>
void Shuffle(std::vector<T>* items, Random* random) {
  for (size_t i = items->size(); i > 1; --i)
    std::swap((*items)[i - 1], (*items)[random->Uniform(i)]);
}

// Deals the stores of one zone in random order, each equally often.
struct Deck {
  uint32_t Deal(Random* random) {
    if (dealt % stores.size() == 0) Shuffle(&stores, random);
    return stores[dealt++ % stores.size()];
  }
  std::vector<uint32_t> stores;
  size_t dealt = 0;
};

}  // namespace

Fleet::Fleet(size_t stores, size_t regions) : stores_(stores + 1), regions_(regions) {
  CHECK_GE(stores, 3u);
  Random random(1, "fleet");
  std::vector<Deck> decks(std::min<size_t>(stores, kZones));
  for (uint32_t id = 1; id <= stores; ++id) decks[(id - 1) % kZones].stores.push_back(id);
  std::vector<uint32_t> positions(regions), zones(decks.size());
  std::iota(positions.begin(), positions.end(), 0);
  std::iota(zones.begin(), zones.end(), 0);
  Shuffle(&positions, &random);
  for (size_t i = 0; i < regions; ++i) {
    Region& region = regions_[i];
    region.position = positions[i];
    Shuffle(&zones, &random);
    for (size_t replica = 0; replica < 3; ++replica) {
      const uint32_t store = decks[zones[replica]].Deal(&random);
      region.peers.push_back({kFirstPeerId + 3 * i + replica, store, metapb::Voter});
      ++stores_[store].peers;
    }
    region.leader_store = std::ranges::min(region.peers, {}, [&](const Peer& peer) {
                            return stores_[peer.store].leaders;
                          }).store;
    ++stores_[region.leader_store].leaders;
  }
}

uint64_t Fleet::AddStore() {
  stores_.emplace_back();
  return stores();
}

std::vector<size_t> Fleet::Kill(uint64_t store) {
  stores_[store].alive = false;
  std::vector<size_t> elected;
  for (size_t i = 0; i < regions_.size(); ++i) {
    Region& region = regions_[i];
    if (region.leader_store != store) continue;
    for (size_t n = 0; n < region.peers.size(); ++n) {
      const Peer& peer = region.peers[(i + n) % region.peers.size()];
      if (!alive(peer.store) || peer.role != metapb::Voter) continue;
      Elect(&region, peer.store);
      elected.push_back(i);
      break;
    }
  }
  return elected;
}

std::string Fleet::RackOf(uint64_t store) {
  return fmt::format("rack-{}", (store - 1) % (kZones * kRacksPerZone));
}

metapb::Store Fleet::StoreMeta(uint64_t store) {
  metapb::Store meta;
  meta.set_id(store);
  meta.set_address(fmt::format("store-{}.invalid:20160", store));
  meta.set_version("8.5.0");
  const auto label = [&meta](const char* key, const std::string& value) {
    metapb::StoreLabel* added = meta.add_labels();
    added->set_key(key);
    added->set_value(value);
  };
  label("zone", fmt::format("zone-{}", (store - 1) % kZones));
  label("rack", RackOf(store));
  label("host", fmt::format("host-{}", store));
  return meta;
}

metapb::Region Fleet::FirstRegion() {
  metapb::Region region;
  region.set_id(kFirstRegionId - 1);
  region.mutable_region_epoch()->set_version(1);
  region.mutable_region_epoch()->set_conf_ver(1);
  region.add_peers()->set_id(kFirstPeerId - 1);
  region.mutable_peers(0)->set_store_id(1);
  return region;
}

std::string Fleet::KeyAt(size_t position) const {
  if (position == 0 || position == regions()) return "";
  constexpr uint64_t kSign = uint64_t{1} << 63, kRegionsPerTable = 1'000;
  std::string key = "t";
  PutBig64(&key, kSign + position / kRegionsPerTable);
  key += "_r";
  PutBig64(&key, kSign + position % kRegionsPerTable * 1'000'000);
  return EncodeMemcomparable(key);
}

pdpb::StoreHeartbeatRequest Fleet::StoreHeartbeat(uint64_t store, int64_t now_s) const {
  const uint64_t used = peers_on(store) * kRegionBytes;
  // At least 4 TiB, and so much that the first stores are no more than half full.
  const uint64_t first_stores = std::min<uint64_t>(stores(), 1'000);
  const uint64_t capacity =
      std::max(uint64_t{4} << 40, 6 * regions() / first_stores * kRegionBytes);
  pdpb::StoreHeartbeatRequest request;
  pdpb::StoreStats* stats = request.mutable_stats();
  stats->set_store_id(store);
  stats->set_capacity(capacity);
  stats->set_available(capacity - used);
  stats->set_used_size(used);
  stats->set_region_count(static_cast<uint32_t>(peers_on(store)));
  stats->mutable_interval()->set_start_timestamp(now_s - 10);
  stats->mutable_interval()->set_end_timestamp(now_s);
  return request;
}

void Fleet::FillHeartbeat(size_t region, int64_t now_s, pdpb::RegionHeartbeatRequest* out) const {
  const Region& r = regions_[region];
  out->Clear();
  metapb::Region* meta = out->mutable_region();
  meta->set_id(kFirstRegionId + region);
  meta->set_start_key(KeyAt(r.position));
  meta->set_end_key(KeyAt(r.position + 1));
  meta->mutable_region_epoch()->set_version(20);
  meta->mutable_region_epoch()->set_conf_ver(r.conf_ver);
  for (const Peer& peer : r.peers) {
    metapb::Peer* added = meta->add_peers();
    added->set_id(peer.id);
    added->set_store_id(peer.store);
    added->set_role(peer.role);
    if (peer.store == r.leader_store) *out->mutable_leader() = *added;
    if (peer.store == r.pending_store) *out->add_pending_peers() = *added;
  }
  out->set_term(r.term);
  out->set_approximate_size(kRegionBytes);
  out->set_approximate_keys(1'000'000);
  out->mutable_interval()->set_start_timestamp(now_s - 60);
  out->mutable_interval()->set_end_timestamp(now_s);
}

size_t Fleet::RegionOf(const pdpb::RegionHeartbeatResponse& order) {
  return order.region_id() - kFirstRegionId;
}

Fleet::Outcome Fleet::Obey(const pdpb::RegionHeartbeatResponse& order) {
  CHECK(!order.header().has_error()) << order.header().error().message();
  CHECK_LT(RegionOf(order), regions_.size());
  Region& region = regions_[RegionOf(order)];
  if (order.region_epoch().conf_ver() != region.conf_ver ||
      order.target_peer().store_id() != region.leader_store || !alive(region.leader_store)) {
    return Outcome::kIgnored;
  }
  if (order.has_change_peer()) return ChangePeer(&region, order.change_peer());
  if (order.has_change_peer_v2()) {
    ChangeJointly(&region, order.change_peer_v2());
    return Outcome::kDone;
  }
  const uint64_t to = order.transfer_leader().peer().store_id();
  if (!order.has_transfer_leader() || !alive(to)) return Outcome::kIgnored;
  Elect(&region, to);
  return Outcome::kDone;
}

void Fleet::Elect(Region* region, uint64_t store) {
  --stores_[region->leader_store].leaders;
  ++stores_[store].leaders;
  region->leader_store = static_cast<uint32_t>(store);
  ++region->term;
}

Fleet::Outcome Fleet::ChangePeer(Region* region, const pdpb::ChangePeer& change) {
  const auto store = static_cast<uint32_t>(change.peer().store_id());
  const auto peer = std::ranges::find(region->peers, change.peer().id(), &Peer::id);
  const bool adds = change.change_type() == eraftpb::AddLearnerNode;
  if (adds != (peer == region->peers.end())) return Outcome::kIgnored;
  ++region->conf_ver;
  if (adds) {
    region->peers.push_back({change.peer().id(), store, metapb::Learner});
    region->pending_store = store;
    ++stores_[store].peers;
    ++replicas_copied_;
    return Outcome::kCopying;
  }
  if (change.change_type() == eraftpb::RemoveNode) {
    region->peers.erase(peer);
    --stores_[store].peers;
  } else {
    peer->role = metapb::Voter;
  }
  return Outcome::kDone;
}

void Fleet::ChangeJointly(Region* region, const pdpb::ChangePeerV2& changes) {
  for (Peer& peer : region->peers) {
    const metapb::PeerRole before = peer.role;
    if (changes.changes().empty()) {
      if (before == metapb::IncomingVoter) peer.role = metapb::Voter;
      if (before == metapb::DemotingVoter) peer.role = metapb::Learner;
    }
    for (const pdpb::ChangePeer& change : changes.changes()) {
      if (change.peer().id() != peer.id) continue;
      const bool joins = change.change_type() == eraftpb::AddNode;
      peer.role = joins ? metapb::IncomingVoter : metapb::DemotingVoter;
    }
    region->conf_ver += peer.role != before;
  }
}

}  // namespace tikv::bench
