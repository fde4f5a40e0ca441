// The values that the run-time configuration may take.
#pragma once

#include "pd/core/config.h"

namespace tikv::pd {

// FailedPrecondition names the first value that is out of range.  REQUIRES: `doc` has the items and
// the types of Config::Defaults.
absl::Status CheckRanges(const Config::Json& doc);
// Whether it has the shape {"type": [{"key": "...", "value": "..."}]}.
bool ValidLabelProperties(const Config::Json& properties);

}  // namespace tikv::pd
