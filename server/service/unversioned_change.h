// Imports and range deletions leave no versions that an incremental backup could find.
#pragma once

#include <functional>

#include "lib/base/callback.h"
#include "server/port/region_error.h"

namespace tikv::server {

// Tells PD of such a change, so that the next backup is a full one.  Call it after the change and
// before its acknowledgement.  On an error, the client must be made to repeat the change.
using UnversionedChangeReporter = std::function<void(Callback<RegionError>)>;

}  // namespace tikv::server
