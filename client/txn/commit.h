// The two ways in which a transaction ends.
#pragma once

#include <memory>

#include "client/txn/async_txn.h"
#include "client/txn/txn_state.h"

namespace tikv::client {

// See AsyncTxn::Commit.  REQUIRES: a pipelined transaction has flushed everything.
void CommitTxn(std::shared_ptr<TxnState> txn, Callback<absl::StatusOr<CommitResult>> done);

// Removes the locks of a transaction that has not prewritten: pessimistic or flushed ones.
void RollBackTxn(const std::shared_ptr<TxnState>& txn, Callback<absl::Status> done);

}  // namespace tikv::client
