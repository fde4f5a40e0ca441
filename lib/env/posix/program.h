// Running another program for its output.
#pragma once

#include <absl/status/statusor.h>

#include <map>
#include <string>
#include <vector>

#include "lib/env/posix/sleep.h"

namespace tikv {

// What to run; a plain value.
struct Program {
  std::vector<std::string> arguments;  // The first is looked up in $PATH unless it has a slash.
  std::map<std::string, std::string> environment;  // Overrides our own.
  bool shares_input = false;
  bool shares_errors = false;
};

// Runs it without a shell, and returns its standard output.  NotFound if it is missing, Aborted if
// it fails.  It is killed when it has printed over 1 MiB, or `cancelled` returns true.  No error
// quotes the arguments or the output.  REQUIRES: there is an argument.
absl::StatusOr<std::string> OutputOf(const Program& program, const CancelCheck& cancelled);

}  // namespace tikv
