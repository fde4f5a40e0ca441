// Keeps a primary from acknowledging changes that its successor would never get.
#pragma once

#include <absl/status/status.h>

#include "pd/meta/meta_store.h"

namespace tikv::pd {

// FailedPrecondition while the cluster pauses its writes for a switchover, since the last piece of
// its backup log may have been written.  For the leader.
absl::Status CheckNotHandingOver(meta::MetaStore* meta);

}  // namespace tikv::pd
