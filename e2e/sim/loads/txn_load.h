// What the transactional workloads share.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "e2e/sim/loads/load.h"
#include "e2e/sim/loads/txn_script.h"

namespace tikv::sim {

// Draws each transaction's mode and mishap from the workload's shares; a subclass adds the steps.
// TxnLedger checks every result, so a subclass needs to check only what its history alone shows.
class TxnLoad : public ClientLoad {
 public:
  using ClientLoad::ClientLoad;

  void Step(ClientNode* client, Random* random, Callback<> done) final;
  // Scans all keys of the workload in one transaction.
  void ReadBack(ClientNode* client, Callback<> done) final;
  absl::Status Check() override { return violation_; }

 protected:
  // A finished transaction.  `done` is kNever unless it had a definite answer.
  struct Finished {
    const TxnResult& result;
    Stamp call;
    Stamp done;
  };

  // Adds the steps to a script whose options are drawn.
  virtual void Compose(Random* random, TxnScript* script) = 0;
  virtual void Record(const Finished& txn) {}
  // Its only step has found everything.
  virtual void RecordReadBack(const Finished& txn) { Record(txn); }

  // Keeps the first one for Check.
  void ReportViolation(const absl::Status& violation) { violation_.Update(violation); }
  // How long the next value is to be, at least.
  uint32_t DrawValueBytes(Random* random) const {
    return random->OneIn(2) ? workload().value_bytes : 0;
  }
  ScanRange AllKeys(bool reverse) const;

 private:
  void DrawMode(Random* random, TxnScript* script) const;
  void DrawVariant(Random* random, TxnScript* script) const;

  std::vector<uint64_t> start_timestamps_;  // For reads of the past.
  absl::Status violation_;
};

// `text`, and then a dot and filling up to `bytes`.
inline std::string Padded(std::string text, uint32_t bytes) {
  if (text.size() < bytes) text.append(1, '.').resize(bytes, 'x');
  return text;
}

}  // namespace tikv::sim
