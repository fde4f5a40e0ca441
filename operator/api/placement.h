// spec.placement of a TikvCluster: in which zones the replicas and leaders of regions are.
#pragma once

#include "operator/api/fields.h"

namespace tikv_operator::api {

// Read-only replicas in one zone, which neither vote nor lead.
struct Learners {
  std::string zone;
  int64_t replicas = 1;

  template <class F>
  void Fields(F& f) {
    f("zone", zone);
    f("replicas", replicas);
  }
  friend bool operator==(const Learners&, const Learners&) = default;
};

// Where the replicas of some regions are.
struct ZoneLayout {
  std::vector<std::string> zones;  // Of the voters.
  std::string leader_zone;         // One of `zones`; empty: any.
  std::vector<Learners> learners;

  template <class F>
  void Fields(F& f) {
    f("zones", zones);
    f("leaderZone", leader_zone);
    f("learners", learners);
  }
  friend bool operator==(const ZoneLayout&, const ZoneLayout&) = default;
};

// A key range with a layout of its own.
struct RangePlacement : ZoneLayout {
  std::string name;
  std::string start_key, end_key;   // Region boundaries in hex; empty: no bound.
  std::optional<int64_t> replicas;  // Voters; by default spec.maxReplicas.

  template <class F>
  void Fields(F& f) {
    f("name", name);
    f("startKey", start_key);
    f("endKey", end_key);
    f("replicas", replicas);
    ZoneLayout::Fields(f);
  }
  friend bool operator==(const RangePlacement&, const RangePlacement&) = default;
};

// Its own layout applies outside the ranges.  Without zones, PD's default rule applies there.
struct Placement : ZoneLayout {
  std::vector<RangePlacement> ranges;

  template <class F>
  void Fields(F& f) {
    ZoneLayout::Fields(f);
    f("ranges", ranges);
  }
  friend bool operator==(const Placement&, const Placement&) = default;
};

}  // namespace tikv_operator::api
