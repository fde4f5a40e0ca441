// Writing a .tar.gz in memory.
#pragma once

#include <absl/status/statusor.h>
#include <absl/time/time.h>

#include <map>
#include <string>

namespace tikv_operator::kubectl {

// Contents by relative path, of any length.
using Files = std::map<std::string, std::string>;

// An archive that unpacks into `folder`.  REQUIRES: the files have less than 2 GiB in all.
absl::StatusOr<std::string> TarGzip(const std::string& folder, const Files& files,
                                    absl::Time modified);

}  // namespace tikv_operator::kubectl
