// Simulated stores and their regions: what they report to PD, and how they carry out its orders.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "proto/pdpb.pb.h"

namespace tikv::bench {

inline constexpr char kLocationLabels[] =
    "[replication]\nlocation-labels = [\"zone\", \"rack\", \"host\"]\n";

// Stores 1 to N stand in up to five zones of ten racks each.  Every region holds 256 MiB and has
// three replicas in different zones.  Keys look like TiDB's, and the order of region ids has
// nothing to do with that of the keys.  Regions are numbered from 0.  Not thread-safe.
class Fleet {
 public:
  // REQUIRES: at least three stores.
  Fleet(size_t stores, size_t regions);

  size_t stores() const { return stores_.size() - 1; }
  size_t regions() const { return regions_.size(); }
  // Returns the id of a new, empty store.
  uint64_t AddStore();
  // Stops the store, and returns the regions that have elected another leader.
  std::vector<size_t> Kill(uint64_t store);
  bool alive(uint64_t store) const { return stores_[store].alive; }
  uint64_t peers_on(uint64_t store) const { return stores_[store].peers; }
  uint64_t leaders_on(uint64_t store) const { return stores_[store].leaders; }
  uint64_t LeaderOf(size_t region) const { return regions_[region].leader_store; }
  // How many replicas have been added since the start.
  uint64_t replicas_copied() const { return replicas_copied_; }

  static std::string RackOf(uint64_t store);
  static metapb::Store StoreMeta(uint64_t store);
  // The region with which store 1 bootstraps the cluster.  The first heartbeat replaces it.
  static metapb::Region FirstRegion();
  // The start key of the region at this position in key order.
  std::string KeyAt(size_t position) const;
  pdpb::StoreHeartbeatRequest StoreHeartbeat(uint64_t store, int64_t now_s) const;
  void FillHeartbeat(size_t region, int64_t now_s, pdpb::RegionHeartbeatRequest* out) const;

  // What came of an order.
  enum class Outcome {
    kIgnored,
    kDone,
    kCopying,  // A new replica is pending until FinishCopy.
  };
  static size_t RegionOf(const pdpb::RegionHeartbeatResponse& order);
  Outcome Obey(const pdpb::RegionHeartbeatResponse& order);
  void FinishCopy(size_t region) { regions_[region].pending_store = 0; }

 private:
  struct Store {
    bool alive = true;
    uint64_t peers = 0, leaders = 0;
  };
  struct Peer {
    uint64_t id;
    uint32_t store;
    metapb::PeerRole role;
  };
  struct Region {
    uint32_t position = 0, conf_ver = 5, term = 6, leader_store = 0, pending_store = 0;
    std::vector<Peer> peers;
  };

  void Elect(Region* region, uint64_t store);
  Outcome ChangePeer(Region* region, const pdpb::ChangePeer& change);
  static void ChangeJointly(Region* region, const pdpb::ChangePeerV2& changes);

  std::vector<Store> stores_;  // By id; 0 is unused.
  std::vector<Region> regions_;
  uint64_t replicas_copied_ = 0;
};

}  // namespace tikv::bench
