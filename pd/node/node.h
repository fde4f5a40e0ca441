// One pd-server: everything made, started and stopped in order.
#pragma once

#include "pd/node/options.h"

namespace tikv::pd {

// Serves until SIGTERM or SIGINT, hands leadership over if it can, lets calls end, and closes what
// is on disk.  While the disk is full at the start, it waits.  Returns the exit code, after one
// sentence for people if it cannot start.  Call it before any thread is started.
int RunNode(CommandLine command);

}  // namespace tikv::pd
