// Removes the locks of transactions that the lock patrol has found ended.
#pragma once

#include <deque>
#include <vector>

#include "pd/gc/lock_inquiry.h"
#include "pd/gc/old_transactions.h"

namespace tikv::pd {

// A transaction that has ended, or whose pessimistic locks have expired.
struct DueRemoval {
  OldTransactions::Visit visit;
  protocol::LockDecision verdict;
};

// The first of `due`, and those that can share its sweeps.  A sweep reads all locks of its region,
// so one for each transaction would take quadratic time.  REQUIRES: `due` is not empty.
std::vector<DueRemoval> TakeRemovalBatch(std::deque<DueRemoval>* due);

// Sweeps the regions of the batch's keys, one after another.  A region that fails does not keep the
// others from being swept; `done` gets the first error.
void RemoveLocks(RegionCaller caller, std::vector<DueRemoval> batch, Callback<absl::Status> done);

}  // namespace tikv::pd
