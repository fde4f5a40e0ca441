// A store's own record of the GC safe points.  A PD that was rebuilt or forced may have lower ones,
// and a read between the two would miss versions.
#pragma once

#include "lib/engine/engine.h"
#include "server/storage/txn/safe_points.h"

namespace tikv::server {

absl::StatusOr<SafePoints> ReadSavedSafePoints(const engine::Reader& engine);
// Never answers below what `pd` has ever answered, which is durable by then.  `engine` must outlive
// it.  REQUIRES: one call at a time.
SafePointSource WithSavedSafePoints(SafePointSource pd, engine::KvEngine* engine);

}  // namespace tikv::server
