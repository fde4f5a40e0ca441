// What this program was built from.
#pragma once

#include <string>

namespace tikv {

// The release, from the file VERSION: "1.2.3".
std::string BuildVersion();
// The abbreviated commit, with "-dirty" if tracked files differed from it; or "unknown".
std::string BuildCommit();
// Both, for --version and logs: "1.2.3 (commit 0123456789ab)".
std::string BuildDescription();

}  // namespace tikv
