// tikv-ctl access purge: deletes the keys of a former tenant.
#pragma once

#include "client/ctl/access_command.h"
#include "client/ctl/command_line.h"

namespace tikv::client {

// Deletes all keys with the command's prefixes, and their old versions.  FailedPrecondition, with
// nothing deleted, if a grant overlaps one.  It may be repeated.  Blocks, and returns what to
// print.
absl::StatusOr<std::string> PurgePrefixes(const Common& common, const AccessCommand& command);

}  // namespace tikv::client
