// The first phase of a commit: writes a transaction's values to the stores as locks.
#pragma once

#include <memory>
#include <vector>

#include "client/txn/txn_state.h"

namespace tikv::client {

// How a prewrite ended.
struct Prewritten {
  // kUndetermined if the prewrite itself may have committed the transaction.
  absl::Status status;
  // After kAsync and kOnePhase the transaction is committed, at `commit_ts`.
  CommitMode mode = CommitMode::kTwoPhase;
  uint64_t commit_ts = 0;
  // Sorted wire keys.  On success all keys of the transaction; on failure those to roll back.
  std::vector<std::string> keys;
  // On failure: false if `keys` have at most pessimistic locks.
  bool may_have_written = false;
};

// Takes the whole write buffer, chooses a primary key if there is none, and starts the heartbeat.
// REQUIRES: the buffer is not empty.
void Prewrite(std::shared_ptr<TxnState> txn, Callback<Prewritten> done);

// The same for the next generation of a pipelined transaction.
void FlushBuffer(std::shared_ptr<TxnState> txn, Callback<absl::Status> done);

}  // namespace tikv::client
