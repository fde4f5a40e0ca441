// RecoveryPlanner: decides, from what the surviving stores hold, how every key gets a leader again.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "proto/pdpb.pb.h"

namespace tikv::pd {

// By store, then by region.  A store that is not listed is gone for good.
using ReplicaReports = std::map<uint64_t, std::map<uint64_t, pdpb::PeerReport>>;

// Keys whose region has lost its quorum.  The bounds are as in regions.
struct DamagedRange {
  std::string start;
  std::string end;
  uint64_t region = 0;  // Whose best replica goes on; 0: none is left, and all data is lost.
  uint64_t store = 0;   // Where the new region begins.
};

// The outcome of one round of reports.  The recovery is over when all three are empty.
struct RecoveryRound {
  std::vector<DamagedRange> damaged;              // Ascending.
  std::vector<uint64_t> electing;                 // Regions that have a quorum, but no leader yet.
  std::map<uint64_t, pdpb::RecoveryPlan> orders;  // By store.
};

// What new regions are made with.
struct RegionSource {
  std::function<uint64_t()> next_id;  // 0: there is none just now.
  // The highest version that PD has heard of in a range.
  std::function<uint64_t(const DamagedRange&)> known_version;
};

// Pure.  It remembers only how long regions have been without a leader, so a recovery that was cut
// short can simply be started again.  Not thread-safe.
class RecoveryPlanner {
 public:
  // After so long without a leader, voters that cannot help to elect one stop counting.
  static constexpr int64_t kElectionPatienceMs = 30'000;
  static constexpr int kMaxCreatesPerRound = 256;  // For each store.

  // REQUIRES: there is a store.
  RecoveryRound Plan(const ReplicaReports& reports, int64_t now_ms, const RegionSource& source);

 private:
  struct Group;
  struct History {
    uint64_t conf_ver = 0;
    int64_t since_ms = 0;
    bool had_leader = false;
  };

  std::map<uint64_t, Group> Classify(const ReplicaReports& reports, int64_t now_ms);
  void Judge(const ReplicaReports& reports, int64_t now_ms, Group* group);

  std::map<uint64_t, History> history_;  // By region, for its latest members.
};

}  // namespace tikv::pd
