// The requests that remove locks once a transaction's outcome is known.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "client/txn/store_call.h"

namespace tikv::client {

// What to do to the locks of one transaction.
struct Cleanup {
  enum class Kind {
    kCommit,               // Commit, of secondary keys.
    kRollback,             // BatchRollback.
    kResolve,              // ResolveLock: commits, or rolls back if `ts` is 0.
    kPessimisticRollback,  // Removes pessimistic locks taken at or before `ts`.
  };
  Kind kind = Kind::kResolve;
  uint64_t start_ts = 0;
  uint64_t ts = 0;  // The commit_ts, or the for_update_ts.
  CancelCheck cancelled;
  uint64_t primary_hash = 0;  // Tells it from another transaction with the same start.
};

// `keys`: sorted wire keys.  A batch that a store refuses does not stop the others; `done` gets the
// first error.
void CleanUpKeys(TxnContext* context, const Cleanup& cleanup, std::vector<std::string> keys,
                 Callback<absl::Status> done);

// All the transaction's locks in every region that overlaps `range`, one region after another.
// REQUIRES: kResolve or kPessimisticRollback.
void CleanUpRegions(TxnContext* context, const Cleanup& cleanup, KeyRange range,
                    Callback<absl::Status> done);

}  // namespace tikv::client
