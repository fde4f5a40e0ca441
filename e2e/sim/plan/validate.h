// What makes a plan one that can be run, and one that a cluster has to survive.
#pragma once

#include <absl/status/status.h>

#include <cstdint>

#include "e2e/sim/plan/plan.h"

namespace tikv::sim {

// How many machines of a role there ever are, added ones included.
uint32_t MachineCount(const Plan& plan, Role role);

// InvalidArgument, one sentence: machines that do not exist, more replicas than stores, an episode
// that lacks what it needs; and, unless plan.options.beyond_tolerance, what CheckTolerance refuses.
absl::Status Validate(const Plan& plan);

// Kills and power cuts may hit everybody, even at once: what was synced is there afterwards.  Bits
// that rot are gone for good, and so is a machine that left.  InvalidArgument when that could take
// the last quorum of copies of anything: more than a minority of a group's replicas, wherever they
// are, or of PD's members.
absl::Status CheckTolerance(const Plan& plan);

// Whether the plan may set `watch`.
bool CanWatch(const Plan& plan);
// Likewise for Options::careless.
bool CanBeCareless(const Plan& plan);

}  // namespace tikv::sim
