// A drill: a primary, its standbys and a bucket, with every command of backup/ at work.  README.md
// describes it.
#pragma once

#include "e2e/sim/world/run.h"

namespace tikv::sim {

// Frees nothing, so it is for a process of its own.
RunReport RunDrill(const Plan& plan, const RunListener& listener);

}  // namespace tikv::sim
