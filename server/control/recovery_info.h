// What this store knows that a rebuilt PD must not fall behind.
#pragma once

#include "lib/engine/engine.h"
#include "lib/env/executor.h"
#include "protocol/pd_recovery.h"

namespace tikv::http {
class Router;
}

namespace tikv::server {

class TxnStorage;

// `running` is null while the store still waits for PD.  Reads the locks, and those table files
// that have versions from after `now`.  FailedPrecondition if the store has no identity yet.
absl::StatusOr<protocol::RecoveryInfo> ReadRecoveryInfo(const engine::Reader& engine,
                                                        TxnStorage* running, WallTime now);

// GET /recovery-info.  The pointers must outlive the tasks of `background`.
void RegisterRecoveryInfo(http::Router* router, const engine::Reader* engine, TxnStorage* running,
                          Clock* clock, TaskRunner* background);

}  // namespace tikv::server
