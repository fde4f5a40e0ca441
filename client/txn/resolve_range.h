// Resolves the old locks of a range for an observer, such as a watch.
#pragma once

#include <string>

#include "client/txn/context.h"

namespace tikv::client {

// Resolves the locks in [start, end) of transactions that began at or before `max_ts` and are
// decided or expired.  Keys are the user's.  It takes one transaction at a time, because many
// observers that asked about all at once would overload the stores.  A transaction that cannot be
// resolved does not stop the others, and `done` gets the first error.
void ResolveRange(TxnContext* context, std::string start, std::string end, uint64_t max_ts,
                  Callback<absl::Status> done);

}  // namespace tikv::client
