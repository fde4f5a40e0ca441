// A server's machine with its disk, whatever runs there.
#pragma once

#include <absl/status/status.h>

#include <memory>
#include <optional>
#include <string>

#include "e2e/sim/invariants/witness.h"
#include "e2e/sim/pd/pd_node.h"
#include "e2e/sim/world/rehearsals.h"
#include "e2e/sim/world/store_node.h"
#include "lib/sim/file_system.h"
#include "lib/sim/scheduler.h"
#include "pd/meta/store/replicated_store.h"

namespace tikv::sim {

// One store or member of PD, and what the run has done to it.
class Host {
 public:
  Host(Scheduler* scheduler, const std::string& name, ClockError clock_error, uint64_t seed)
      : machine(scheduler, name, clock_error),
        disk(Random(seed, name + "/disk"), [scheduler](Duration d) { scheduler->Block(d); }),
        drift_ppm(clock_error.drift_ppm),
        twins(seed, name + "/twins") {}
  virtual ~Host() = default;

  virtual void Start() = 0;
  virtual void Kill() = 0;
  virtual void CutPower() = 0;
  virtual bool running() const = 0;
  // Why it ended by itself, OK if it did not.
  virtual absl::Status ended() const = 0;
  // For how long its server has had a call that it still holds.
  virtual Duration OldestCall() const = 0;
  // Starts such a server in a world of its own, on a disk that may be changed, and lets it run for
  // so long.  `observer` sees what its replicas remember.
  virtual absl::Status Rehearse(SimFileSystem* disk, RehearsalWitness* observer, Duration run) = 0;

  const std::string& name() const { return machine.name(); }

  Machine machine;
  SimFileSystem disk;
  std::optional<Rehearsals> rehearsals;
  const double drift_ppm;       // Of its clock, when nobody disturbs that.
  Random twins;                 // Seeds of servers that are tried out: no two processes share one.
  bool down = false;            // By the plan, which starts it again.
  bool disk_suffered = false;   // It may end by itself, and may refuse to start for a while,
  bool rotten = false;          // or for good.
  bool removed = false;         // Left the cluster.
  bool may_be_removed = false;  // The order failed, or its answer was lost.
  bool start_skipped = false;   // A fault has ended while it counted as removed.
};

// See Host.
class StoreHost final : public Host {
 public:
  StoreHost(Scheduler* scheduler, Network* network, StoreNodeOptions options,
            ClockError clock_error, RaftLedger* raft, RegionLedger* regions, AppliedWrites* writes);

  void Start() override { node.Start(); }
  void Kill() override { node.Kill(); }
  void CutPower() override { node.CutPower(); }
  bool running() const override { return node.running(); }
  absl::Status ended() const override { return node.ended(); }
  Duration OldestCall() const override { return node.OldestCall(); }
  absl::Status Rehearse(SimFileSystem* disk, RehearsalWitness* observer, Duration run) override;

  StoreWitness witness;
  StoreNode node;
};

// See Host.
class PdHost final : public Host {
 public:
  PdHost(Scheduler* scheduler, Network* network, PdNodeOptions options, ClockError clock_error,
         RaftLedger* raft);

  void Start() override { start_ = node.Start(); }
  void Kill() override { node.Kill(); }
  void CutPower() override { node.CutPower(); }
  bool running() const override { return node.alive(); }
  absl::Status ended() const override { return start_.ok() ? node.ended() : start_; }
  Duration OldestCall() const override { return node.OldestCall(); }
  absl::Status Rehearse(SimFileSystem* disk, RehearsalWitness* observer, Duration run) override;
  bool leads() const { return node.running() && node.member().store().IsLeader(); }

 private:
  MemberWitness witness_;
  absl::Status start_;

 public:
  PdNode node;
};

}  // namespace tikv::sim
