// Short transactional plans that each concentrate on one hazard.
#pragma once

#include "e2e/sim/plan/plan.h"

namespace tikv::sim {

// Some races need several conditions within milliseconds, and a plan that draws each setting
// independently hardly ever has them all.  A focused plan fixes those conditions and draws the
// rest.
Plan DrawFocusedPlan(uint64_t seed);

// A focused plan in which a store applies splits after the new regions have moved on.  It is drawn
// separately, because one more hazard in DrawFocusedPlan would change the plans of all its seeds.
Plan DrawLateSplitsPlan(uint64_t seed);

// Regions split and merge all the time while stores fail, under one workload of either API.
Plan DrawMergesPlan(uint64_t seed);

// Placement rules change while zones fail, PD's leader changes and a store is removed.
Plan DrawZonesPlan(uint64_t seed);

// In dr-auto-sync, the DR site fails again and again while stores restart or lose touch with PD.
Plan DrawTwoSitesPlan(uint64_t seed);

}  // namespace tikv::sim
