// The engineer on call at a cluster whose PD was forced from a member that had fallen behind.
#pragma once

#include "e2e/sim/world/backup/deployment.h"

namespace tikv::sim {

// Runs `backup follow` and `cluster` there, and opens the cluster if their messages say so, or if
// an attempt at that was interrupted.  Blocks the fiber.  A step that fails ends it, so it may have
// to be repeated.
void FollowAdvice(DrillWorld* world, Deployment* deployment, Site& site);

}  // namespace tikv::sim
