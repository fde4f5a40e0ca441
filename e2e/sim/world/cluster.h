// All machines of a run: PD, stores, clients, and the network between them.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "e2e/sim/invariants/raft_ledger.h"
#include "e2e/sim/invariants/region_ledger.h"
#include "e2e/sim/invariants/txn_ledger.h"
#include "e2e/sim/loads/client_node.h"
#include "e2e/sim/pd/pd_audit.h"
#include "e2e/sim/plan/plan.h"
#include "e2e/sim/world/host.h"
#include "lib/log/logger.h"
#include "lib/sim/network.h"
#include "lib/sim/scheduler.h"

namespace tikv::pd {
class Cluster;
}

namespace tikv::sim {

// Takes the log lines of the machines.  Empty: nobody does, which is faster and changes nothing.
using LogSink = std::function<void(const std::string& machine, std::string_view line)>;

server::RaftStoreConfig ConfigOf(const Options& o);

// What the plan's options describe, built of the product's own parts.  Not thread-safe.
class Cluster {
 public:
  // `violate` is told of invariants that break, by the code that breaks them.
  Cluster(const Plan& plan, LogSink log, Violate violate);
  ~Cluster();
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  void Start();
  // What they have under way ends, and finds no client any more.
  void EndClients() { const auto ended = std::move(clients_); }
  // They join the cluster as one more.
  void AddStore();
  void AddPd();
  // One that no fault is aimed at.  It lasts as long as the network may deliver to it.
  Machine& AddBystander(std::string name) {
    return *bystanders_.emplace_back(std::make_unique<Machine>(&scheduler_, std::move(name)));
  }
  // Its members have lost their disks.
  void ForgetPdHistory() {
    pd_ledger_.Clear();
    pd_audit_.ForgetRecords();
  }

  // PD serves, and every key has a region with as many voters as the plan wants, none on its way,
  // none on a store that is to leave.
  bool Settled() { return Unsettled().empty(); }
  std::string Unsettled();  // What is missing for that; "": nothing.
  RaftLedger& raft_ledger() { return raft_ledger_; }
  RegionLedger& region_ledger() { return region_ledger_; }
  TxnLedger& txn_ledger() { return txn_ledger_; }
  // Of the member that leads and serves; null: none does.
  pd::Cluster* pd();
  PdHost* pd_leader();
  StoreHost* busiest_store();  // That leads most regions; null: none does.
  std::vector<Host*> hosts();

  // As the plan's options have it; faults worsen it.
  const LinkQuality& link_quality() const { return link_quality_; }
  // The disk as it is on a good day: what costs time is a sync.
  void SetSpeed(Host* host);

  // How often something happened, by the names that plans use in at_least.
  void Count(const std::string& what, uint64_t n = 1) { counts_[what] += n; }
  std::map<std::string, uint64_t> Counts() const;

  const Plan& plan() const { return plan_; }
  Scheduler& scheduler() { return scheduler_; }
  Network& network() { return network_; }
  PdAudit& pd_audit() { return pd_audit_; }
  // For what happens to machines: tasks of nobody's machine.
  Executor* strand() { return strand_.get(); }
  const std::vector<std::unique_ptr<PdHost>>& pds() const { return pds_; }
  const std::vector<std::unique_ptr<StoreHost>>& stores() const { return stores_; }
  const std::vector<std::unique_ptr<ClientNode>>& clients() const { return clients_; }
  const std::vector<std::unique_ptr<Machine>>& client_machines() const { return client_machines_; }

 private:
  ClockError DrawClock(const std::string& name) const;
  void AddPdHost(PdNodeOptions options);
  // `alone`: its replicas need nobody else to go on.
  void Rehearse(Host* host, RaftLedger* ledger, bool alone);
  uint64_t ClosedTsOf(const std::string& key) const;  // The highest of its replicas.
  bool IsLost(const std::string& address) const;      // Of a store.
  StoreNodeOptions StoreOptions(uint32_t number);
  std::shared_ptr<log::Output> LogOf(const std::string& machine) const;  // Null: nobody listens.
  std::function<void(std::string_view)> TraceOf(const std::string& client) const;  // Likewise.

  const Plan plan_;
  const LogSink log_;
  Scheduler scheduler_;
  Machine world_{&scheduler_, "world"};
  std::unique_ptr<Executor> strand_ = world_.NewStrand("world");
  Network network_;
  std::string rehearsing_;  // What a violation is said to be part of; "": what really happens.
  const Violate violate_;
  RaftLedger raft_ledger_;  // Of regions,
  RaftLedger pd_ledger_;    // and of PD's metadata.
  RegionLedger region_ledger_;
  PdAudit pd_audit_;
  TxnLedger txn_ledger_;
  AppliedWrites applied_writes_;
  LinkQuality link_quality_;
  std::vector<std::unique_ptr<PdHost>> pds_;
  std::vector<std::unique_ptr<StoreHost>> stores_;
  std::vector<std::unique_ptr<Machine>> client_machines_;
  std::vector<std::unique_ptr<Machine>> bystanders_;
  std::vector<std::unique_ptr<ClientNode>> clients_;
  std::map<std::string, uint64_t> counts_;
};

}  // namespace tikv::sim
