// One member of PD but for the machine below it: what pd-server runs, and the simulation too.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "lib/log/logger.h"
#include "pd/gc/old_transactions.h"
#include "pd/meta/store/storage.h"
#include "pd/node/config.h"

namespace tikv {
class Clock;
class Executor;
class TaskRunner;
}  // namespace tikv
namespace tikv::http {
class Router;
}
namespace tikv::metrics {
class Registry;
}
namespace tikv::raft {
class Observer;
}
namespace tikv::rpc {
class ChannelPool;
class Server;
}  // namespace tikv::rpc
namespace tikv::pd::tso {
class Allocator;
}
namespace tikv::pd::meta {
class ReplicatedStore;
}

namespace tikv::pd {

class Cluster;
class LockPatrol;

// What a member is told once.
struct MemberOptions {
  NodeConfig config;        // Complete.
  std::string config_text;  // The file that it came from; "" without one.
  std::string deploy_path;
  std::string reported_version;  // To clients that gate features on it.
  std::string own_version;
  uint64_t keep_log_entries = 5'000;  // For members that lag behind.
  uint64_t seed = 0;
  PatrolTimes patrol;
  int64_t timestamp_gap = 255;  // See tso::OracleOptions.
};

// The machine; all outlive the member.
struct MemberPorts {
  Clock* clock = nullptr;
  FileSystem* fs = nullptr;
  rpc::ChannelPool* channels = nullptr;  // To the other members, and to stores.
  Executor* meta = nullptr;              // Strands: metadata and leadership,
  Executor* watch = nullptr;             // watches,
  Executor* tso = nullptr;               // timestamps' bound,
  Executor* core = nullptr;              // regions and schedulers,
  Executor* files = nullptr;             // received snapshots.
  TaskRunner* pool = nullptr;            // For what may block.
  metrics::Registry* registry = nullptr;
  log::Logger log;                     // For refusals and administrative changes.
  raft::Observer* observer = nullptr;  // Of the metadata's replica; null: nobody looks.
  // Opens the folder of the region cache.
  meta::EngineFactory new_region_engine;
  // The process should end: the disk failed, or this member was removed.  On the strand `meta`.
  std::function<void(const absl::Status&)> on_fatal;
  std::function<absl::Status(uint64_t id)> check_cluster_id;  // As in meta::StoreDeps.
  // Tells whoever runs the server of something to look at.  From any thread.
  std::function<void(std::string_view what, std::string_view why)> report;
  std::function<void(std::string_view sentence)> warn;  // As Host::warn; may be empty.
};

// Not thread-safe; what it hands out is, as documented there.  Registered servers and the strands
// are stopped before it is destroyed.
class Member {
 public:
  // `storage` is initialized.
  static absl::StatusOr<std::unique_ptr<Member>> Create(MemberOptions options, MemberPorts ports,
                                                        std::unique_ptr<meta::Storage> storage);
  ~Member();

  // PD's and etcd's services and gRPC's health, on the port for clients.
  void RegisterClientPort(rpc::Server* server, http::Router* router);
  // Puts access control in front of that port, once all its services and routes are registered.
  void GuardClientPort(rpc::Server* server, http::Router* router);
  // What members say to each other.
  void RegisterPeerPort(rpc::Server* server);
  // Once both servers can be reached.
  void Start();
  // Ends the streams to the other members.
  void Stop();

  meta::ReplicatedStore& store();
  tso::Allocator& tso();
  Cluster& cluster();
  LockPatrol& lock_patrol();

 private:
  struct Impl;
  explicit Member(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace tikv::pd
