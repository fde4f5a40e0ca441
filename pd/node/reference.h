// The reference page of pd-server's configuration, docs/reference/configuration-pd.md.
#pragma once

#include <absl/status/statusor.h>

#include <string>

namespace tikv::pd {

// In Markdown.  Internal when the key tables and the settings that exist disagree.
absl::StatusOr<std::string> ConfigReference();

}  // namespace tikv::pd
