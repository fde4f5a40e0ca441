// A member of PD on a simulated machine: the code of pd-server from its gRPC services down to the
// files, over simulated ports.
//
//   PdNode pd(PdNode::FirstMember(1, 3, seed), &machine, &network, &disk);
//   CHECK_OK(pd.Start());
//
// Stores and clients ask it as they ask a real one: pdchannel::PdChannel on an rpc::SimChannelPool,
// with "pd-1:2379" among its endpoints.
#pragma once

#include <absl/status/status.h>

#include <functional>
#include <memory>
#include <string>

#include "lib/engine/engine.h"
#include "lib/env/file_system.h"
#include "lib/log/logger.h"
#include "lib/sim/file_system.h"
#include "lib/sim/network.h"
#include "pd/node/member.h"

namespace tikv::sim {

class PdAudit;

// The simulated network has no HTTP.  This method takes "METHOD TARGET BODY", and answers "STATUS
// REASON BODY".
inline constexpr char kRestPath[] = "/sim.Rest/Call";
inline constexpr char kRestClaimKey[] = "claim";  // Metadata that becomes protocol::kClaimHeader.

using EngineFactory = std::function<absl::StatusOr<std::unique_ptr<engine::KvEngine>>(
    FileSystem* fs, const std::string& dir)>;

// What all processes of one member have in common.
struct PdNodeOptions {
  pd::NodeConfig config;    // Complete.
  std::string config_text;  // [schedule], [replication] and [pd-server], in TOML.
  EngineFactory new_engine;
  uint64_t seed = 0;
  uint64_t keep_log_entries = 100;  // Few, so that snapshots are sent.
  uint64_t log_segment_bytes = 256 << 10;
  pd::PatrolTimes patrol;
  bool serves_rest = false;            // REQUIRES: it is the only member.
  PdAudit* audit = nullptr;            // These two may be null.
  raft::Observer* observer = nullptr;  // Of its replica of the metadata.
  std::shared_ptr<log::Output> log;    // Hears of starts, ends and leadership; null: nobody does.
};

// Not thread-safe; everything passed in outlives it.  Start, Kill and CutPower are for the world,
// never for a task of the machine's own.
class PdNode {
 public:
  // Options of "pd-<number>", one of the first `members`, which listen at "pd-<number>:2379" and
  // ":2380".  The engine is left to the caller.
  static PdNodeOptions FirstMember(int number, int members, uint64_t seed);
  // Of one that joins the cluster behind `urls`.
  static PdNodeOptions JoiningMember(int number, const std::string& urls, uint64_t seed);

  PdNode(PdNodeOptions options, Machine* machine, Network* network, SimFileSystem* disk);
  ~PdNode();
  PdNode(const PdNode&) = delete;
  PdNode& operator=(const PdNode&) = delete;

  // A new process on what the disk holds.  Errors are those that pd-server would end with.  The
  // first one asks the other members who it is, and runs a little later.
  absl::Status Start();
  // The process dies at once; what it wrote stays.
  void Kill();
  // The machine stops; what was not synced is new, old or noise.
  void CutPower();
  // For its next processes.
  void AwaitRecovery() { options_.config.await_recovery = true; }

  // Why the process has ended by itself: a failed disk, its removal from the cluster.
  const absl::Status& ended() const { return ended_; }
  // A process exists: it runs or is about to.
  bool alive() const { return process_ != nullptr && ended_.ok(); }
  bool running() const;

  const PdNodeOptions& options() const { return options_; }
  const std::string& name() const { return options_.config.name; }
  const log::Logger& logger() const { return logger_; }
  Machine* machine() const { return machine_; }
  SimFileSystem* disk() const { return disk_; }
  // REQUIRES: running().  Another after each start.
  pd::Member& member() const;
  Duration OldestCall() const;  // See SimService.

 private:
  struct Process;
  void End(const absl::Status& why);
  void Discard();
  void Destroy();

  PdNodeOptions options_;
  Machine* const machine_;
  Network* const network_;
  SimFileSystem* const disk_;
  const log::Logger logger_;
  absl::Status ended_;
  std::unique_ptr<Process> process_;
};

}  // namespace tikv::sim
