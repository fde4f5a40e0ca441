// Takes pessimistic locks.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "client/txn/async_snapshot.h"
#include "client/txn/txn_state.h"

namespace tikv::client {

// Locks all of `keys` and records that in txn->buffer, or fails and releases them in the
// background.  With `read`, gives the newest values of those that exist, in any order.
// REQUIRES: the user's keys, sorted, distinct and not locked by `txn` yet.
void LockPessimistically(std::shared_ptr<TxnState> txn, std::vector<std::string> keys, bool read,
                         PairsCallback done);

}  // namespace tikv::client
