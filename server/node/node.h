// One running store, put together.
#pragma once

#include <string>

#include "server/config/options.h"

namespace tikv::server {

// Starts the store, serves until SIGTERM or SIGINT, stops it, and returns the exit code.  A failure
// ends with one line on standard error: what is wrong and what to do about it.  Call it on the main
// thread before there are others.  `arguments` are the program's, separated by NUL.
int RunNode(CommandLine command, std::string arguments);

}  // namespace tikv::server
