// Replicas.GetLockFreeRegions, with which PD's GC leaves regions without locks asleep.
#pragma once

#include "lib/engine/engine.h"
#include "lib/rpc/server.h"
#include "server/resolved_ts/resolver.h"

namespace tikv::server {

// All must outlive the server's calls.
struct LockFreeDependencies {
  ClusterId cluster;
  StoreId store;
  engine::KvEngine* engine = nullptr;
  const Resolver* resolver = nullptr;
  TaskRunner* background = nullptr;
};

void RegisterLockFreeRegions(rpc::Server* server, LockFreeDependencies deps);

}  // namespace tikv::server
