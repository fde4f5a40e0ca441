// What clients do all the time, and the judgement on what they saw.
#pragma once

#include <absl/status/status.h>

#include <map>
#include <memory>
#include <string>

#include "e2e/sim/checkers/history.h"
#include "e2e/sim/loads/client_node.h"
#include "e2e/sim/plan/plan.h"
#include "lib/base/callback.h"
#include "lib/env/random.h"

namespace tikv::sim {

// One workload of the plan: the operations of all its clients, and their history.  Lives outside of
// the simulated machines; a step is begun by the world and ended by the client's callback.
class ClientLoad {
 public:
  // Keys begin with `prefix`, so that workloads do not meet.  `stamps` counts the calls and returns
  // of the whole run.
  ClientLoad(const Workload& workload, std::string prefix, Stamp* stamps)
      : workload_(workload), prefix_(std::move(prefix)), stamps_(stamps) {}
  virtual ~ClientLoad() = default;

  // One operation, drawn from `random`.
  virtual void Step(ClientNode* client, Random* random, Callback<> done) = 0;
  // Reads once more what was written, when all steps have ended and the cluster is well.
  virtual void ReadBack(ClientNode* client, Callback<> done) { std::move(done)(); }
  // After that: OK, a violation (IsViolation), or ResourceExhausted when it could not decide.
  virtual absl::Status Check() = 0;
  // Adds how often something happened, by the names that plans use in at_least.
  virtual void AddCounts(std::map<std::string, uint64_t>* counts) const {}

  const Workload& workload() const { return workload_; }
  uint64_t begun() const { return begun_; }
  // Those with a definite answer.
  uint64_t answered() const { return answered_; }

 protected:
  Stamp Call() {
    ++begun_;
    return ++*stamps_;
  }
  // Of an operation whose outcome is known.
  Stamp Return() {
    ++answered_;
    return ++*stamps_;
  }
  const std::string& prefix() const { return prefix_; }

 private:
  const Workload workload_;
  const std::string prefix_;
  Stamp* const stamps_;
  uint64_t begun_ = 0;
  uint64_t answered_ = 0;
};

std::unique_ptr<ClientLoad> NewLoad(const Workload& workload, std::string prefix, Stamp* stamps);

// The kinds; what they do is in plan.h.
std::unique_ptr<ClientLoad> NewRegisterLoad(const Workload& workload, std::string prefix,
                                            Stamp* stamps);
std::unique_ptr<ClientLoad> NewAppendLoad(const Workload& workload, std::string prefix,
                                          Stamp* stamps);
std::unique_ptr<ClientLoad> NewCounterLoad(const Workload& workload, std::string prefix,
                                           Stamp* stamps);
std::unique_ptr<ClientLoad> NewKeySetLoad(const Workload& workload, std::string prefix,
                                          Stamp* stamps);
std::unique_ptr<ClientLoad> NewTimestampLoad(const Workload& workload, std::string prefix,
                                             Stamp* stamps);
std::unique_ptr<ClientLoad> NewSafePointLoad(const Workload& workload, std::string prefix,
                                             Stamp* stamps);
std::unique_ptr<ClientLoad> NewBankLoad(const Workload& workload, std::string prefix,
                                        Stamp* stamps);
std::unique_ptr<ClientLoad> NewListAppendLoad(const Workload& workload, std::string prefix,
                                              Stamp* stamps);
std::unique_ptr<ClientLoad> NewLongForkLoad(const Workload& workload, std::string prefix,
                                            Stamp* stamps);
std::unique_ptr<ClientLoad> NewWriteSkewLoad(const Workload& workload, std::string prefix,
                                             Stamp* stamps);
std::unique_ptr<ClientLoad> NewLockStormLoad(const Workload& workload, std::string prefix,
                                             Stamp* stamps);
std::unique_ptr<ClientLoad> NewMixedLoad(const Workload& workload, std::string prefix,
                                         Stamp* stamps);

}  // namespace tikv::sim
