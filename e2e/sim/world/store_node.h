// A store on a simulated machine: the code of tikv-server from its gRPC services down to the files,
// over simulated ports.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "lib/engine/engine.h"
#include "lib/engine/mem/mem_engine.h"
#include "lib/env/file_system.h"
#include "lib/log/logger.h"
#include "lib/sim/file_system.h"
#include "lib/sim/network.h"
#include "proto/metapb.pb.h"
#include "protocol/pd_recovery.h"
#include "server/raftstore/config.h"
#include "server/raftstore/peer/observer.h"

namespace tikv::server {
class RaftStore;
class Resolver;
}  // namespace tikv::server

namespace tikv::sim {

class Bucket;

// What all processes of one store have in common.
struct StoreNodeOptions {
  std::string name;  // Listens at "<name>:20160".
  std::string zone;  // Its label; "" for none.
  std::vector<std::string> pd_endpoints;
  std::vector<std::string> member_names;  // Empty: it ignores access control.
  server::RaftStoreConfig raftstore;
  size_t shards = 1;
  size_t apply_workers = 1;
  uint64_t raft_log_segment_bytes = 256 << 10;
  uint64_t raft_log_cache_bytes = 16 << 20;
  uint64_t seed = 0;
  Duration max_lock_wait = std::chrono::seconds(1);
  bool memory_locks = true;  // These are as in the plan's Options.
  bool mixed_timing = false;
  Duration gc_interval = std::chrono::seconds(10);
  Duration resolved_ts_interval{0};
  double preemptions = 0;
  double cache_misses = 0;
  Duration background_delay{0};
  std::shared_ptr<log::Output> log;             // Null: nowhere.
  server::ReplicaObserver* observer = nullptr;  // Null: nobody looks.
  Bucket* bucket = nullptr;  // Null: it makes no backups.  REQUIRES: no preemptions or stalls.
};

// Not thread-safe; everything passed in outlives it.  Start, Kill and CutPower are for the world,
// never for a task of the machine's own.
class StoreNode {
 public:
  StoreNode(StoreNodeOptions options, Machine* machine, Network* network, SimFileSystem* disk);
  ~StoreNode();
  StoreNode(const StoreNode&) = delete;
  StoreNode& operator=(const StoreNode&) = delete;

  // A new process on what the disk holds.  It serves once PD has been found.
  void Start();
  // The same without PD, as far as loading the replicas of the store with this id.
  absl::Status StartAlone(uint64_t store_id);
  // The process dies at once; what it wrote stays.
  void Kill();
  // The machine stops; what was not synced is new, old or torn.
  void CutPower();

  // From now on, `stall` says for how long each write or disk read of the engine stalls.  Null:
  // none does.
  void StallEngine(std::function<Duration()> stall) { stall_ = std::move(stall); }

  // Why the process has ended by itself, as tikv-server would: a failed disk.  OK while it runs.
  const absl::Status& ended() const { return ended_; }
  bool running() const { return process_ != nullptr && ended_.ok(); }
  bool serving() const;
  bool enforces_access() const;

  const StoreNodeOptions& options() const { return options_; }
  const std::string& name() const { return options_.name; }
  std::string address() const { return options_.name + ":20160"; }
  Machine* machine() const { return machine_; }
  SimFileSystem* disk() const { return disk_; }
  // Of the present process; null before it serves.
  server::RaftStore* regions() const;
  const server::Resolver* resolver() const;
  const engine::KvEngine* engine() const;
  uint64_t store_id() const;          // 0: not known yet.
  Duration OldestCall() const;        // See SimService.
  size_t batched_requests() const;    // That have no answer yet.
  size_t txn_commands() const;        // Under way, including those that wait for a lock.
  bool ReportsInconsistency() const;  // Of any region's replicas.
  // What it holds in the range, read without stalls.  REQUIRES: it has a process.
  size_t HashKeys(const metapb::Region& range);
  std::set<std::string> RawKeys(const metapb::Region& range);
  absl::StatusOr<protocol::RecoveryInfo> ReadRecoveryInfo();  // Likewise.

 private:
  struct Process;
  void Destroy();
  void End(absl::Status why);

  const StoreNodeOptions options_;
  Machine* const machine_;
  Network* const network_;
  SimFileSystem* const disk_;
  absl::Status ended_;
  std::function<Duration()> stall_;
  std::unique_ptr<Process> process_;
};

}  // namespace tikv::sim
