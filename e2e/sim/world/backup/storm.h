// The part of a drill in which things go wrong.
#pragma once

#include "e2e/sim/world/backup/deployment.h"

namespace tikv::sim {

// Causes faults and runs commands at random for the time that the plan gives, and returns when the
// last has ended.
void RunStorm(DrillWorld* world, Deployment* deployment);

}  // namespace tikv::sim
