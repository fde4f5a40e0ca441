// tikvpb.Tikv/UnsafeDestroyRange: drops a range of transactional data on this store alone, past
// Raft.  Clients ask every store, for ranges that nobody reads or writes any more.
#pragma once

#include "lib/engine/engine.h"
#include "lib/env/executor.h"
#include "lib/rpc/server.h"
#include "server/importer/range_change_log.h"
#include "server/service/request_gate.h"
#include "server/storage/txn/safe_points.h"

namespace tikv::server {

// All must outlive the server; the work is done on `background`.
void RegisterDestroyRange(rpc::Server* server, const RequestGate* gate, engine::KvEngine* engine,
                          TaskRunner* background, const RangeChangeLog* changes,
                          const SafePointGuard* history);

}  // namespace tikv::server
