// What stores promise about regions: who has them, and who may read them alone.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "e2e/sim/invariants/merge_ledger.h"
#include "e2e/sim/invariants/violation.h"
#include "lib/env/clock.h"
#include "proto/metapb.pb.h"
#include "proto/raft_serverpb.pb.h"
#include "server/port/region_view.h"

namespace tikv::sim {

// I12 to I17 and I22 of README.md, over all stores.  Stores are known by the names of their
// machines.  Not thread-safe.
class RegionLedger {
 public:
  explicit RegionLedger(Violate violate) : violate_(std::move(violate)) {}

  // As server::ReplicaObserver, from one store.
  void OnRecover(const std::string& store);
  void OnRegion(const std::string& store, PeerId peer, const metapb::Region& region);
  void OnSplit(const std::string& store, const std::vector<metapb::Region>& regions);
  void OnMessage(const std::string& store, const metapb::Region& region,
                 const raft_serverpb::RaftMessage& message);
  void OnDestroyed(const std::string& store, PeerId peer, const metapb::Region& region);
  // Told again and again.
  void OnLeads(RegionId region, PeerId peer, uint64_t term);
  // `clock` is the store's own.
  void OnLease(const std::string& store, Clock* clock, const server::RegionRange& range,
               int64_t until);

  // From now on, a split at a key that transactional clients cannot decode breaks I53.
  void ForbidRawBoundaries() { forbids_raw_boundaries_ = true; }
  uint64_t elections() const { return elections_; }  // Of all regions.

  MergeLedger& merges() { return merges_; }
  const MergeLedger& merges() const { return merges_; }

  // Whether every region that there ever was has had a leader with a quorum since the last call of
  // ForgetLeaders, unless it was merged away.
  void ForgetLeaders() { led_.clear(); }
  // A sleeping leader does not renew its lease.  This counts the leaders on a running store that
  // have had one, have not given it up, and whose term is still the last.
  void CountSleepingLeaders(const std::string& store);
  std::string Leaderless() const;  // Names one that has had none; "": there is none.

 private:
  // A replica with data.
  struct Held {
    uint64_t region = 0;
    std::string end;  // "": no end.
  };
  struct Epoch {
    uint64_t version = 0;
    uint64_t conf_ver = 0;
  };
  struct Store {
    std::map<std::string, Held> ranges;       // By start.
    std::map<uint64_t, std::string> starts;   // Of a region here.
    std::map<uint64_t, Epoch> epochs;         // Of a region here.
    std::map<uint64_t, uint64_t> tombstones;  // Region -> the largest replica that was destroyed.
  };
  // The right to read a range alone.
  struct Lease {
    std::string store;
    Clock* clock = nullptr;
    uint64_t region = 0;
    uint64_t peer = 0;
    uint64_t version = 0;
    std::string start;
    std::string end;
    int64_t until = 0;
    std::vector<Lease*> rivals;  // Had overlapping ranges and have not given them up.
    uint64_t term = 0;

    bool valid() const { return clock->Now().nanos < until; }
  };
  // Where a replica is from its first day to its last.
  struct Home {
    uint64_t region = 0;
    std::string store;

    bool operator==(const Home&) const = default;
  };
  struct Members {
    uint64_t conf_ver = 0;
    std::map<uint64_t, metapb::PeerRole> roles;  // By id.

    uint64_t ChangesTo(const Members& next) const;
  };
  using LeaseKey = std::pair<std::string, uint64_t>;  // Store and region.

  void CheckEpoch(const std::string& name, Store* store, const metapb::Region& region);
  void CheckRange(const std::string& name, Store* store, const metapb::Region& region);
  void DropRange(Store* store, uint64_t region);
  const Members& TakeMembers(const metapb::Region& region);
  void EndLease(const LeaseKey& key);
  void FindRivals(Lease* lease);
  void CheckRivals(const Lease& lease);

  const Violate violate_;
  MergeLedger merges_{violate_};
  bool forbids_raw_boundaries_ = false;
  uint64_t elections_ = 0;
  std::map<std::string, Store> stores_;
  std::map<LeaseKey, std::unique_ptr<Lease>> leases_;
  std::map<uint64_t, Members> members_;            // Region -> the newest that anybody applied.
  absl::flat_hash_map<uint64_t, Home> homes_;      // Of every replica that there ever was.
  absl::flat_hash_map<uint64_t, uint64_t> terms_;  // Region -> the last with a leader.
  absl::flat_hash_set<uint64_t> led_;              // Regions; see ForgetLeaders.
};

}  // namespace tikv::sim
