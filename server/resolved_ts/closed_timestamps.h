// ClosedTimestamps: up to which timestamp each replica of a store can be read without asking
// anybody.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "server/port/region_observer.h"
#include "server/resolved_ts/store_link.h"

namespace tikv::server {

// A timestamp is closed on a replica when every transaction that commits at or below it has left
// its writes or its locks there.  README.md has the argument.  A round costs what has changed, plus
// one step for each set of stores that regions depend on.  Pure; not thread-safe.
class ClosedTimestamps {
 public:
  // What holds the lowest closed timestamp back.
  struct Laggard {
    RegionId region;  // 0: nothing.
    StoreId store;    // Whose timestamp is old; 0: the replica lags, or has no leader or quorum.
  };

  // The replica with the lowest closed timestamp; zeros if none has one.
  struct Lowest {
    RegionId region;
    uint64_t ts = 0;
  };
  // The state of all replicas, for metrics.
  struct Summary {
    Lowest any, leader, follower;
    size_t closed = 0;  // Replicas with a closed timestamp.
    size_t unclosed = 0;
  };

  explicit ClosedTimestamps(StoreId self) : self_(self) {}

  // Takes effect in the next round.  Stores that share no region with this one are ignored.
  void Receive(StoreId from, std::string_view message);
  // One round.  PD issued `now`; then this store closed `ts` (TxnStorage::Close); then it collected
  // the positions.
  std::vector<StoreMessage> Advance(uint64_t now, uint64_t ts,
                                    const std::vector<ReplicaPosition>& positions);

  // It never falls.  0 if none is known.
  uint64_t Of(RegionId region, PeerId peer) const;
  // The lowest of all replicas.  A new replica counts with the lowest that the others had when it
  // came.
  uint64_t lowest() const { return lowest_; }
  Laggard FindLaggard() const;  // Visits all replicas.
  Summary Summarize() const;    // Likewise.

 private:
  // The voters that have not left the leader's term, and how many of them make a quorum.
  struct Quorum {
    std::vector<uint64_t> stores;
    size_t needed = 0;

    auto operator<=>(const Quorum&) const = default;
  };
  // The stores whose timestamps decide a replica's.
  struct Support {
    uint64_t leader = 0;
    Quorum incoming;
    Quorum outgoing;  // The same, outside of a joint state.

    auto operator<=>(const Support&) const = default;
  };
  // The replicas that have the same support, and have applied their leader's index.
  struct Group {
    uint64_t ts = 0;
    size_t size = 0;
  };
  using Groups = std::map<Support, Group>;
  struct Replica {
    std::shared_ptr<const metapb::Region> region;
    Claim claim;
    uint64_t applied = 0;
    uint64_t closed = 0;                  // Unless its group's is higher.
    Groups::value_type* group = nullptr;  // Null: it is in waiting_.
  };
  // Of a replica that is in no group.
  struct Wait {
    uint64_t assumed = 0;  // For lowest(), while nothing is closed.
    // `ts` is closed once `index` is applied.  Under load, the latest claim may always be ahead.
    uint64_t index = 0;
    uint64_t ts = 0;
  };
  struct Neighbour {
    StoreLink link;
    size_t regions = 0;  // That it shares with this store.
  };

  void Update(const ReplicaPosition& position);
  void Announce(RegionId id, const metapb::Region& region, const Claim& claim, int shared);
  void Ungroup(RegionId id);
  void Evaluate(RegionId id);
  Claim ClaimOf(RegionId id, const Replica& replica, const metapb::Peer& member) const;
  uint64_t TsOf(uint64_t store) const;
  uint64_t TsOf(const Quorum& quorum) const;
  uint64_t TsOf(const Support& support) const;
  void FindLowest();
  std::vector<StoreMessage> Flush();

  const StoreId self_;
  uint64_t now_ = 0;
  uint64_t ts_ = 0;
  uint64_t lowest_ = 0;
  uint64_t lowest_known_ = 0;  // The same without assumptions, or constant splits would freeze it.
  std::unordered_map<uint64_t, Replica> replicas_;  // By region.
  Groups groups_;
  std::map<RegionId, Wait> waiting_;
  std::set<RegionId> changed_;                // Those of waiting_ that the next round evaluates.
  std::map<uint64_t, Neighbour> neighbours_;  // By store.
  size_t claims_ = 0;                         // That their links hold.
};

}  // namespace tikv::server
