// StopCheck: whether stores may stop without costing a region its quorum.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "pd/core/region.h"
#include "proto/extensions.pb.h"

namespace tikv::pd {

// The answer for one set of stores.
struct StopVerdict {
  static constexpr size_t kMaxListed = 100;

  // Why one region is in the way.
  struct Reason {
    std::string text;
    bool leaderless = false;
  };

  uint64_t blocking = 0;  // Regions in the way.
  // Of up to kMaxListed of them, by id.  If any has no leader, so has one of these.
  std::map<uint64_t, Reason> reasons;
};

// Judges by what the stores have just answered.  A region for which no leader has spoken is in the
// way of all its voters.  Pure.
class StopCheck {
 public:
  void AddViews(replicapb::LeaderViewsResponse response);
  // A store of 0.1.0, which runs but has no views to give.  Its regions' last heartbeats stand in.
  void AddLegacyStore(uint64_t store) { legacy_.insert(store); }
  void AddUnreachableStore(uint64_t store, const std::string& why) { unreachable_[store] = why; }
  // After all of the above, with every region that PD knows.
  void Complete(const std::vector<RegionPtr>& regions);

  // `ignore_unreplicated`: regions of one or two voters, which can never spare one, are not in the
  // way.  `reserved`: stores that others may stop at any moment.
  StopVerdict Judge(const std::set<uint64_t>& stopping, bool ignore_unreplicated,
                    const std::set<uint64_t>& reserved = {}) const;
  const std::set<uint64_t>& legacy_stores() const { return legacy_; }

 private:
  struct Region {
    replicapb::LeaderView view;
    bool led = true;
  };
  std::string Obstacle(const Region& region, const replicapb::VoterSet& voters,
                       const std::set<uint64_t>& stopping) const;

  std::set<uint64_t> legacy_;
  std::map<uint64_t, std::string> unreachable_;
  std::vector<Region> regions_;
  std::map<uint64_t, std::vector<size_t>> by_store_;  // Where it has a voter.
};

}  // namespace tikv::pd
