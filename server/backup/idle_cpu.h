// Running on idle CPU time only.
#pragma once

#include "lib/env/clock.h"

namespace tikv::server {

// From now on, the calling thread gives way to all others.  Unlike with a nice value, it does not
// finish its time slice first.  This cannot be undone.
void UseIdleCpuOnly();

// Computes for a few milliseconds, and tells whether the thread got a tenth of a core meanwhile.
bool GetsCpuTime(Clock* clock);

}  // namespace tikv::server
