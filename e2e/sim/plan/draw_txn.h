// The parts of a random plan that only transactional plans have.
#pragma once

#include "e2e/sim/plan/plan.h"

namespace tikv::sim {

// Adds workloads, and the settings of their clients.  REQUIRES: the other options are drawn.
void DrawTxnWorkloads(Plan* plan);
// Adds faults of clients, and more leader transfers and splits than raw plans have.
void DrawTxnFaults(Plan* plan);

// In half of the plans, adds follower and stale reads to the transactional workloads.
void DrawReplicaReads(Plan* plan);

}  // namespace tikv::sim
