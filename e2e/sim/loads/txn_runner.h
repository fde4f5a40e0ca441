// Runs transactions through the C++ driver, and tells the ledger everything that they see.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "client/txn/txn_driver.h"
#include "e2e/sim/loads/store_tap.h"
#include "e2e/sim/loads/txn_script.h"
#include "e2e/sim/plan/plan.h"

namespace tikv::sim {

// One per client machine.  Not thread-safe; the ports and the ledger outlive it.
class TxnRunner {
 public:
  struct Ports {
    std::vector<std::string> pd_endpoints;
    rpc::ChannelPool* channels = nullptr;
    Executor* strand = nullptr;
    Clock* clock = nullptr;
    uint64_t seed = 0;
    StoreTap::Trace trace;
    client::ReplicaOptions replicas;
    StoreTap::Leads leads;
  };

  // `count` is told of events, by the names that plans use in at_least.
  TxnRunner(const Options& options, const Ports& ports, TxnLedger* ledger,
            std::function<void(const char*)> count);

  // To be called on the strand, where `done` runs too.  Does not retry.
  void Run(TxnScript script, Callback<TxnResult> done);
  void SetRequestFaults(RequestFaults faults) { tap_.SetFaults(faults); }
  // After the strand has stopped.
  void Close() { driver_.Close(); }

 private:
  class Attempt;

  Executor* const strand_;
  TxnLedger* const ledger_;
  const std::function<void(const char*)> count_;
  Random random_;
  client::TxnDriver driver_;
  StoreTap tap_;
};

}  // namespace tikv::sim
