// Changes the placement rules during a run, and checks I42 without PD's own fit.
#pragma once

#include <array>
#include <memory>
#include <string>

#include "e2e/sim/world/cluster.h"
#include "lib/env/random.h"

namespace tikv::sim {

// Each change cuts the keys in two at a random key, and gives each part a leader, a voter, a
// follower and perhaps a learner, in zones drawn at random.  Does nothing unless the plan has
// `rule_changes`.  Not thread-safe.
class ZoneRules {
 public:
  explicit ZoneRules(Cluster* cluster);  // `cluster` must outlive this object.

  // Spreads the changes over the storm, and repeats each until PD acknowledges it.
  void Begin();
  // "" if every region is as the last rules say, and PD reports so; else what is wrong.
  std::string FindMisplaced();
  // "" unless a balancing operator takes a well placed leader or replica out of its zone.
  std::string FindStrayOperator();

 private:
  void Draw();
  void Send();
  bool acknowledged() const { return acknowledged_ != nullptr && *acknowledged_; }

  Cluster* cluster_;
  Random random_;
  std::string boundary_;
  std::array<std::string, 2> zones_;    // Before and from the boundary: a digit for each role.
  std::shared_ptr<bool> acknowledged_;  // The last change; PD may answer after the run.
  bool placed_ = false;                 // FindMisplaced has found nothing.
};

}  // namespace tikv::sim
