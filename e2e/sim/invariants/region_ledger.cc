#include "e2e/sim/invariants/region_ledger.h"

#include <fmt/core.h>

#include <algorithm>
#include <string_view>

#include "lib/base/boundaries.h"

namespace tikv::sim {
namespace {

// Ends are "" where there is none.
bool Overlap(std::string_view start1, std::string_view end1, std::string_view start2,
             std::string_view end2) {
  return (end1.empty() || start2 < end1) && (end2.empty() || start1 < end2);
}

}  // namespace

void RegionLedger::OnRecover(const std::string& name) {
  Store& store = stores_[name];
  // The dead stay dead: that was synced.
  store = Store{.tombstones = std::move(store.tombstones)};
  for (auto at = leases_.lower_bound({name, 0}); at != leases_.end() && at->first.first == name;) {
    const LeaseKey key = (at++)->first;
    EndLease(key);
  }
}

void RegionLedger::OnRegion(const std::string& name, PeerId peer, const metapb::Region& region) {
  Store& store = stores_[name];
  const auto dead = store.tombstones.find(region.id());
  if (dead != store.tombstones.end() && peer.value <= dead->second) {
    violate_("I17", fmt::format("{}: replica {} of region {} is back, {} was destroyed", name,
                                peer.value, region.id(), dead->second));
  }
  const Home& home = homes_.try_emplace(peer.value, Home{region.id(), name}).first->second;
  if (home != Home{region.id(), name}) {
    violate_("I16", fmt::format("{}: replica {} of region {} has the id of one of region {} on {}",
                                name, peer.value, region.id(), home.region, home.store));
  }
  if (region.peers_size() == 0) return;
  merges_.OnRegion(name, region);
  TakeMembers(region);
  CheckEpoch(name, &store, region);
  CheckRange(name, &store, region);
}

void RegionLedger::OnSplit(const std::string& name, const std::vector<metapb::Region>& regions) {
  const uint64_t id = regions.back().id();
  const Epoch before = stores_[name].epochs[id];
  const uint64_t version = before.version + regions.size() - 1;
  for (const metapb::Region& region : regions) {
    if (forbids_raw_boundaries_ && !IsDecodable(region.end_key())) {
      violate_("I53", fmt::format("{}: region {} is split at a raw key", name, id));
    }
    const metapb::RegionEpoch& epoch = region.region_epoch();
    if (epoch.version() == version && epoch.conf_ver() == before.conf_ver) continue;
    violate_("I15", fmt::format("{}: region {} of version {}, conf_ver {} is split into {}, and {} "
                                "gets {}, {}",
                                name, id, before.version, before.conf_ver, regions.size(),
                                region.id(), epoch.version(), epoch.conf_ver()));
  }
}

void RegionLedger::OnMessage(const std::string& name, const metapb::Region& region,
                             const raft_serverpb::RaftMessage& message) {
  const uint64_t to = message.to_peer().id();
  const auto takes = homes_.find(to);
  if (takes == homes_.end() || takes->second != Home{region.id(), name} ||
      stores_[name].tombstones[region.id()] >= to) {
    violate_("I12", fmt::format("{}: region {} takes a message for replica {}, which is not here",
                                name, region.id(), to));
  }
  const uint64_t from = message.from_peer().id();
  const auto sends = homes_.find(from);
  if (sends == homes_.end() || sends->second.region != region.id()) {
    violate_("I12", fmt::format("{}: region {} takes a message from {}, which it never had", name,
                                region.id(), from));
  }
  // Who is no member may be one that this replica has yet to hear of, and says so by its epoch.
  const bool member =
      region.peers_size() == 0 ||
      std::ranges::any_of(region.peers(), [&](const auto& p) { return p.id() == from; });
  if (!member && message.region_epoch().conf_ver() <= region.region_epoch().conf_ver()) {
    violate_("I12", fmt::format("{}: region {} of conf_ver {} takes a message from {}, which was "
                                "removed and is at {}",
                                name, region.id(), region.region_epoch().conf_ver(), from,
                                message.region_epoch().conf_ver()));
  }
}

void RegionLedger::CheckEpoch(const std::string& name, Store* store, const metapb::Region& region) {
  const metapb::RegionEpoch& epoch = region.region_epoch();
  Epoch& last = store->epochs[region.id()];
  if (epoch.version() < last.version || epoch.conf_ver() < last.conf_ver) {
    violate_("I15", fmt::format("{}: region {} goes from version {}, conf_ver {} to {}, {}", name,
                                region.id(), last.version, last.conf_ver, epoch.version(),
                                epoch.conf_ver()));
  }
  // A range never changes under one version.
  const auto start = store->starts.find(region.id());
  if (start != store->starts.end() && epoch.version() == last.version) {
    const Held& held = store->ranges.at(start->second);
    if (start->second != region.start_key() || held.end != region.end_key()) {
      violate_("I15", fmt::format("{}: region {} changes its range under version {}", name,
                                  region.id(), last.version));
    }
  }
  last = {epoch.version(), epoch.conf_ver()};
}

void RegionLedger::CheckRange(const std::string& name, Store* store, const metapb::Region& region) {
  DropRange(store, region.id());
  // Ranges are disjoint, so that only the neighbours could overlap.
  const auto after = store->ranges.lower_bound(region.start_key());
  for (auto at = after == store->ranges.begin() ? after : std::prev(after);
       at != store->ranges.end(); ++at) {
    const auto& [start, held] = *at;
    if (Overlap(start, held.end, region.start_key(), region.end_key())) {
      violate_("I13", fmt::format("{}: regions {} and {} overlap", name, region.id(), held.region));
    }
    if (start > region.start_key()) break;
  }
  store->ranges[region.start_key()] = {region.id(), region.end_key()};
  store->starts[region.id()] = region.start_key();
}

void RegionLedger::DropRange(Store* store, uint64_t region) {
  const auto start = store->starts.find(region);
  if (start == store->starts.end()) return;
  store->ranges.erase(start->second);
  store->starts.erase(start);
}

uint64_t RegionLedger::Members::ChangesTo(const Members& next) const {
  const auto gone = std::ranges::count_if(
      roles, [&](const auto& peer) { return !next.roles.contains(peer.first); });
  const auto changed = std::ranges::count_if(next.roles, [&](const auto& peer) {
    const auto before = roles.find(peer.first);
    return before == roles.end() || before->second != peer.second;
  });
  return static_cast<uint64_t>(gone + changed);
}

// The first to have a new configuration has just applied the change that makes it of the last.
const RegionLedger::Members& RegionLedger::TakeMembers(const metapb::Region& region) {
  Members& members = members_[region.id()];
  if (region.peers_size() == 0 || region.region_epoch().conf_ver() <= members.conf_ver) {
    return members;
  }
  Members next{.conf_ver = region.region_epoch().conf_ver(), .roles = {}};
  for (const metapb::Peer& peer : region.peers()) next.roles[peer.id()] = peer.role();
  // A step of a merge counts as one change.
  const uint64_t changes = std::max<uint64_t>(1, members.ChangesTo(next));
  if (members.conf_ver != 0 && next.conf_ver != members.conf_ver + changes) {
    violate_("I15", fmt::format("region {} goes from conf_ver {} to {} by {} changes", region.id(),
                                members.conf_ver, next.conf_ver, changes));
  }
  members = std::move(next);
  return members;
}

void RegionLedger::OnDestroyed(const std::string& name, PeerId peer, const metapb::Region& region) {
  const Members& members = TakeMembers(region);
  if (members.roles.contains(peer.value) && !merges_.IsMergedAway(region.id())) {
    violate_("I17", fmt::format("{}: replica {} of region {} is destroyed, which has it as a "
                                "member since conf_ver {}",
                                name, peer.value, region.id(), members.conf_ver));
  }
  Store& store = stores_[name];
  DropRange(&store, region.id());
  uint64_t& dead = store.tombstones[region.id()];
  dead = std::max(dead, peer.value);
}

// A lease means that nobody else is elected; whoever hands over ends it first.
void RegionLedger::OnLeads(RegionId region, PeerId peer, uint64_t term) {
  uint64_t& last = terms_[region.value];
  if (term <= last) return;
  last = term;
  ++elections_;
  for (const auto& [name, store] : stores_) {
    const auto at = leases_.find({name, region.value});
    if (at == leases_.end() || at->second == nullptr) continue;
    const Lease& lease = *at->second;
    if (lease.peer == peer.value || !lease.valid()) continue;
    violate_("I22", fmt::format("replica {} of region {} is elected in term {} while {} may read "
                                "it alone",
                                peer.value, region.value, term, name));
  }
}

void RegionLedger::OnLease(const std::string& store, Clock* clock, const server::RegionRange& range,
                           int64_t until) {
  const LeaseKey key(store, range.id.value);
  if (until == 0) return EndLease(key);
  if (clock->Now().nanos < until) led_.insert(range.id.value);
  std::unique_ptr<Lease>& lease = leases_[key];
  if (lease != nullptr && lease->version == range.version && lease->peer == range.peer.value) {
    if (lease->until == until) return;
    // A quorum has answered, even if its faster timers leave nothing of the lease.
    if (until > lease->until) led_.insert(range.id.value);
    lease->until = until;
    return CheckRivals(*lease);
  }
  if (lease != nullptr) EndLease(key);
  auto fresh = std::make_unique<Lease>();
  *fresh = {store, clock, range.id.value, range.peer.value, range.version, range.start, range.end,
            until, {}};
  fresh->term = range.term;
  FindRivals(fresh.get());
  CheckRivals(*fresh);
  leases_[key] = std::move(fresh);
}

void RegionLedger::CountSleepingLeaders(const std::string& store) {
  for (auto at = leases_.lower_bound({store, 0}); at != leases_.end() && at->first.first == store;
       ++at) {
    const Lease* lease = at->second.get();
    if (lease != nullptr && lease->term == terms_[lease->region]) led_.insert(lease->region);
  }
}

std::string RegionLedger::Leaderless() const {
  for (const auto& [id, members] : members_) {
    if (!led_.contains(id) && !merges_.IsMergedAway(id))
      return fmt::format("region {} has no leader", id);
  }
  return "";
}

void RegionLedger::EndLease(const LeaseKey& key) {
  const auto at = leases_.find(key);
  if (at == leases_.end()) return;
  if (at->second != nullptr) {
    for (Lease* rival : at->second->rivals) std::erase(rival->rivals, at->second.get());
  }
  leases_.erase(at);
}

// Only here all leases are looked at: they begin when a leader does or a range changes.
void RegionLedger::FindRivals(Lease* lease) {
  for (const auto& [key, other] : leases_) {
    if (other == nullptr || !Overlap(lease->start, lease->end, other->start, other->end)) continue;
    lease->rivals.push_back(other.get());
    other->rivals.push_back(lease);
  }
}

void RegionLedger::CheckRivals(const Lease& lease) {
  if (lease.rivals.empty() || !lease.valid()) return;
  for (const Lease* rival : lease.rivals) {
    if (!rival->valid()) continue;
    violate_("I22", fmt::format("{} may read region {} (version {}) alone, and {} region {} "
                                "(version {}), which overlap",
                                lease.store, lease.region, lease.version, rival->store,
                                rival->region, rival->version));
  }
}

}  // namespace tikv::sim
