// Plans by chance.
#pragma once

#include <cstdint>

#include "e2e/sim/plan/plan.h"

namespace tikv::sim {

// Which API the workloads of a plan use.  kAny: each in half of the seeds.
enum class Api { kAny, kRaw, kTxn };

// What `seed` runs.  Swarm: each family of faults and each kind of load is missing from many plans,
// for what is always there hides what only its absence shows.  Options, loads and each family come
// from streams of their own.  Always valid; harmless enough to survive unless `beyond_tolerance`.
Plan DrawPlan(uint64_t seed, bool beyond_tolerance = false, Api api = Api::kAny);

// The same with a disaster, whose kind the seed picks, and without what its recovery does not
// promise to survive.
Plan DrawDisaster(uint64_t seed);

// Only the options: a drill draws its faults as it goes.
Plan DrawDrill(uint64_t seed, bool forces_pd = false);

}  // namespace tikv::sim
