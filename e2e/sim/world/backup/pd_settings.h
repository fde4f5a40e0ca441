// What applications keep in PD: a label rule, a resource group and an etcd key, each with a number
// that only rises.
#pragma once

#include <array>

#include "e2e/sim/world/backup/site.h"

namespace tikv::sim {

// Not thread-safe.
class PdSettings {
 public:
  explicit PdSettings(DrillWorld* world) : world_(*world) {}

  // Checks one of the numbers and raises it, if the cluster is open and `is_primary` holds.
  // REQUIRES: one caller per site.
  absl::Status Raise(Program& program, const std::function<bool()>& is_primary);
  // Every later primary must have what `site` has acknowledged so far.
  void ExpectToBeKept(const Site& site) { kept_ = tenures_[site.id].numbers; }
  void ExpectNothingKept() { kept_ = {}; }

 private:
  using Numbers = std::array<uint64_t, 3>;

  struct Tenure {
    std::string restore_state;  // It changes whenever the cluster's role does.
    Numbers numbers = {};
  };

  DrillWorld& world_;
  std::map<uint64_t, Tenure> tenures_;  // By cluster.
  Numbers kept_ = {};
  uint64_t last_ = 0;
};

}  // namespace tikv::sim
