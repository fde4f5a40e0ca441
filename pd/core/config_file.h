// The cluster-wide sections of the configuration file: [schedule], [replication] and the like.
#pragma once

#include <absl/status/statusor.h>

#include <string>
#include <string_view>
#include <vector>

#include "pd/core/config.h"

namespace tikv::pd {

// What a file says about the cluster.  It holds until the cluster stores a configuration of its
// own, which it does when the first store registers.
struct FileConfig {
  Config config;                  // The defaults with the file's values.
  std::vector<std::string> keys;  // The dotted names that the file sets.

  // A sentence for each working key of the file that has another value in `stored`.
  std::vector<std::string> OverriddenBy(const Config& stored) const;
};

// InvalidArgument, with `name`, line and key, for a value of the wrong type, out of range or
// refused.  Other sections and unknown keys are skipped: config::LoadToml reports them.
absl::StatusOr<FileConfig> ReadFileConfig(std::string_view toml, std::string_view name);

}  // namespace tikv::pd
