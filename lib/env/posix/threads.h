// Threads of the operating system.
#pragma once

#include "lib/env/threads.h"

namespace tikv {

// It has no state, and is never destroyed.
Threads& PosixThreads();

}  // namespace tikv
