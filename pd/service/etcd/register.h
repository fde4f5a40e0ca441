// etcd v3 on PD's client port: gRPC services, JSON gateway, /version and /health.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "lib/env/executor.h"

namespace tikv::access {
class Authorizer;
}
namespace tikv::http {
class Router;
}
namespace tikv::rpc {
class Server;
}
namespace tikv::pd::meta {
class ReplicatedStore;
}

namespace tikv::pd::etcd {

struct EtcdContext;

// What the services work with; all outlive them.
struct EtcdOptions {
  meta::ReplicatedStore* store = nullptr;
  Executor* strand = nullptr;        // The replica's, on which nothing may read.
  Executor* watch_strand = nullptr;  // Of the watches.
  TaskRunner* pool = nullptr;
  std::string version = "3.5.15";  // Of etcd, as clients see it.
  uint64_t seed = 0;
  // The common names that may add, update and promote members and write protected keys; empty:
  // everybody.
  std::vector<std::string> member_names;
  const access::Authorizer* authorizer = nullptr;  // Null: callers have no names.
};

// Before the servers start.  The result holds what the services share, and must outlive both.
std::shared_ptr<EtcdContext> RegisterEtcdServices(const EtcdOptions& options, rpc::Server* server,
                                                  http::Router* router);

}  // namespace tikv::pd::etcd
