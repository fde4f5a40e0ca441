// Looks at locks and versions without resolving or changing anything.
#pragma once

#include <string>
#include <vector>

#include "client/txn/context.h"
#include "proto/kvrpcpb.pb.h"

namespace tikv::client {

// The arguments are the user's keys; the keys inside the results are wire keys.

// The lock, all versions and their values.
void InspectKey(TxnContext* context, const std::string& key,
                Callback<absl::StatusOr<kvrpcpb::MvccInfo>> done);

// The first `limit` locks in [start, end) of transactions that began at or before `max_ts`, in key
// order.  Each holder of a shared lock is listed as a lock of type SharedLock.
void ListLocks(TxnContext* context, const std::string& start, const std::string& end,
               uint64_t max_ts, uint32_t limit,
               Callback<absl::StatusOr<std::vector<kvrpcpb::LockInfo>>> done);

}  // namespace tikv::client
