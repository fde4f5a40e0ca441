// How a client is told that its prewrite or commit may or may not have committed the transaction.
//
// No region error is safe for that.  Clients take StaleCommand for a failure once they run out of
// retries, and client-go rolls the keys back even after `undetermined_result`, which tears an async
// commit that a reader has found complete.  A failed RPC is the one outcome that they treat as
// unknown: they retry, and if that does not settle it, client-go leaves the locks to readers.  So a
// unary call fails with UNAVAILABLE, and a batched one gets a response without a command, which
// client-go counts as an RPC error of that request alone.
#pragma once

#include "lib/base/status.h"

namespace tikv::server {

// Whether `response` must be replaced by a failure of the RPC.
template <class Response>
bool IsUndetermined(const Response& response) {
  return response.has_region_error() && response.region_error().has_undetermined_result();
}

// What a unary call fails with then.
inline absl::Status UndeterminedStatus() {
  return Unavailable("outcome unknown: this store lost the region's leadership during the write");
}

}  // namespace tikv::server
